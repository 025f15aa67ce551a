/*
 * The worker's side of SyncVolumes (proto/volume.proto, docs/dev/volumes.md). Keeps the long poll
 * open, reports the volumes on the disk, and executes the removals and the jobs' orders.
 *
 * The disk is read before each call. The inventory is sent if it has changed, and whenever the
 * managers' records have. So a task's new volume is reported at once, and a directory that somebody
 * has created or deleted by hand within the time of one poll.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "server/worker/session/manager_link.h"
#include "server/worker/session/worker_store.h"
#include "server/worker/volumes/file_system_settings.h"

struct volume_sync;

/* Everything is borrowed until volume_sync_close(). */
struct volume_sync_config {
    struct manager_link *link;
    const Worker__RegisterRequest *identity;
    struct store *store; /* For the worker's TLS credentials. NULL if it runs without TLS. */
    const char *dir;
    const char *api;                                 /* From metadata_urls(), or NULL. */
    const struct file_system_settings *file_systems; /* May be NULL. */
};

struct volume_sync *volume_sync_open(uv_loop_t *loop, const struct volume_sync_config *config);

/* Call on each turn. */
void volume_sync_turn(struct volume_sync *sync, bool is_registered);

/* Stop all steps and deletions, which the next agent repeats. Accepts NULL. */
void volume_sync_close(struct volume_sync *sync);
