/*
 * Probes whether an OCI runtime can start a container on this host. An installed runtime may be too
 * old for the kernel, or may be denied mounts.
 *
 * The probe runs an ordinary task, with its own supervisor (shim.h), in a temporary directory:
 *
 *   DIR/.trial-XXXXXX/files/      its image: one program that exits at once (probe_program.h)
 *   DIR/.trial-XXXXXX/tasks/ID/   as for any task
 */
#pragma once

#include <stddef.h>

/* Probe one runtime. Return NULL if it works, or an error message (the runtime's own if possible)
 * that the caller frees. `dir` is the worker's directory, which need not exist yet. `stop` is a
 * descriptor that aborts the probe when readable, or -1. Takes a fraction of a second, at most ten,
 * and leaves nothing behind. Thread-safe. */
char *oci_probe_run(const char *dir, const char *oci, int stop);

/* Probe the programs in order. Returns the index of the first that works, or `count`. *out_problem
 * says why the first one does not work, or is NULL; the caller frees it. */
size_t oci_probe_first(const char *dir, const char *const *programs, size_t count, int stop,
                       char **out_problem);
