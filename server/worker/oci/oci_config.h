/*
 * Builds an OCI runtime's config.json from a container definition. Pure.
 *
 * The defaults are those of ECS and Docker: 14 capabilities, a seccomp allow list, masked and
 * read-only parts of /proc and /sys, namespaces of its own. One thing is stricter: the number of
 * processes is limited. dockerLabels are not passed on, since crun takes some annotations
 * for orders.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/scope.h"
#include "proto/supervise.pb-c.h"

enum {
    OCI_PROCESSES_MAX = 2048, /* With threads; privileged containers have no limit. */
};

/* A bind mount of a file or directory. */
struct oci_mount {
    char *source; /* Absolute. */
    const char *destination;
    bool read_only;
    bool is_shared; /* Other machines write there, so it gets nosuid and nodev. */
};

struct oci_device {
    const char *path; /* In the container. */
    char type;        /* 'c' or 'b'. */
    uint32_t major, minor;
    const char *access; /* Some of "rwm". */
};

/* Borrows all. */
struct oci_config {
    const Supervise__Container *container; /* Its definition and image are known. */
    const char *hostname;
    const char *cgroup_path;
    const char *root; /* Mount point of its root file system. */
    /* Path of its user namespace, and the machine's id of the namespace's first user; NULL: it has
     * the machine's users. */
    const char *user_namespace;
    uint32_t first_id;
    const char *network_namespace; /* A path; "": the machine's own network. */
    /* Paths of namespaces; "": the machine's; NULL: a new one. With a path or "", the IPC
     * namespace's /dev/shm is used, too. */
    const char *pid_namespace;
    const char *ipc_namespace;
    uint64_t task_memory_bytes; /* The task's limits; 0: none. */
    uint32_t task_cpu;
    bool counts_swap;    /* The kernel can limit the swap of a control group. */
    bool has_swappiness; /* cgroup v2 has no swappiness. */
    const char *init;    /* Program for initProcessEnabled, on this machine. */
    const char *home;    /* Home directory of its user. */
    uint32_t uid, gid;
    const uint32_t *groups; /* Supplementary. */
    size_t group_count;
    const struct oci_mount *mounts; /* In the order in which to mount them. */
    size_t mount_count;
    const struct oci_device *devices;
    size_t device_count;
    const json_t *seccomp; /* From oci_seccomp_new(). */
};

/* Build the configuration. Gives; NULL: a text is not valid UTF-8. */
json_t *oci_config_new(const struct oci_config *config);

/* The mount options of a tmpfs. Of contradicting options the last wins, as in Docker; noexec,
 * nosuid and nodev are the default. Gives. */
json_t *oci_tmpfs_options(const Ecs__Tmpfs *tmpfs);

/* Reduce a seccomp profile in Docker's format (Debian's is at SECCOMP_PROFILE) to the rules for
 * this processor and these capabilities ("CAP_..."). Gives.
 *
 * Covers the processor's own architecture alone: with filters for its 32-bit ones, each start would
 * take 15 ms longer. */
json_t *oci_seccomp_new(const json_t *profile, const json_t *capabilities);

static inline void json_free(json_t *json)
{
    json_decref(json);
}

SCOPED(json_t *, json_free);
