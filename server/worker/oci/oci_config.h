/*
 * Builds an OCI runtime's config.json from a container definition. Has no side effects.
 *
 * The defaults are those of ECS and Docker: 14 capabilities, a seccomp allow list, masked and
 * read-only parts of /proc and /sys, and private namespaces. One thing is stricter: the number of
 * processes is limited. dockerLabels are not passed on, because crun treats some annotations as
 * instructions.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"
#include "server/base/scope.h"

enum {
    OCI_PROCESSES_MAX = 2048, /* Includes threads. Privileged containers have no limit. */
};

/* A bind mount of a file or directory. */
struct oci_mount {
    char *source; /* Absolute. */
    const char *destination;
    bool read_only;
    bool is_shared; /* Other machines write there, so it gets nosuid and nodev. */
};

/* Return the last of the mounts that `path` lies below, or NULL. */
const struct oci_mount *oci_mount_above(const struct oci_mount *mounts, size_t count,
                                        const char *path);

struct oci_device {
    const char *path; /* In the container. */
    char type;        /* 'c' or 'b'. */
    uint32_t major, minor;
    const char *access; /* A subset of "rwm". */
};

/* All pointers are borrowed. */
struct oci_config {
    const Supervise__Container *container; /* Its definition and image are known. */
    const char *hostname;
    const char *cgroup_path;
    const char *root; /* Mount point of its root file system. */
    /* Path of the user namespace, or NULL for the host's; and the host id of the namespace's first
     * user. */
    const char *user_namespace;
    uint32_t first_id;
    const char *network_namespace; /* A path, or "" for the host's network. */
    /* Namespace paths; "": the host's; NULL: a new one. With a path or "", the IPC namespace's
     * /dev/shm is shared too. */
    const char *pid_namespace;
    const char *ipc_namespace;
    const char *shm;            /* Where the runtime finds that /dev/shm; NULL: at the same path. */
    uint64_t task_memory_bytes; /* The task's limits; 0: none. */
    uint32_t task_cpu;
    bool counts_swap;    /* The kernel can limit the swap of a control group. */
    bool has_swappiness; /* cgroup v2 has no swappiness. */
    /* Bit N: the worker lacks capability N, so a privileged container cannot get it either. */
    uint64_t missing_capabilities;
    const char *init; /* Host path of the program for initProcessEnabled. */
    const char *home; /* Home directory of the container's user. */
    uint32_t uid, gid;
    const uint32_t *groups; /* Supplementary groups. */
    size_t group_count;
    bool forbids_root;              /* Its processes gain no privileges, and are not in group 0. */
    const struct oci_mount *mounts; /* In mount order. */
    size_t mount_count;
    const struct oci_device *devices;
    size_t device_count;
    const json_t *seccomp; /* From oci_seccomp_new(). */
};

/* Build the configuration, which the caller frees. Returns NULL if a string is not valid UTF-8. */
json_t *oci_config_new(const struct oci_config *config);

/* Return the mount options of a tmpfs, which the caller frees. As in Docker, the last of
 * conflicting options wins, and noexec, nosuid and nodev are the default. */
json_t *oci_tmpfs_options(const Ecs__Tmpfs *tmpfs);

/* Return NULL, or an error message if the runtime would not create a new file system for each
 * tmpfs: with `remount` it would change the host's. The caller frees the result. */
char *oci_tmpfs_check(const Ecs__ContainerDefinition *definition);

/* Reduce a seccomp profile in Docker's format (see seccomp_profile in bundle.c) to the rules for
 * this architecture and these capabilities ("CAP_..."). The caller frees the result.
 *
 * Covers only the native architecture: filters for its 32-bit variants would add 15 ms to each
 * start. */
json_t *oci_seccomp_new(const json_t *profile, const json_t *capabilities);

static inline void json_free(json_t *json)
{
    json_decref(json);
}

SCOPED(json_t *, json_free);
