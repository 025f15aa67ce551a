/*
 * The scheduler's view of clusters: workers, services, and the tasks that are not STOPPED.
 *
 * Every manager keeps a view and feeds it the changes of applied commands, so that a new leader can
 * plan in its first turn. The tables are the truth: a record that is put replaces the one with its
 * seq. Records may come in any order; one that is named before it is known, such as a task's
 * worker, gets an empty placeholder.
 *
 * A changed record queues the services that it concerns; schedule() only looks at queued ones. For
 * one thread at a time.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/scope.h"
#include "proto/cluster_query/query.h"
#include "proto/task/service_tags.h"
#include "scheduler/service/rolling_update.h"
#include "scheduler/service/traffic_shift.h"

struct view;

/* Used as cluster_seq of workers that serve all clusters, and of the services on them. */
#define VIEW_EVERY_CLUSTER UINT64_MAX

/* A fixed host port. */
struct view_port {
    uint16_t number;
    bool udp;
};

/* Why the tasks on a worker are stopped, even without replacement. */
enum view_emptying {
    VIEW_STAYS,
    VIEW_DRAINED,      /* Its time to drain is over. */
    VIEW_FENCED,       /* Its zone is fenced. */
    VIEW_DEREGISTERED, /* It was deregistered with force. */
};

/* An amount of a countable resource, such as GPUs. */
struct view_quantity {
    const char *name;
    uint32_t count;
};

/* A container instance, with the resources that its tasks use (state.Worker, state.WorkerUsage). */
struct view_worker {
    uint64_t seq;
    uint64_t cluster_seq;
    const char *id;   /* 32 hex digits. */
    const char *name; /* Its ec2InstanceId; may be NULL. */
    const char *zone; /* "" is a zone like any other. */
    const char *pool; /* Its capacity provider, such as "FARGATE"; "": none. */
    bool active;      /* Its status is ACTIVE, and its zone open. */
    bool leaving;     /* Its tasks have to be replaced elsewhere, as when it is DRAINING. */
    enum view_emptying emptying;
    uint64_t empty_by_ms; /* If emptying: when to stop its tasks. */
    bool connected;
    uint64_t silent_ms; /* If not connected: since when. */
    bool impaired;      /* It can hardly start tasks: a last resort. */
    uint32_t cpu;
    uint32_t memory;
    uint32_t cpu_used;
    uint32_t memory_used;
    const struct view_port *ports_used;
    size_t port_count;
    const struct view_quantity *pieces; /* Its countable resources, */
    size_t piece_count;
    const struct view_quantity *pieces_used; /* and what tasks use of them. */
    size_t piece_used_count;
    const struct query_attribute *attributes; /* Sorted by name (strcmp), without duplicates. */
    size_t attribute_count;
    const char *version; /* Of the agent. */
    uint64_t registered_ms;
};

enum view_strategy_kind {
    VIEW_SPREAD,  /* field: "instanceId", "host", "attribute:NAME" or NAME. */
    VIEW_BINPACK, /* field: "cpu" or "memory". */
    VIEW_RANDOM,
};

struct view_strategy {
    enum view_strategy_kind kind;
    const char *field;
};

/* Placement constraints and strategies. Expressions are in the cluster query language
 * (proto/cluster_query/query.h); an invalid one allows no worker. All zeroes: any worker, in ECS's
 * default order. */
struct view_rules {
    bool distinct;              /* distinctInstance: one task of the group on a worker. */
    const char *platform;       /* What the task definition requires of a worker; NULL: nothing. */
    const char *const *members; /* memberOf. */
    size_t member_count;
    const struct view_strategy *strategies; /* The first counts most. */
    size_t strategy_count;
};

/* A capacity provider in a strategy. */
struct view_share {
    const char *pool;
    uint32_t base;
    uint32_t weight;
};

enum view_service_status {
    VIEW_SERVICE_ACTIVE,
    VIEW_SERVICE_DRAINING, /* Deleted: its tasks are stopped, then it is noted as gone. */
    VIEW_SERVICE_INACTIVE, /* Nothing is planned for it. */
};

/* A worker on which tasks of a deployment keep failing: a last resort for it until then. */
struct view_avoided {
    uint64_t worker_seq;
    uint64_t until_ms;
};

struct view_deployment {
    uint64_t seq;
    const char *id; /* "ecs-svc/N" */
    bool primary;
    enum deploy_rollout rollout;
    bool breaker_active; /* The circuit breaker counts its failures until a task is healthy. */
    uint64_t bake_ms;    /* Its rollout completes this long after it has replaced all tasks. */
    uint32_t cpu;        /* Of one task. */
    uint32_t memory;
    const struct view_port *ports;
    size_t port_count;
    const struct view_quantity *pieces;
    size_t piece_count;
    struct view_rules rules;
    uint64_t start_after_ms; /* Back-off after failed starts: start no task before. 0: at once. */
    const struct view_avoided *avoided;
    size_t avoided_count;
    uint32_t desired_count; /* If view_service.apart. */
    bool ends;              /* If view_service.apart: note when no task is left. */
};

