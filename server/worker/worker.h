/*
 * A worker on a uv loop: connects its core (worker_core.h), its gRPC link to the managers and its
 * task runtime, and runs a turn of the core at the end of each iteration of the loop.
 *
 * Closing a worker leaves its tasks running; the next one on the same directory adopts them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

#include "proto/network.pb-c.h"
#include "proto/worker.pb-c.h"
#include "server/worker/runtime/runtime.h"

struct worker;

enum { WORKER_REFUSED = 1 };

struct encryption; /* server/disk/encryption.h */

struct worker_config {
    const char *dir; /* Absolute. */
    const char *cluster;
    const char *name;
    const char *zone;
    const char *address;           /* Numeric; of tasks, and of our connections. */
    uint32_t cpu;                  /* Units. */
    uint32_t memory;               /* MiB. */
    const char *capacity_provider; /* Its provider's name; NULL: none. */
    Ecs__Attribute *const *attributes;
    size_t attribute_count;
    State__Quantity *const *resources;
    size_t resource_count;
    const char *const *managers;              /* "host:port". */
    const struct sockaddr_storage *addresses; /* The managers' addresses, resolved. */
    size_t manager_count;
    bool tls;               /* False: plain connections, for tests; managers accept TLS alone. */
    const char *token;      /* Join token, used until the worker has a certificate; NULL: none. */
    const char *token_file; /* File that holds the join token; NULL: none. */
    int (*open_runtime)(uv_loop_t *loop, const struct runtime_config *config, struct runtime **out);
    const char *oci;     /* As in runtime_config. */
    bool mixed;          /* As in runtime_config. */
    bool is_oci_fixed;   /* Use no other OCI runtime (oci_choice.h). */
    const char *secrets; /* As in runtime_config, like the next. */
    const char *environment_files;
    const struct file_system_settings *file_systems; /* As in runtime_config. */
    const struct host_policy *host_policy;           /* As in runtime_config. */
    bool privileged;                                 /* Tasks may use privileged containers. */
    bool own_users;                                  /* As in runtime_config, like the next. */
    bool cgroups;
    uint64_t ended_log_bytes;      /* As in runtime_config. */
    bool metadata;                 /* Serve the task metadata endpoint (metadata.h). */
    bool balances;                 /* Be a node of load balancers (balancer/balancer.h). */
    bool takes_faults;             /* Of experiments (impair/impairer.h). */
    bool resolves;                 /* Run the name server of containers (name_server.h). */
    const char *filter_impairment; /* Why it cannot filter, though it should; or NULL. */
    Network__Overlay overlay;      /* As in routes_config, like the next. */
    uint16_t overlay_port;
    uint64_t seed;
    struct encryption *encryption; /* Unlocked; borrowed until the loop has ended. NULL: none. */
};

/* Open a worker: adopt running tasks, stop unknown ones, look for the leader. Copies config. Gives
 * *out. -EUSERS: another worker uses this directory. -ENOKEY: it is enciphered, and the key is
 * missing. WORKER_REFUSED: it cannot run as it is to, and has logged why. */
int worker_open(uv_loop_t *loop, const struct worker_config *config, struct worker **out);

/* Takes worker; freed by a later iteration of the loop. */
void worker_close(struct worker *worker);
