/*
 * Builds the spec for a task's supervisor from the managers' assignment and the task definition:
 * arguments, environment, limits, ports and container order.
 *
 * Anything that the definition requests and this worker cannot provide, such as a nonexistent user
 * or a host port when none is free, is refused with a reason and never ignored.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"
#include "proto/worker.pb-c.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/spec/host_policy.h"
#include "server/worker/spec/secrets.h"
#include "server/worker/volumes/file_system_settings.h"

enum spec_outcome {
    SPEC_REFUSED = 1,
    SPEC_UNAVAILABLE = 2, /* A secret, environment file or file system is unavailable. */
};

struct spec_source {
    const Worker__Assignment *assignment;
    const Ecs__RegisterTaskDefinitionRequest *definition;
    const char *dir;       /* Absolute path of the worker's directory. */
    const char *task_path; /* DIR/tasks/ID. */
    const char *address;   /* The worker's address, for HOST. */
    bool own_address;      /* `address` belongs to this task alone (loopback.h). */
    const char *zone;
    bool fargate; /* The worker's tasks have launch type FARGATE. */
    bool in_lab;  /* Tasks without a role also get the API's address, so that none calls AWS. */

    /* URLs for host processes, from metadata_urls(); or NULL. */
    const char *metadata, *credentials, *api;
    const char *secret; /* 32 hex digits that only the task is given. */

    struct secret_sources secrets;
    const char *environment_files; /* The directory described in secrets.h, or NULL. */
    const struct file_system_settings *file_systems; /* NULL: none. */

    /* The OCI runtime, an absolute path; NULL: containers are plain processes. */
    const char *runtime;
    const char *cgroup_path;               /* With a runtime: the parent of tasks' groups. */
    bool privileged;                       /* Allow privileged containers. */
    const struct host_policy *host_policy; /* NULL: everything is allowed. */
    /* The only user who may run plain processes. NULL: the definition's, or else the worker's. */
    const char *process_user;
    bool own_users; /* Containers can have their own user ids (task_users.h). */

    /* There is no control group, so limit memory with RLIMIT_DATA. That applies to each process,
     * not to their sum. RLIMIT_AS would count memory that Go and Java reserve and never use. */
    bool memory_by_rlimit;

    /* Choose a host port for a mapping without one. Returns 0 if none is free. */
    uint32_t (*choose_port)(void *context, bool udp);
    /* Choose a GPU for a container. Returns false if the worker has none. */
    bool (*choose_gpu)(void *context, uint32_t *out);
    void *context;
};

/* Build the spec. Returns 0 with *out, or a spec_outcome with a reason in *out_problem. The caller
 * frees either. */
int spec_build(const struct spec_source *spec_source, Supervise__Spec **out, char **out_problem);

/* Compute the task's limits. The task's cpu and memory are hard limits. Without them, the memory
 * limit is the sum of the containers' limits if all have one, and their cpu is a weight. */
void spec_limits(const struct spec_source *spec_source, struct cgroup_limits *out);

/* Return the time between a container's stop signal and SIGKILL. */
uint32_t spec_stop_timeout_ms(const Ecs__ContainerDefinition *definition);
