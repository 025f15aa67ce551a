#include "server/base/must.h"

#include <stdio.h>
#include <stdlib.h>

static _Thread_local must_handler *current_handler;

must_handler *must_set_handler(must_handler *handler)
{
    must_handler *before = current_handler;

    current_handler = handler;
    return before;
}

void must_failed(const char *expr, const char *file, int line)
{
    if (current_handler)
        current_handler(expr, file, line);
    fprintf(stderr, "%s:%d: must(%s) does not hold\n", file, line, expr);
    abort();
}
