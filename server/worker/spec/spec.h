/*
 * Builds the spec for a task's supervisor from the managers' assignment and the task definition:
 * arguments, environment, limits, ports, the containers' order.
 *
 * What the definition asks for and this worker cannot do is refused with a reason, never ignored: a
 * user that does not exist, a host port when none is free.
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
    SPEC_LACKS = 2, /* A secret, a file of variables or a file system is not to be had. */
};

struct spec_source {
    const Worker__Assignment *assignment;
    const Ecs__RegisterTaskDefinitionRequest *definition;
    const char *dir;       /* The worker's, absolute. */
    const char *task_path; /* DIR/tasks/ID. */
    const char *address;   /* The worker's address, for HOST. */
    bool own_address;      /* `address` belongs to this task alone (loopback.h). */
    const char *zone;
    bool fargate; /* The worker's tasks have launch type FARGATE. */

    /* URLs for the machine's processes, as metadata_urls() gives them. NULL: there are none. */
    const char *metadata, *credentials, *api;
    const char *secret; /* 32 hex digits that the task alone is told. */

    struct secret_sources secrets;
    const char *environment_files; /* A directory as secrets.h has it; NULL: none. */
    const struct file_system_settings *file_systems; /* NULL: none. */

    /* The OCI runtime, an absolute path; NULL: containers are plain processes. */
    const char *runtime;
    const char *cgroup_path;               /* With a runtime: the parent of tasks' groups. */
    bool privileged;                       /* Allow privileged containers. */
    const struct host_policy *host_policy; /* NULL: all is allowed. */
    bool own_users; /* Containers can have user IDs of their own (task_users.h). */

    /* There is no control group: limit memory by RLIMIT_DATA. That holds for each process, not for
     * their sum; RLIMIT_AS would count what Go and Java reserve and never use. */
    bool memory_by_rlimit;

    /* Choose a host port for a mapping without one; 0: none is free. */
    uint32_t (*choose_port)(void *context, bool udp);
    /* Choose a GPU for a container. False: the worker has none. */
    bool (*choose_gpu)(void *context, uint32_t *out);
    void *context;
};

/* Build the spec. Returns 0 and gives *out; or an outcome, and gives a reason in *out_problem. */
int spec_make(const struct spec_source *spec_source, Supervise__Spec **out, char **out_problem);

/* Compute the task's limits. The task's cpu and memory are hard limits. Without them, the sum of
 * the containers' memory limits holds if all have one, and their cpu is a share. */
void spec_limits(const struct spec_source *spec_source, struct cgroup_limits *out);

/* Time between a container's stop signal and SIGKILL. */
uint32_t spec_stop_timeout_ms(const Ecs__ContainerDefinition *definition);
