/*
 * A worker on a uv loop. Connects the worker core (worker_core.h), the gRPC link to the managers
 * and the task runtime, and runs one turn of the core at the end of each loop iteration.
 *
 * Closing a worker leaves its tasks running; the next worker on the same directory adopts them.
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

struct worker_options;
struct encryption; /* server/encryption/encryption.h */

struct worker_config {
    const char *dir; /* An absolute path. */
    const char *cluster;
    const char *name;
    const char *zone;
    /* Numeric address of the tasks, and source address of outgoing connections. */
    const char *address;
    uint32_t cpu;                  /* CPU units. */
    uint32_t memory;               /* MiB. */
    const char *capacity_provider; /* Name of the worker's capacity provider, or NULL. */
    Ecs__Attribute *const *attributes;
    size_t attribute_count;
    State__Quantity *const *resources;
    size_t resource_count;
    const char *const *managers;              /* "host:port". */
    const struct sockaddr_storage *addresses; /* The managers' addresses, resolved. */
    size_t manager_count;
    bool tls; /* False means plaintext connections, for tests; real managers accept only TLS. */
    const char *token;      /* Join token, used until the worker has a certificate; may be NULL. */
    const char *token_file; /* File that holds the join token; may be NULL. */
    int (*open_runtime)(uv_loop_t *loop, const struct runtime_config *config, struct runtime **out);
    const char *oci;     /* As in runtime_config. */
    bool mixed;          /* As in runtime_config. */
    bool is_oci_fixed;   /* Use no other OCI runtime (oci_choice.h). */
    const char *secrets; /* This and `environment_files` are as in runtime_config. */
    const char *environment_files;
    const char *watchdog;                            /* As in runtime_config. */
    const struct file_system_settings *file_systems; /* As in runtime_config. */
    const struct host_policy *host_policy;           /* As in runtime_config. */
    bool privileged;                                 /* Tasks may use privileged containers. */
    const char *process_user;                        /* As in runtime_config. */
    const char *kept_settings;                       /* For kept_access_save(); may be NULL. */
    const struct worker_options *options;            /* As in remote_listener_config. */
    bool own_users; /* This and `cgroups` are as in runtime_config. */
    bool cgroups;
    uint64_t ended_log_bytes;      /* As in runtime_config. */
    uint64_t prefetch_bytes;       /* The budget of images/prefetch.h; 0 disables it. */
    bool metadata;                 /* Serve the task metadata endpoint (metadata.h). */
    bool serves_balancers;         /* Act as a load balancer node (balancer/balancer.h). */
    bool accepts_faults;           /* Accept fault injection by experiments (impair/impairer.h). */
    const char *lab_dir;           /* As in impairer_config. */
    bool serves_dns;               /* Run the DNS server for containers (name_server.h). */
    const char *filter_impairment; /* Why packet filtering is needed but unavailable, or NULL. */
    bool waives_filter;            /* Serve in spite of that. */
    Network__Overlay overlay;      /* This and `overlay_port` are as in routes_config. */
    uint16_t overlay_port;
    const char *reboot_command; /* For the shell; NULL if operators may not reboot the machine. */
    uint64_t seed;
    /* Already unlocked; borrowed until the loop has ended. May be NULL. */
    struct encryption *encryption;
    /* The worker was removed from its cluster, and its tasks have stopped. This must close it. */
    void (*on_left)(void *context);
    void *context;
};

/* Open a worker: adopt running tasks, stop unknown ones and start looking for the leader. Copies
 * `config`. Close *out with worker_close(). Return -EUSERS if another worker uses the directory,
 * -ENOKEY if it is encrypted and the key is missing, or WORKER_REFUSED if the worker cannot run as
 * configured and has logged why. */
int worker_open(uv_loop_t *loop, const struct worker_config *config, struct worker **out);

/* Move or stop all tasks, as in shutdown.h, unless that has begun. done() must close the worker. */
void worker_shut_down(struct worker *worker, uint64_t timeout_ms, void (*done)(void *context),
                      void *context);

/* Close `worker`. It is freed in a later iteration of the loop. */
void worker_close(struct worker *worker);
