/*
 * The files on a member's volume. A power cut may interrupt each function; all die on errors.
 *
 *   live/db         the data directory, which is always complete
 *   new/db          data that is being written or changed
 *   member/id       the incarnation
 *   member/order    the last order
 *   member/repair   "copying" or "rewinding", while the log may lack acknowledged commits
 *   member/trash    directories to delete
 */
#pragma once

#include "server/services/rds/member/setup.h"
#include "server/services/rds/member/step.h"

/* Set the member's id and stored order. A new volume gets an id. */
void volume_load(const struct setup *setup, struct member *member);

/* Replace a file durably. */
void volume_store(const char *dir, const char *name, const char *text);

bool volume_has_data(const struct setup *setup);
enum member_repair volume_repair(const struct setup *setup);
void volume_set_repair(const struct setup *setup, enum member_repair repair);

/* Rename `live` to `new`, or the reverse. `new` must have been synced. */
void volume_withdraw(const struct setup *setup);
void volume_publish(const struct setup *setup);

/* Move a directory to the trash, if it exists. Return whether it did. */
bool volume_discard(const struct setup *setup, const char *path);

/* These may be slow, and ignore errors. */
void volume_empty_trash(const struct setup *setup);
void volume_remove_tree(const char *path);

struct volume_usage {
    uint64_t size_mb;
    unsigned percent; /* As df has it. */
};

struct volume_usage volume_usage(const struct setup *setup);
