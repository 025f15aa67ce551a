/*
 * The options of `cais worker`: flags, settings file and environment variables, parsed and checked.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "proto/ecs.pb-c.h"
#include "proto/limits/consensus.h"
#include "proto/limits/rpc.h"
#include "proto/network.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/encryption/disk_options.h"
#include "server/net/web/proxy.h"
#include "server/system/flags.h"
#include "server/worker/images/image_options.h"
#include "server/worker/spec/host_policy.h"
#include "server/worker/volumes/file_system_settings.h"

struct worker_options {
    char **arguments; /* Owns the strings that the fields below point to. */
    const char *dir;
    const char *name;
    const char *zone;
    const char *address;
    const char *cluster;
    const char *token; /* Join token, or NULL. */
    const char *token_file;
    const char *runtime;
    const char *process_user; /* As in spec_source. */
    char *oci;                /* With --runtime runc: the OCI runtime. */
    bool is_oci_fixed;        /* --oci-runtime was given. */
    const char *secrets;      /* This and `environment_files` are directories, or NULL. */
    const char *environment_files;
    int64_t shutdown_timeout_s;
    const char *reboot_command;    /* "" for none. */
    const char *watchdog;          /* A device, or NULL. */
    const char *capacity_provider; /* "" for none. */
    /* Addresses for load balancers; NULL if this worker is not a balancer node. */
    const char *balancer;
    const char *balancer_ipv6;    /* The first of the corresponding IPv6 addresses, or NULL. */
    char *filter_impairment;      /* As in worker_config. */
    const char *require_filter;   /* "on" or "off". */
    const char *exceptions;       /* As in network/exceptions.h. */
    const char *security_groups;  /* May be NULL. */
    const char *public_addresses; /* The address pool for assignPublicIp, or NULL. */
    const char *overlay_mode;     /* The setting that `overlay` is read from. */
    Network__Overlay overlay;
    uint16_t overlay_port;
    uint32_t cpu;
    uint32_t memory;
    uint32_t ended_logs_mib; /* 0 for no limit. */
    bool cgroups;
    bool privileged;
    bool fault_injection;
    const char *lab_power; /* A lab's directory, or NULL. */
    bool own_users;        /* Each task gets user IDs of its own; on by default. */
    char *managers[LIMIT_MANAGERS];
    struct sockaddr_storage addresses[LIMIT_MANAGERS];
    size_t manager_count;
    Ecs__Attribute *attributes[LIMIT_ATTRIBUTES];
    size_t attribute_count;
    struct buffer dropped_attributes; /* The built-in ones that did not fit, with commas. */
    struct file_system_settings file_systems;
    const char *allow[HOST_KINDS]; /* Values of the --allow-... flags; NULL for all. */
    struct host_policy host_policy;
    /* The settings that apply because an upgrade has kept them, as lines, and their values. */
    struct buffer kept_settings;
    char *kept_values[HOST_KINDS + 6];
    size_t kept_count;
    struct image_options images;
    struct proxy_options proxy;
    struct disk_options disk;
    State__Quantity **resources; /* Sorted by name. */
    size_t resource_count;
};

extern const struct flag worker_flags[];

/* Parse and validate the options. On error, print a message and exit with 2. */
void worker_options_parse(int argc, char **argv, struct worker_options *out);
/* The same for the form of the values in a settings file, which need not be complete. */
void worker_options_check_file(char *program, const char *file);
void worker_options_fini(struct worker_options *options);
