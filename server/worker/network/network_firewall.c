/* Finds other firewalls on this machine that block tasks. */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/program.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_rules.h"

enum {
    TIMEOUT_MS = 20000,
};

/* A table in nft's output, which ends with a brace at the start of a line. */
struct table {
    const char *name; /* "ip filter", up to the next space. */
    bool in_forward;  /* The current chain is attached to the forward hook. */
    bool drops;
    bool mentions_cais;
};

/* Return whether a rule refuses all packets, as the last rule of firewalld's chains does. */
static bool refuses_all(const char *line)
{
    int counter_len = 0;

    (void)sscanf(line, " counter packets %*s bytes %*s%n", &counter_len);
    line += counter_len;
    line += strspn(line, " \t");
    return text_starts_with(line, "reject") || text_starts_with(line, "drop");
}

static void read_line(struct table *table, const char *line)
{
    if (text_starts_with(line, "table "))
        *table = (struct table){.name = line + 6};
    if (strstr(line, "hook forward"))
        table->in_forward = true;
    if (!strcmp(line, "\t}"))
        table->in_forward = false;
    if (table->in_forward && (strstr(line, "policy drop") || refuses_all(line)))
        table->drops = true;
    if (strstr(line, "cais") || strstr(line, "10.64.0.0/10"))
        table->mentions_cais = true;
}

/* Return the name of the first blocking table, or NULL. Modifies `text`. The caller frees the
 * result. */
static char *find_blocking_table(char *text)
{
    struct table table = {0};
    char *line;

    while ((line = strsep(&text, "\n"))) {
        read_line(&table, line);
        if (*line == '}' && table.name && table.drops && !table.mentions_cais)
            return mem_format("%.*s", (int)strcspn(table.name, "{") - 1, table.name);
    }
    return NULL;
}

char *network_firewall(void)
{
    const char *argv[] = {NFT_PROGRAM, "list", "ruleset", NULL};
    struct program program = {.argv = argv, .timeout_ms = TIMEOUT_MS};
    scope(text_free) char *problem = NULL;
    scope(buffer_fini) struct buffer output = {0};

    if (program_run(&program, &output, &problem) != 0)
        return NULL;
    buffer_text(&output); /* Adds a final NUL. */
    return find_blocking_table((char *)output.base);
}
