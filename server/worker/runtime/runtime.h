/*
 * The interface to what runs tasks, as a vtable, so that the agent does not depend on how:
 *
 *   process   real processes, or containers, under a supervisor for each task (shim.h)
 *   hollow    reports tasks as running, but runs nothing: for tests of scale
 *
 * Orders return at once; their results are events, taken with next(). An order that fails is an
 * event, too: the task is STOPPED, with a reason.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/rng.h"
#include "proto/worker.pb-c.h"
#include "server/worker/spec/secrets.h"
#include "server/worker/volumes/places.h"

struct runtime;

enum runtime_outcome {
    RUNTIME_UNKNOWN = 1, /* No trace of this task: it was never started. */
};

/* Borrows both. */
typedef void runtime_found(void *context, const char *task_id,
                           const Ecs__RegisterTaskDefinitionRequest *definition);

struct runtime_ops {
    const char *name;

    /* Start a task. Borrows all. secrets: those of the definition that the managers keep. */
    void (*start)(struct runtime *runtime, const Worker__Assignment *assignment,
                  const Ecs__RegisterTaskDefinitionRequest *definition,
                  const struct given_secrets *secrets);

    /* Stop a task. Fine if it is unknown or STOPPED. */
    void (*stop)(struct runtime *runtime, const char *task_id);

    /* Take over a task that an earlier agent started. last: its last report, or NULL. Events follow
     * from its present state. RUNTIME_UNKNOWN. */
    int (*adopt)(struct runtime *runtime, const char *task_id, const Command__TaskReport *last);

    /* Call after all adoptions: stops and removes all other tasks. Calls found() for each; their
     * events follow like those of any task. */
    void (*sweep)(struct runtime *runtime, runtime_found *found, void *context);

    /* Remove what is left of a STOPPED task that the managers do not ask for any more. */
    void (*forget)(struct runtime *runtime, const char *task_id);

    /* Add to *out the places of this machine, beside its own directory, that such a task could
     * write to by its volumes. Never blocks. NULL: there are none. */
    void (*places)(struct runtime *runtime, const Ecs__RegisterTaskDefinitionRequest *definition,
                   struct places *out);

    /* The next event: a task's present state. Gives it, or NULL. */
    Command__TaskReport *(*next)(struct runtime *runtime);

    /* Detach from the loop; tasks run on. Takes runtime; freed by a later iteration of the loop. */
    void (*close)(struct runtime *runtime);
};

/* Each implementation's struct begins with this one. */
struct runtime {
    const struct runtime_ops *ops;
};

struct file_system_settings;
struct host_policy;

struct runtime_config {
    const char *dir;     /* Absolute; task_dir_init() was called on it. */
    const char *address; /* Numeric. */
    const char *zone;
    bool fargate;         /* Tasks have launch type FARGATE. */
    const char *metadata; /* As in struct spec_source, like the next three. */
    const char *credentials;
    const char *api;
    const char *secrets;
    uint32_t gpus; /* Count of GPUs that tasks may use. */
    const char *environment_files;
    const struct file_system_settings *file_systems; /* Borrowed until close; NULL: none. */
    const struct host_policy *host_policy; /* Borrowed until close; NULL: all is allowed. */
    const char *oci; /* The OCI runtime, an absolute path. NULL: tasks are plain processes. */
    bool mixed;      /* Tasks that name no image are plain processes (plain_task.h). */
    bool privileged; /* Allow privileged containers. */
    bool own_users;  /* Give containers user IDs of their own (task_users.h). */
    bool cgroups;    /* Use control groups if possible. */
    bool hides;      /* Tasks have private files (private_files.h). */
    uint64_t ended_log_bytes; /* Size of ended tasks' logs that is kept; 0: no limit. */
    uint64_t seed;            /* For choosing ports. */
};

/* Gives *out, to be ended with its ops->close(). Copies config. */
int runtime_process_open(uv_loop_t *loop, const struct runtime_config *config,
                         struct runtime **out);

/* Start new containers by this OCI runtime. Copies oci. */
void runtime_process_use(struct runtime *runtime, const char *oci);

int runtime_hollow_open(uv_loop_t *loop, const struct runtime_config *config, struct runtime **out);
