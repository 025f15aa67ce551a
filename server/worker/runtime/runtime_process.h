/*
 * Internals of the process runtime, for runtime_process.c and runtime_start.c alone.
 */
#pragma once

#include "proto/base/list.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/runtime.h"
#include "server/worker/runtime/supervised.h"

struct process_runtime {
    struct runtime runtime;
    struct supervised_owner owner;
    char *dir, *address, *zone;
    char *metadata, *credentials, *api, *secrets, *environment_files; /* As runtime_config. */
    char *oci;  /* The OCI runtime's path; NULL: all tasks are plain processes. */
    bool mixed; /* As runtime_config has it. */
    bool fargate, privileged, own_users, hides;
    const struct file_system_settings *file_systems;
    const struct host_policy *host_policy;
    uint32_t gpus;
    struct cgroup_base cgroups; /* Without directories: tasks get none. */
    struct rng rng;
    struct list tasks; /* struct supervised; tasks stay until they are forgotten. */
    struct list events;
    struct task_cleanup *retire;
    struct pulling *pulling;
    struct held_starts *held;
    uv_timer_t timer; /* Runs while a task needs supervised_tick(). */
    uv_poll_t pokes;
    int socket;
    int open_handles;
};

/* The task of that id, or NULL. */
struct supervised *process_find(struct process_runtime *process, const char *task_id);

/* The OCI runtime for this task's containers; NULL: they are plain processes. */
const char *process_oci(const struct process_runtime *process,
                        const Ecs__RegisterTaskDefinitionRequest *definition);

/* runtime_ops.start */
void process_start(struct runtime *runtime, const Worker__Assignment *assignment,
                   const Ecs__RegisterTaskDefinitionRequest *definition,
                   const struct given_secrets *secrets);
/* The same, once its environment files are there. */
void process_start_now(struct runtime *runtime, const Worker__Assignment *assignment,
                       const Ecs__RegisterTaskDefinitionRequest *definition,
                       const struct given_secrets *secrets);
