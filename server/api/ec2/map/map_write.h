/*
 * Maintains the network map (map.h) during apply. */
#pragma once

#include "server/api/state/apply_internal.h"

/* Record that something that layout_read() depends on has changed. */
int map_record_layout_change(struct apply *a);

/* Handle a task's status change. A task is a member from the time it has an address until it is
 * STOPPED. */
int map_update_task(struct apply *a, const State__Task *task, const State__TaskStatus *before,
                    const State__TaskStatus *after);

/* Call at the end of a command, to add its changes of members to the journal. */
int map_flush(struct apply *a);

/* Call before writing a worker's record. Updates or removes its peer, if it has one, and its
 * nodes. */
int map_update_worker(struct apply *a, const State__Worker *worker);

/* The functions above do nothing before LEVEL_NETWORK_MAP. These two are for its migration. */
int map_append_layout_change(struct apply *a);
int map_add_member(struct apply *a, const State__Task *task, uint32_t address);

/* Store a value of the setting task-encryption (map_encryption.h). */
int map_set_encryption(struct apply *a, const char *value);

/* Call after the cluster's settings have changed. `before` is map_encryption()'s earlier result. */
int map_update_encryption(struct apply *a, Network__TaskEncryption before);
