/*
 * Creates and changes tasks during apply.
 */
#pragma once

#include "server/api/ecs/apply_shared.h"
#include "server/api/ecs/task/task_tags.h"
#include "server/model/task/provider.h"

/* ---- tasks and their counts (apply_change.c) */

struct task_pair {
    State__Task *task;
    State__TaskStatus *status;
};

/* Return TABLE_ABSENT if there is no such task. Both records are valid until the command ends. */
int task_load(struct apply *a, uint64_t seq, struct task_pair *out);

/* Store a new task with its status, and count it. Its cluster and service list it only after
 * task_batch_flush(), which follows the body of every command. */
int task_add(struct apply *a, const State__Task *task, State__TaskStatus *status);
int task_batch_flush(struct apply *a);
void task_batch_free(struct task_batch *batch);

/* Store `after` (a modified copy of pair->status, which may share its pointers) and update the
 * counts. Sets its version, and its changed_index if the worker must be notified. */
int task_change(struct apply *a, const struct task_pair *pair, State__TaskStatus *after,
                bool notify_worker);

/* Handle the start of a service's task (deployment/apply_images.c). The first task pins the images
 * that its deployment's image names resolve to. A task that runs other images must be replaced,
 * which is marked in `after`. Call this before storing the status. */
int images_pin(struct apply *a, const struct task_pair *pair, State__TaskStatus *after);

/* Add a service event saying that the task's container health checks fail (apply_report.c).
 * `report` has the cause and may be NULL. */
int task_report_failed_checks(struct apply *a, const State__Task *task,
                              const Command__TaskReport *report);

/* Ask a task to stop, unless it was already asked or is stopping by itself. Load balancer targets
 * drain first (elbv2/task_targets.h). An absent task (lost.h) is given up instead. *out_asked
 * (optional) is set if this call made the request. */
int task_ask_to_stop(struct apply *a, const struct task_pair *pair, State__StopCode code,
                     const char *reason, bool *out_asked);

/* Like task_change(), and also record that it is not known whether the task runs. */
int task_mark_silent(struct apply *a, const struct task_pair *pair, State__TaskStatus *after);

/* Make a task STOPPED without a report from its worker. `reason` is used unless the task is absent
 * or was asked to stop. An exclusive task's lease must have expired. */
int task_give_up(struct apply *a, const struct task_pair *pair, const char *reason);

/* ---- placement (apply_place.c) */

/* What all tasks placed by one command have in common. All pointers are borrowed. */
struct placing {
    uint64_t cluster_seq;
    uint64_t service_seq;    /* 0 for standalone tasks. */
    uint64_t deployment_seq; /* 0 for standalone tasks. */
    const State__TaskDefinition *definition;
    const char *group;
    const char *started_by;
    Ecs__TaskOverride *overrides; /* May be NULL. */
    Ecs__Tag **tags;
    size_t tag_count;
    struct strategy strategy;          /* The capacity provider strategy used for placement. */
    const struct attaching *attaching; /* ec2/interfaces/task_attachment.h */
    bool enable_execute_command;
    uint32_t lease_ms; /* 0: the tasks are not exclusive. */
    bool has_members;
    uint32_t member_count; /* With members: the desired count. */
    bool external;         /* The launch type is EXTERNAL. */
};

/* The tags requested by RunTask or StartTask. */
struct requested_tags {
    size_t count;
    Ecs__Tag *const *tags;
    bool propagate; /* Copy the task definition's tags. */
    bool manage;    /* Add ECS managed tags. */
};

#define REQUESTED_TAGS(request)                                                                    \
    ((struct requested_tags){                                                                      \
        .count = (request)->n_tags,                                                                \
        .tags = (request)->tags,                                                                   \
        .propagate = (request)->has_propagate_tags &&                                              \
                     (request)->propagate_tags == ECS__PROPAGATE_TAGS__VALUE__TASK_DEFINITION,     \
        .manage = (request)->enable_ecs_managed_tags,                                              \
    })

/* Choose the tags of standalone tasks. Refuses more than 50. */
int placing_choose_tags(struct apply *a, const State__Cluster *cluster,
                        const State__TaskDefinition *definition, struct requested_tags asked,
                        struct task_tags *out);

/* Apply the size overrides of RunTask or StartTask to the definition. Refuses invalid sizes, and
 * containers that the definition does not have. */
int placing_override(struct apply *a, const Ecs__TaskOverride *overrides,
                     State__TaskDefinition *definition);

/* Create the task where it was placed, if there is still capacity, and add it to the result.
 * *out_refusal is ECS's reason ("RESOURCE:CPU", ...) if it was not created, otherwise NULL. */
int place_task(struct apply *a, const struct placing *placing, const Command__Placement *placement,
               const char **out_refusal);
