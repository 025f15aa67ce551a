#include "server/base/err.h"

#include <stdio.h>
#include <string.h>

#include "server/base/must.h"

static _Thread_local char trace[512];

/* Return the path relative to the source tree. */
static const char *relative_path(const char *file)
{
    size_t root_len = strlen(__FILE__) - strlen("server/base/err.c");

    return strncmp(file, __FILE__, root_len) == 0 ? file + root_len : file;
}

static void trace_append(const char *file, int line, const char *func)
{
    size_t used = strlen(trace);

    file = relative_path(file);
    snprintf(trace + used, sizeof trace - used, "%s%s:%d %s", used ? " < " : "", file, line, func);
}

void err_trace_start(int r, const char *file, int line, const char *func)
{
    must(r < 0);
    trace[0] = '\0';
    trace_append(file, line, func);
}

void err_trace_add(int r, const char *file, int line, const char *func)
{
    must(r < 0); /* An outcome reached a caller that did not handle it. */
    trace_append(file, line, func);
}

const char *err_trace(void)
{
    return trace;
}
