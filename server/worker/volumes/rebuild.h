/*
 * Gives a shared volume another form: into the store (store/snapshot_store.h), into an image with
 * a size limit (limited_volume.h), or both. The files are copied to a draft, which is synced and
 * then exchanged with the volume atomically. So the volume is whole whenever this is interrupted.
 *
 * Call those with a `spec` in the directory of the task that is starting, before its containers use
 * the volume. They block for as long as the copy takes. volumes_remove_drafts() removes what is
 * left.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"

/* Return whether the task's volume with this stored name belongs in the store, and the worker can
 * have one. */
bool rebuild_wants_store(const Supervise__Spec *spec, const char *name);

/* Move the task's existing volumes into the store, if they belong there. One that is in use or
 * cannot be moved stays as it is, and the reason is written to standard error. */
void rebuild_into_store(const Supervise__Spec *spec);

/* Move a volume into the store if no task uses it, and nothing has written to it for `quiet_ms`.
 * `dir` is the worker's directory, and absolute. This changes the working directory. Return NULL,
 * or why such a volume stays outside, which the caller frees. */
char *rebuild_idle_into_store(const char *dir, const char *name, uint64_t quiet_ms);

/* Return whether an operator has put the volume at `path`, or a part of it, somewhere else. It
 * cannot be rebuilt then. */
bool rebuild_is_elsewhere(const char *dir, const char *path);

/* Give the volume at `path` this size limit. Return NULL, or an error message that the caller
 * frees; the volume is then as before. */
char *rebuild_with_limit(const Supervise__Spec *spec, const char *path, uint64_t limit_bytes);