/* A traffic shift between two deployments (scheduler/service/traffic_shift.h). */
struct view_shift {
    struct shift_config config;
    struct shift_at at;
    uint32_t step;     /* state.Shift.step */
    uint64_t blue_seq; /* 0: none. */
    uint64_t green_seq;
    bool give_up;
    uint64_t held_until_ms;
    const struct shift_hook *hooks;
    size_t hook_count;
};

struct view_service {
    uint64_t seq;
    uint64_t cluster_seq;
    const char *name;
    enum view_service_status status;
    bool daemon;            /* DAEMON: one task on each matching worker. */
    uint32_t desired_count; /* Of a daemon: the last noted count. */
    uint32_t minimum_healthy_percent;
    uint32_t maximum_percent; /* Below 100 counts as 100, or the service could never be complete. */
    bool steady;              /* state.Service.steady */
    uint64_t grace_ms;        /* No task is replaced as unhealthy for its load balancers before. */
    const struct view_share *shares; /* Empty: any worker but Fargate's. */
    size_t share_count;
    bool apart; /* Deployments have desired counts of their own, and do not replace each other. */
    const struct view_shift *shift; /* A traffic shift, with `apart` set; or NULL. */
    bool balances; /* Availability zone rebalancing (scheduler/service/zone_balance.h). */
    struct service_tags tags;
    const struct view_deployment *deployments; /* All of them; at most one primary. */
    size_t deployment_count;
};

#define VIEW_NEVER UINT64_MAX

/* A task's life as far as planning needs it, from view_task_phase(). */
enum view_phase {
    VIEW_TASK_PENDING,  /* Desired RUNNING, but not yet. */
    VIEW_TASK_RUNNING,  /* Desired RUNNING, and RUNNING. */
    VIEW_TASK_STOPPING, /* Told to stop, or ending by itself; still uses its worker's resources. */
    VIEW_TASK_STOPPED,
    VIEW_TASK_PHASES,
};

struct view_task {
    uint64_t seq;
    uint64_t worker_seq;
    uint64_t service_seq;    /* 0: standalone. */
    uint64_t deployment_seq; /* 0: standalone. */
    enum view_phase phase;
    uint64_t cluster_seq;        /* Only needed for a standalone task, like its group. */
    const char *group;           /* NULL: none. */
    bool leaving;                /* It has to be replaced (state.TaskStatus.leaving). */
    uint64_t healthy_ms;         /* When a RUNNING task counts as healthy. 0: now; VIEW_NEVER. */
    uint64_t protected_until_ms; /* No scaling in or deployment stops it before. */
    bool unhealthy; /* By its own checks or its load balancers (scheduler/service/unhealthy.h). */
    uint64_t started_ms; /* Of a target of load balancers, when it became RUNNING; else 0. */
};

/* The phase for a state (state.TaskState as a number) and the desired status. */
enum view_phase view_task_phase(int state, bool desired_stopped);

/* Gives. */
struct view *view_new(void);
void view_free(struct view *view);

/* Put a record, new or replacing the one with its seq. Copies. */
void view_put_worker(struct view *view, const struct view_worker *worker);

/* Update the resources that tasks use of a worker. Fine if the seq is unknown. */
struct view_use {
    uint32_t cpu;
    uint32_t memory;
    const struct view_port *ports;
    size_t port_count;
    const struct view_quantity *pieces;
    size_t piece_count;
};
void view_use_worker(struct view *view, uint64_t worker_seq, const struct view_use *use);
void view_put_service(struct view *view, const struct view_service *service);
/* Removes the task if its phase is VIEW_TASK_STOPPED. */
void view_put_task(struct view *view, const struct view_task *task);

/* Remove a record. Fine if the seq is unknown. */
void view_remove_worker(struct view *view, uint64_t worker_seq);
void view_remove_service(struct view *view, uint64_t service_seq);
void view_remove_task(struct view *view, uint64_t task_seq);

/*
 * Flights: what was planned but not yet applied.
 *
 * place() and each item of a plan have a token. Until it is released, the view holds the room for
 * new tasks, and schedule() does not plan for the service again. When the command was applied or
 * refused, first feed its changes to the view, then release the token. retry_ms: when schedule()
 * may plan for the service again, if the command was refused and would be again; 0: at once. Fine
 * if the token is unknown or 0.
 */
void view_release(struct view *view, uint64_t token, uint64_t retry_ms);

/* Release all tokens, when this manager no longer leads and will not hear of its commands. */
void view_release_all(struct view *view);

/* For metrics and tests. Tasks are those not STOPPED. */
struct view_size {
    size_t clusters;
    size_t workers;
    size_t services;
    size_t tasks;
    size_t flights;
    size_t queued; /* Services that the next schedule() will look at. */
};
void view_size(const struct view *view, struct view_size *out);

SCOPED(struct view *, view_free);
