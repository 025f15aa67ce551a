/*
 * The interface through which the agent runs tasks. It is a vtable with two implementations:
 *
 *   process   real processes or containers, under one supervisor per task (shim.h)
 *   hollow    reports tasks as running but runs nothing; for scale tests
 *
 * Calls return immediately, and their results arrive as events from next(). A failure is an event
 * too: the task becomes STOPPED, with a reason.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/worker.pb-c.h"
#include "server/base/rng.h"
#include "server/model/arn/arn.h"
#include "server/model/task/channel.h"
#include "server/worker/spec/secrets.h"
#include "server/worker/volumes/locations.h"

struct runtime;

enum runtime_outcome {
    RUNTIME_UNKNOWN = 1, /* No trace of this task: it was never started. */
    RUNTIME_ENDING,      /* Its supervisor is gone. It is STOPPED once it has been cleaned up. */
};

/* Borrows `task_id` and `definition`. */
typedef void runtime_found_fn(void *context, const char *task_id,
                              const Ecs__RegisterTaskDefinitionRequest *definition,
                              const char *member_name);

/* The line that a member has written to its channel. */
struct member_report {
    char task_id[ARN_ID_CHARS + 1];
    char line[CHANNEL_LINE_BYTES + 1];
};

struct runtime_ops {
    const char *name;

    /* Start a task. Borrows all arguments. `secrets` are the definition's secrets that the managers
     * store. */
    void (*start)(struct runtime *runtime, const Worker__Assignment *assignment,
                  const Ecs__RegisterTaskDefinitionRequest *definition,
                  const struct given_secrets *secrets);

    /* Stop a task. Does nothing if it is unknown or STOPPED. */
    void (*stop)(struct runtime *runtime, const char *task_id);

    /* Take over a task that an earlier agent started. `last` is its last report, or NULL. Events
     * start from its current state. May return an outcome. */
    int (*adopt)(struct runtime *runtime, const char *task_id, const Command__TaskReport *last);

    /* Stop and remove all tasks that were not adopted; call after all adoptions. Calls found() for
     * each. They produce events like any other task. */
    void (*sweep)(struct runtime *runtime, runtime_found_fn *found, void *context);

    /* Remove the remains of a STOPPED task that the managers no longer list. */
    void (*forget)(struct runtime *runtime, const char *task_id);

    /* Add to *out the host locations, other than the task's own directory, that such a task could
     * write to through its volumes. member_name is as in its assignment. Never blocks. May be NULL
     * if there are none. */
    void (*writable_locations)(struct runtime *runtime,
                               const Ecs__RegisterTaskDefinitionRequest *definition,
                               const char *member_name, struct locations *out);

    /* Leases (docs/dev/leases.md). A task whose assignment has one starts no container before
     * extend_lease(), and has ended by the last `end_ms`, on the clock of lease_clock_ms(). That
     * call does nothing if the task is unknown. holds_lease() returns whether it has had an effect
     * for this task, here and since the machine booted. */
    uint64_t (*lease_clock_ms)(struct runtime *runtime);
    void (*extend_lease)(struct runtime *runtime, const char *task_id, uint64_t end_ms);
    bool (*holds_lease)(struct runtime *runtime, const char *task_id);

    /* Channels (docs/dev/channel.md); both are NULL if the runtime has none. set_order() may come
     * before start(), and copies the order. next_member_report() returns false if no report has
     * changed; that of an adopted task is available at once. */
    void (*set_order)(struct runtime *runtime, const char *task_id, const char *order);
    bool (*next_member_report)(struct runtime *runtime, struct member_report *out);

    /* Return the next event, which is a task's current state, or NULL. The caller frees the
     * result. */
    Command__TaskReport *(*next)(struct runtime *runtime);

    /* Detach from the loop; tasks keep running. A later loop iteration frees `runtime`. */
    void (*close)(struct runtime *runtime);
};

/* Each implementation's struct starts with this one. */
struct runtime {
    const struct runtime_ops *ops;
};

struct file_system_settings;
struct host_policy;

struct runtime_config {
    const char *dir;     /* Absolute path on which task_dir_init() was called. */
    const char *address; /* A numeric IP address. */
    const char *zone;
    bool fargate;         /* Tasks have launch type FARGATE. */
    bool in_lab;          /* As in spec_source. */
    const char *metadata; /* For this and the next three fields, see struct spec_source. */
    const char *credentials;
    const char *api;
    const char *secrets;
    uint32_t gpus; /* Number of GPUs that tasks may use. */
    const char *environment_files;
    const char *watchdog; /* The device that backs up leases (lease/watchdog.h); NULL: none. */
    const struct file_system_settings *file_systems; /* Borrowed until close; NULL: none. */
    const struct host_policy *host_policy; /* Borrowed until close; NULL: everything is allowed. */
    const char *process_user;              /* As in spec_source. Borrowed until close. */
    const char *oci; /* The OCI runtime, an absolute path. NULL: tasks are plain processes. */
    bool mixed;      /* Tasks that name no image are plain processes (plain_task.h). */
    bool privileged; /* Allow privileged containers. */
    bool own_users;  /* Give containers their own user ids (task_users.h). */
    bool cgroups;    /* Use control groups if possible. */
    bool uses_private_files;  /* Tasks without secrets also get private files (private_files.h). */
    uint64_t ended_log_bytes; /* Limit for the retained logs of stopped tasks; 0: no limit. */
    uint64_t seed;            /* For choosing ports. */
};

/* Open the process runtime. Close *out with its ops->close(). Copies `config`. */
int runtime_process_open(uv_loop_t *loop, const struct runtime_config *config,
                         struct runtime **out);

/* Start new containers with this OCI runtime. Copies `oci`. */
void runtime_process_set_oci(struct runtime *runtime, const char *oci);

int runtime_hollow_open(uv_loop_t *loop, const struct runtime_config *config, struct runtime **out);
