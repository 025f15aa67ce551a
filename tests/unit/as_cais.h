/*
 * For tests that start supervisors: what they start as `cais shim` or `cais task` is the test
 * itself, and with this it does as `cais` would (main.c). To be included, no more.
 */
#pragma once

#include <string.h>

#include "server/worker/oci/task_setup.h"
#include "server/worker/supervisor/shim.h"

/* Weak, since several files of one program include it. */
int as_cais(int argc, char **argv) __attribute__((weak));

int as_cais(int argc, char **argv)
{
    return (argc > 1 && !strcmp(argv[1], "task") ? task_main : shim_main)(argc - 1, argv + 1);
}
