/*
 * Memory usage of a process, as reported by the kernel.
 */
#pragma once

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>

/* Return a field of /proc/PID/smaps_rollup, such as "Rss", "Pss" or "Anonymous". */
static inline unsigned long memory_kib(pid_t pid, const char *field)
{
    size_t len = strlen(field);
    unsigned long kib = 0;
    char path[64], line[128];
    FILE *file;

    snprintf(path, sizeof path, "/proc/%d/smaps_rollup", (int)pid);
    file = fopen(path, "re");
    ck_assert_ptr_nonnull(file);
    while (fgets(line, sizeof line, file))
        if (!strncmp(line, field, len) && line[len] == ':')
            kib = strtoul(line + len + 1, NULL, 10);
    fclose(file);
    ck_assert_uint_gt(kib, 0);
    return kib;
}
