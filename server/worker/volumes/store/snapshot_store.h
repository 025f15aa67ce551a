/*
 * The worker's snapshot store: a btrfs file system at DIR/store (docs/dev/volumes.md#the-store).
 *
 *   DIR/volumes/NAME             a symbolic link to ../store/live/ID, for a volume in the store
 *   DIR/store/live/ID            a subvolume with the volume's files
 *   DIR/store/states/NAME/TIME   a state: a read-only snapshot, named by its time in milliseconds
 *   DIR/volumes/.store.img       the file system, unless DIR/store is on btrfs without it
 *
 * So one rename of the link installs, replaces or removes a volume, and a store that is not mounted
 * never looks like an empty volume. A link is on disk before its subvolume is created, and until
 * after that is deleted, so no crash leaves a subvolume without one.
 *
 * `dir` is the worker's directory. Functions block, and several processes may call them at once.
 * Those that return `char *` and say nothing else return NULL, or an error message for the
 * operator, which the caller frees.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define SNAPSHOT_STORE_STATES "%s/store/states" /* Of the worker's directory. */
#define SNAPSHOT_STORE_LINK   "../store/live/"  /* How the target of a volume's link starts. */

/* Check that this worker can have a store. It is cheap, and creates nothing. */
char *snapshot_store_obstacle(const char *dir);

/* Create the store if there is none, and mount it unless it is mounted. */
char *snapshot_store_open(const char *dir);

/* Return whether the store has been created. */
bool snapshot_store_exists(const char *dir);

/* Return how many more bytes the store could take, whether or not it exists yet. */
uint64_t snapshot_store_free_bytes(const char *dir);

/* Return whether DIR/volumes/NAME is in the store. */
bool snapshot_store_has_volume(const char *dir, const char *name);

/* Create a subvolume in `live`, and a link to it at `link_path`, which becomes valid as a volume
 * when it is renamed to DIR/volumes/NAME. The subvolume is a writable snapshot of `origin`, or
 * empty if that is NULL. Deleting the link with the trash (sync/trash.h) deletes the subvolume too.
 */
char *snapshot_store_add(const char *dir, const char *origin, const char *link_path);

/* Return the subvolume's path if `link_path` is such a link, wherever it is, and otherwise NULL.
 * The caller frees the result. */
char *snapshot_store_resolve(const char *dir, const char *link_path);

/* Remove a file or tree, if it exists, and its subvolume if it is such a link. Links within a tree
 * are not followed, because a task may have written them. */
char *snapshot_store_remove(const char *dir, const char *path);
