/*
 * Decides whether a starting task may mount its file systems of the EFS API, and on what terms.
 *
 * Workers mount the pool themselves, so no packet passes a mount target. Instead, its security
 * groups and the file system's policy are evaluated here, each time that a task is ordered to
 * start.
 */
#pragma once

#include "proto/efs_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "proto/worker.pb-c.h"
#include "storage/env/env.h"

enum { EFS_NFS_PORT = 2049 };

struct inventory;

/* Return whether the mount target's groups admit the worker's bridge and host tasks. */
bool efs_target_admits(struct inventory *network, const Fs__MountTarget *target,
                       const State__Worker *worker);

/* The condition keys that a mount has no value for. Ends with NULL. */
extern const char *const efs_unknown_keys[];

/* Add a grant, which may be a refusal, for each such volume of the definition. The assignment must
 * already have its overrides and attachment. `definition` may be NULL. */
int efs_grants_add(struct txn *txn, const State__Settings *settings,
                   const Ecs__RegisterTaskDefinitionRequest *definition, uint64_t worker_seq,
                   uint64_t now_ms, Worker__Assignment *assignment);
