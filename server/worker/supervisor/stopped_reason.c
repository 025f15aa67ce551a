#include "server/worker/supervisor/stopped_reason.h"

#include <stdlib.h>

#include "proto/base/mem.h"

/* Build the line, which the caller frees. Takes ownership of `detail`, which may be NULL. */
static char *format_reason(const struct container *container, const char *code, char *detail)
{
    char *text = mem_format("container %s%s%s%s", container->spec->name, code, detail ? ": " : "",
                            detail ? detail : "");

    free(detail);
    return text;
}

/* Return the last error in standard error, or else in standard output, or NULL. The caller frees
 * the result. */
static char *last_error(const struct container *container)
{
    char *detail = container_last_error(container, CONTAINER_ERRORS);

    return detail ? detail : container_last_error(container, CONTAINER_OUTPUT);
}

char *stopped_reason_exited(const struct container *container)
{
    const State__Container *report = container->report;
    scope(text_free) char *code = mem_format(", exit code %d", report->exit_code);
    char *detail = NULL;

    if (*report->reason)
        detail = mem_string(report->reason);
    else if (report->exit_code != 0)
        detail = last_error(container);
    return format_reason(container, code, detail);
}

char *stopped_reason_unhealthy(const struct container *container)
{
    return format_reason(container, "", container_last_error(container, CONTAINER_HEALTH));
}
