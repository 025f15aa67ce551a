/*
 * Holds tasks still for the moment in which several volumes get their snapshots.
 *
 * Before a task's cgroup is frozen, a link to its control file is put into DIR/frozen. So any
 * process can thaw what one that died or hangs has left. A cgroup that is frozen already is left
 * alone.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

enum { FREEZE_MAX_MS = 10000 };

/* Call run() while the tasks that use these volumes are frozen, and return its result. SIGTERM is
 * held back meanwhile. *out_was_still is false if some task may have run all the same. */
char *freeze_during(const char *dir, char *const *names, size_t count,
                    char *(*run)(const void *context), const void *context, bool *out_was_still);

/* Thaw the tasks whose freezing process is gone, or has held them for FREEZE_MAX_MS. It does not
 * touch the store, and does not block. */
void freeze_sweep(const char *dir);
