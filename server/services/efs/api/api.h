/*
 * Operations and commands of Amazon EFS. A file system is a directory in the pool that workers
 * share
 * (--file-system-pool). Managers store only its record, and decide who may mount it (grants.h).
 */
#pragma once

#include "proto/volume.pb-c.h"
#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition efs_api;
extern const struct hooks efs_hooks;
extern const struct field_rule efs_rules[];

/* These render the resource that the request names, or that apply has created for it. */
int render_file_system(struct render *render);
int render_file_system_lifecycle(struct render *render);
int render_file_system_backup(struct render *render);
int render_file_system_policy(struct render *render);
int render_access_point(struct render *render);
int render_mount_target(struct render *render);
int render_mount_target_groups(struct render *render);
int render_efs_tags(struct render *render);

int render_file_systems(struct render *render);
int render_access_points(struct render *render);
int render_mount_targets(struct render *render);

command_applier apply_change_file_system;
access_collector access_efs, access_create_file_system;
/* The hook `access_task`. */
struct task_rights;
int access_task_file_systems(struct access *access, const struct task_rights *task);

/* Have a directory of the pool erased like a deleted file system. */
int efs_erase_directory(struct apply *a, const char *id);

bool efs_worker_has_pool(const State__Worker *worker);

/* Order the erasure of a deleted file system, if there is one. `turn` selects among several. */
int efs_erasure_add(struct txn *txn, size_t turn, Volume__SyncResponse *response);

/* Remove the record of the deleted file system that the worker has erased, if it has the pool. */
int apply_file_system_erased(struct apply *a, const State__Worker *worker,
                             const Volume__Report *report);
