/*
 * Lists the names in a directory.
 */
#pragma once

#include <stddef.h>

#include "server/base/scope.h"

/* All zeroes is an empty list. */
struct names {
    char **list;
    size_t count;
};

/* Fill *out with all names except "." and "..", unsorted. Release it with names_free(), on
 * failure too. A missing directory counts as empty. */
int names_read(const char *path, struct names *out);
void names_free(struct names names);

SCOPED(struct names, names_free);
