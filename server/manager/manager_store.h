/*
 * The storage in a manager's directory. Opens it, and maintains it while the manager runs by
 * reaping dead readers and scrubbing. If scrubbing finds corruption, the process exits.
 */
#pragma once

#include <uv.h>

#include "storage/env/env.h"

struct scrub;

struct manager_store {
    const char *dir; /* The manager's directory. Borrowed permanently. */
    char *incoming;  /* Directory in which a fetched snapshot is assembled. */
    struct env *env;
    struct scrub *scrub;
    uv_timer_t reap;
};

/* Return NULL if a manager may start in this directory, or else an error message that the caller
 * frees. Call it before creating anything there. `may_create` allows a new manager. */
char *manager_store_check_dir(const char *dir, bool may_create);

/* Open or create the state in this directory. A `map_bytes` of 0 means no limit. For `keys` and
 * -ENOKEY, see env_open_sealed(). Call manager_store_close() even after a failure. */
int manager_store_open(struct manager_store *store, const char *dir, size_t map_bytes,
                       struct keyring *keys);

/* Start reaping and scrubbing on this loop. */
void manager_store_start_maintenance(struct manager_store *store, uv_loop_t *loop);

/* Stop reaping and scrubbing. The loop must keep running until they have finished. */
void manager_store_stop_maintenance(struct manager_store *store);

/* Call this once nothing uses `env` any more. */
void manager_store_close(struct manager_store *store);
