/*
 * Internals of the process runtime, only for the files runtime_*.c.
 */
#pragma once

#include "server/base/list.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/runtime.h"
#include "server/worker/runtime/supervised.h"

struct process_runtime {
    struct runtime runtime;
    struct supervised_owner owner;
    char *dir, *address, *zone;
    /* See struct runtime_config. */
    char *metadata, *credentials, *api, *secrets, *environment_files;
    char *oci;      /* The OCI runtime's path; NULL: all tasks are plain processes. */
    bool mixed;     /* See struct runtime_config. */
    char *watchdog; /* See struct runtime_config. */
    bool fargate, in_lab, privileged, own_users, uses_private_files;
    const struct file_system_settings *file_systems;
    const struct host_policy *host_policy;
    const char *process_user;
    uint32_t gpus;
    struct cgroup_base cgroups; /* If it has no directories, tasks get no cgroups. */
    struct rng rng;
    struct list tasks; /* List of struct supervised. Tasks stay until they are forgotten. */
    struct list events;
    struct task_cleanup *cleanup;
    struct pull_status *pull_status;
    struct held_starts *held;
    struct evictor *evictor;
    struct memory_guard *memory_guard;
    struct channels *channels;
    uv_timer_t timer; /* Runs while a task needs supervised_tick(). */
    uv_poll_t notify_poll;
    int socket;
    int open_handles;
};

/* Return the task with this id, or NULL. */
struct supervised *process_find(struct process_runtime *process, const char *task_id);

/* Return the OCI runtime for this task's containers, or NULL if they are plain processes. */
const char *process_oci(const struct process_runtime *process,
                        const Ecs__RegisterTaskDefinitionRequest *definition);

/* Implements runtime_ops.start. */
void process_start(struct runtime *runtime, const Worker__Assignment *assignment,
                   const Ecs__RegisterTaskDefinitionRequest *definition,
                   const struct given_secrets *secrets);
/* Start a task whose environment files have been fetched. */
void process_start_now(struct runtime *runtime, const Worker__Assignment *assignment,
                       const Ecs__RegisterTaskDefinitionRequest *definition,
                       const struct given_secrets *secrets);
