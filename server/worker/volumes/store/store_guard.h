/*
 * The agent's care of its store (snapshot_store.h), on a pool thread. It keeps the store mounted,
 * and its free space in step with the disk's (store_space.h). If an error has made the store
 * read-only, it stops the tasks that use it and mounts it again, once the disk can be written.
 */
#pragma once

#include <uv.h>

struct store_guard;

/* Mount the store of the worker in `dir`, if it has one, and start to watch it. Copies `dir`. */
struct store_guard *store_guard_open(uv_loop_t *loop, const char *dir);

/* Close `guard`, which may be NULL. It is freed in a later iteration of the loop. The store stays
 * mounted, for the tasks. */
void store_guard_close(struct store_guard *guard);
