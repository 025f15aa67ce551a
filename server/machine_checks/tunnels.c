#include "server/machine_checks/tunnels.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/program.h"
#include "server/system/program_path.h"

enum {
    TIMEOUT_MS = 2000,
    SESSION_S = 180, /* WireGuard rejects a session that is older. */
};

/* Append a line "INTERFACE\tKEY\tVALUE" for each peer. */
static void show(const char *what, struct buffer *out)
{
    scope(text_free) char *wg = program_path("wg");
    scope(text_free) char *problem = NULL;
    const struct program program = {.argv = (const char *[]){wg, "show", "all", what, NULL},
                                    .timeout_ms = TIMEOUT_MS,
                                    .is_foreign = true};

    if (wg && program_run(&program, out, &problem) != 0)
        buffer_clear(out);
}

static void append_addresses(const char *allowed, const char *peer, struct buffer *out)
{
    scope(text_free) char *prefix = mem_format("%s\t", peer);
    const char *line = strstr(allowed, prefix);

    if (!line)
        return;
    line += strlen(prefix);
    buffer_append_format(out, " %.*s", (int)strcspn(line, "\n"), line);
}

void tunnels_read(struct buffer *out)
{
    scope(buffer_fini) struct buffer handshakes = {0}, allowed = {0};
    char *rest, *line;

    show("latest-handshakes", &handshakes);
    show("allowed-ips", &allowed);
    rest = (char *)buffer_text(&handshakes);
    while ((line = strsep(&rest, "\n"))) {
        char *time = strrchr(line, '\t');
        uint64_t time_s;

        if (!time || !number_parse(time + 1, 1, UINT32_MAX, &time_s) ||
            time_s + SESSION_S < clock_wall_ms() / 1000)
            continue;
        *time = '\0';
        append_addresses(buffer_text(&allowed), line, out);
    }
}

bool tunnels_reach(struct buffer *tunnels, const char *address)
{
    scope(text_free) char *block = mem_format(" %s/32", address);

    return strstr(buffer_text(tunnels), block) != NULL;
}
