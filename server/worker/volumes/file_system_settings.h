/*
 * The operator's mapping from efsVolumeConfiguration ids to storage on this worker. Does no I/O.
 *
 *   --file-system fs-1=HOST:/EXPORT,OPTION...     an NFS export; options other than those below
 *                                                 are those of nfs(5)
 *   --file-system fs-1=/DIRECTORY,OPTION...       a directory that the host has already mounted
 *       encrypted, any-role, start-timeout=SECONDS; for a directory: mount=/MOUNT_POINT
 *
 *   --file-system-pool SOURCE,OPTION...           holds the file systems of the EFS API
 *       the options above, encrypted-at-rest and redundant
 *
 *   --access-point fsap-1=fs-1:/PATH,OPTION...
 *       user=UID:GID, create=MODE, owner=UID:GID
 *
 * Functions that return a string return NULL, or an error message with a suggested fix, which the
 * caller frees.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/supervise.pb-c.h"

struct file_system_setting {
    /* Without the fields that a volume or an access point adds. */
    Supervise__FileSystem *file_system;
    bool is_encrypted;
    bool admits_any_role;
    bool is_encrypted_at_rest; /* Only for the pool. */
    bool is_redundant;         /* Likewise. The operator says that it survives a machine's loss. */
};

/* All zeroes is an empty set. */
struct file_system_settings {
    struct file_system_setting *items;
    size_t count;
    Supervise__FileSystem **access_points; /* Each has only the id of its file system. */
    size_t access_point_count;
    /* Borrowed. Unlisted ids are subdirectories of this one; NULL: they are errors. */
    const char *lab;
    struct file_system_setting pool; /* Its file_system is NULL if there is none. */
};

/* Add the value of a flag, replacing an earlier one with the same id. */
char *file_system_settings_add(struct file_system_settings *settings, const char *text);
char *file_system_settings_add_access_point(struct file_system_settings *settings,
                                            const char *text);
char *file_system_settings_set_pool(struct file_system_settings *settings, const char *text);
void file_system_settings_fini(struct file_system_settings *settings);

/* Return the file system with this id, or NULL. */
const struct file_system_setting *
file_system_settings_find(const struct file_system_settings *settings, const char *id);

/* Resolve a volume with an efsVolumeConfiguration on this worker. The caller frees *out. */
char *file_system_settings_resolve(const struct file_system_settings *settings,
                                   const Ecs__Volume *volume, Supervise__FileSystem **out);

/* The same for a file system of the EFS API, on the terms in the task's assignment. */
char *file_system_settings_resolve_pooled(const struct file_system_settings *settings,
                                          const Ecs__Volume *volume,
                                          const Worker__Assignment *assignment,
                                          Supervise__FileSystem **out);

/* Return the storage for file systems of the EFS API. There must be a pool or `lab`. The caller
 * frees the result. */
Supervise__FileSystem *file_system_settings_pool(const struct file_system_settings *settings,
                                                 bool is_encrypted);

/* Return whether there is a pool that is not a lab's. `settings` may be NULL. */
static inline bool file_system_settings_have_own_pool(const struct file_system_settings *settings)
{
    return settings && settings->pool.file_system && !settings->lab;
}

static inline bool file_system_is_export(const Supervise__FileSystem *file_system)
{
    return *file_system->source != '/';
}
