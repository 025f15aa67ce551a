/*
 * Rewrites an environment into new files, to encrypt it, decrypt it or change its key. Nothing of
 * the old files' contents remains, not even in free pages or the journal.
 */
#pragma once

#include "storage/env/env.h"

struct env_rewrite {
    const char *incoming;     /* A sibling of the environment's directory, for the new files. */
    const char *const *names; /* The databases, as for env_open. */
    size_t name_count;
    /* Return whether this value was stored with txn_put_plain. NULL: none was. */
    bool (*is_plain)(size_t db, struct bytes value);
};

/* Rewrite the environment, encrypted with `keys` unless that is NULL. The new directory then
 * replaces the old one atomically and durably; any earlier failure leaves the state unchanged. Call
 * between transactions. `keys` is borrowed until env_free. -ENOSPC: the disk or the map has no
 * space for both. */
int env_rewrite(struct env *env, const struct env_rewrite *config, struct keyring *keys);
