/*
 * For tests that start supervisors. The program that they start as `cais shim` or `cais task` is
 * the test binary itself, and this header makes it behave like `cais` (main.c). Including it is
 * enough.
 */
#pragma once

#include <string.h>

#include "server/worker/oci/task_setup.h"
#include "server/worker/supervisor/shim.h"
#include "server/worker/volumes/sync/trash.h"

/* Weak, since several files of one program include it. */
int as_cais(int argc, char **argv) __attribute__((weak));

int as_cais(int argc, char **argv)
{
    if (argc > 1 && !strcmp(argv[1], TRASH_COMMAND))
        return trash_main(argc - 1, argv + 1);
    return (argc > 1 && !strcmp(argv[1], "task") ? task_main : shim_main)(argc - 1, argv + 1);
}
