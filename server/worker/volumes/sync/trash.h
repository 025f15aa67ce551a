/*
 * Deletes directory trees in the background, one at a time, each in a `cais volume-purge` process.
 * Symbolic links are not followed, and mounts are not entered. A failure is retried with backoff.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define TRASH_COMMAND "volume-purge"

/* The names in DIR/volumes of what is to be deleted, before an inode number. The first is a volume
 * or a draft. The second is a directory with the link of a volume in the store, under the volume's
 * name, which gets a last state. The subvolumes of all these links, and of those in a job's
 * directory, are deleted with them. */
#define TRASH_PREFIX        ".removed-"
#define TRASH_STORED_PREFIX TRASH_PREFIX "stored-"

struct trash;

struct trash *trash_new(void);
void trash_free(struct trash *trash); /* Abandons the deletions. Accepts NULL. */

/* Queue a tree, unless it is already queued. Copies `path`. */
void trash_add(struct trash *trash, const char *path);

/* Return NULL if the tree is not queued, or else why its last deletion failed, which may be "". */
const char *trash_status(const struct trash *trash, const char *path);

/* Continue. Returns whether a deletion has ended, with any result. */
bool trash_poll(struct trash *trash, uint64_t now_ms);

/* Return when the next poll is due: 0 while a process runs, UINT64_MAX for never. */
uint64_t trash_due_ms(const struct trash *trash);

/* `cais volume-purge PATH`: delete the tree, or print why that failed. */
int trash_main(int argc, char **argv);
