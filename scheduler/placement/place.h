/*
 * Places identical tasks on workers, or explains why they do not fit.
 *
 * Candidates are the cluster's workers that are ACTIVE and connected, satisfy the constraints, and
 * have enough free cpu, memory, countable resources and fixed ports. The strategies choose among
 * them, in order: `spread` prefers the attribute value (or worker) with the fewest tasks of the
 * group; `binpack` the worker with the least left of its resource, then of the other one; `random`
 * picks at random. Ties go to the worker with the fewest tasks of the group, then the fewest
 * overall, then the lowest seq. Without strategies, tasks are spread over zones. Tasks without a
 * candidate do not block others.
 *
 * The group is a deployment. Tasks of older deployments do not count, so that the new one is
 * balanced once they are gone. For standalone tasks the group is their task group; without
 * strategies it is only this request, and ties between zones go to the one with fewer tasks
 * overall. Stopping tasks are not counted, but their cpu, memory and ports stay reserved until they
 * have stopped.
 *
 * Workers where the deployment's tasks keep failing come last, regardless of the strategies.
 *
 * Costs O(n + k log n) for k tasks and n workers. The search stops at the first workers that fit,
 * unless there is a `random` strategy or one for an attribute other than the zone.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "scheduler/view/view.h"

struct place_request {
    uint64_t cluster_seq;
    bool shared; /* Use the workers that serve all clusters instead of the cluster's own. */
    uint64_t service_seq;    /* 0: standalone. */
    uint64_t deployment_seq; /* 0: standalone. */
    uint32_t cpu;
    uint32_t memory;
    const struct view_port *ports;
    size_t port_count;
    const struct view_quantity *resources;
    size_t resource_count;
    struct view_rules rules;
    struct view_volumes volumes;
    enum service_volumes policy;     /* VOLUMES_DEFAULT counts as VOLUMES_PREFER. */
    const char *group;               /* Task group of standalone tasks; NULL: none. */
    const struct view_share *shares; /* As in view_service. */
    size_t share_count;
    uint64_t seed; /* For `random`: equal seeds give equal placements. */
    size_t count;  /* At least 1. */
};

/* Why a task was not placed. Later reasons mean that more conditions were met. */
enum place_reason {
    PLACE_OK,
    PLACE_NO_WORKERS,  /* The cluster has no container instances. */
    PLACE_POOL,        /* The capacity provider has no workers in the cluster. */
    PLACE_NO_FARGATE,  /* No worker has this Fargate capacity provider; see `missing`. */
    PLACE_CAPACITY,    /* Fargate has no capacity; its machines are not named. */
    PLACE_INACTIVE,    /* No worker is ACTIVE. */
    PLACE_AGENT,       /* No such worker is connected. */
    PLACE_ATTRIBUTE,   /* No worker has the attributes that the task definition requires. */
    PLACE_MEMBER_OF,   /* A memberOf constraint excludes the rest. */
    PLACE_VOLUME_POOL, /* The rest cannot use a volume that is in the file system pool. */
    PLACE_VOLUME,      /* The rest have a copy of a volume that no task may use. */
    PLACE_VOLUME_HOME, /* The rest lack the data of a volume that holds a standalone task. */
    PLACE_DISTINCT,    /* distinctInstance: the worker already has a task of the group. */
    PLACE_CPU,
    PLACE_MEMORY,
    PLACE_RESOURCES, /* A countable resource; see `missing`. */
    PLACE_PORTS,
};

struct place_result {
    uint64_t token;    /* For view_release(); 0: nothing was placed. */
    uint64_t *workers; /* Seqs, one for each task placed. */
    size_t placed;
    size_t unplaced;
    enum place_reason reason; /* Why tasks were not placed. It is the same for all of them. */
    const char *missing;  /* What is missing: "GPU" for PLACE_RESOURCES; the required attribute as
                           * an expression for PLACE_ATTRIBUTE; the subnets as one for
                           * PLACE_MEMBER_OF, if they are the cause. Valid until the next
                           * placement. */
    uint64_t closest_seq; /* The worker that came closest; 0 with PLACE_NO_WORKERS and PLACE_OK. */
    char closest_id[33];
};

/* Place the tasks, and reserve their capacity until the token is released. Free *out with
 * place_result_fini(). */
void place(struct view *view, const struct place_request *request, struct place_result *out);
void place_result_fini(struct place_result *result);

/* Return ECS's string for failures[].reason: "RESOURCE:CPU", "AGENT", ... The caller frees the
 * result. */
char *place_reason_text(enum place_reason reason, const char *missing);

/* Return a hint that tells users what to do, or NULL if the reason needs none. The caller frees the
 * result. */
char *place_hint_text(enum place_reason reason, const char *missing);

static inline void place_result_fini_scoped(struct place_result *result)
{
    place_result_fini(result);
}
