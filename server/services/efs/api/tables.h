/*
 * The tables of the EFS API, all keyed by id. The id of an access point or mount target starts with
 * the digits of its file system's id, so a prefix scan finds those of one file system.
 */
#pragma once

#include "proto/efs_state.pb-c.h"
#include "server/api/kit/resource.h"
#include "server/model/efs/efs_volume.h"

#define EFS_MOUNT_TARGET "fsmt-"
/* A deleted file system's id has this prefix until a worker has erased its files. */
#define EFS_DELETED      "deleted-"

extern const struct record_table file_system_table, access_point_table, mount_target_table;

/* Return the id in an ARN, or `name` itself if it is not an ARN. */
const char *efs_id_of(const char *name);
/* The caller frees the result. */
char *efs_arn(const State__Settings *settings, const char *id);

/* Return the common prefix of a file system's access points or mount targets. `kind` is
 * EFS_ACCESS_POINT or EFS_MOUNT_TARGET, and `file_system_id` is from a record. */
struct key efs_children(const char *kind, const char *file_system_id);

/* Return the table of the file system or access point with this id or ARN. */
const struct record_table *efs_tagged_table(const char *name);

/* Get a record by id or ARN, like table_get(). With TABLE_ABSENT, also set *out_problem. */
int efs_find(struct txn *txn, const struct record_table *table, const char *name, void *out,
             Command__Problem **out_problem);

/* Create the problem for an error such as "FileSystemInUse". Takes ownership of `text`. */
Command__Problem *efs_problem(const char *name, char *text);

#define EFS_RECORD(Type, type)                                                                     \
    static inline void type##_record_free(Fs__##Type *record)                                      \
    {                                                                                              \
        message_free((ProtobufCMessage *)record);                                                  \
    }                                                                                              \
    SCOPED(Fs__##Type *, type##_record_free)

EFS_RECORD(FileSystem, file_system);
EFS_RECORD(AccessPoint, access_point);
EFS_RECORD(MountTarget, mount_target);
