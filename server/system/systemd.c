#include "server/system/systemd.h"

#include <stdlib.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/log.h"
#include "server/system/program.h"

enum { SYSTEMCTL_MS = 30000 };

bool systemd_has_booted(void)
{
    return access("/run/systemd/system", F_OK) == 0;
}

bool systemd_runs_this_process(void)
{
    const char *pid = getenv("SYSTEMD_EXEC_PID");

    return pid && number_prefix(pid) == (uint64_t)getpid();
}

bool systemd_is_stopping(void)
{
    const struct program program = {
        .argv = (const char *const[]){"systemctl", "is-system-running", NULL},
        .timeout_ms = SYSTEMCTL_MS,
        .is_foreign = true,
    };
    scope(buffer_fini) struct buffer state = {0};
    scope(text_free) char *problem = NULL;
    int r = program_run(&program, &state, &problem); /* It fails in all states but "running". */

    if (r != 0 && state.len == 0)
        log_warning("shutdown.unknown error=\"%s\"", r < 0 ? strerror(-r) : problem);
    return text_equals(buffer_text(&state), "stopping\n");
}
