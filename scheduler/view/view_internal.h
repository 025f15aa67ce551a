/*
 * The data structures of a view, for the scheduler's own files.
 *
 *     cluster ── workers                 worker <── presence ──> deployment <── service
 *        └────── deployments that wait     └────── task ──────┘
 *
 * A presence counts the tasks of a deployment or task group on a worker
 * (scheduler/view/group_counts.h). Workers, services and deployments that are not `known` are
 * placeholders for records that have not come yet, or were removed before their tasks. They are
 * freed with the last task or flight that refers to them.
 */
#pragma once

#include "proto/base/list.h"
#include "scheduler/view/demand.h"
#include "scheduler/view/group_counts.h"
#include "scheduler/view/placement_rules.h"
#include "scheduler/view/pool.h"
#include "scheduler/view/seqmap.h"
#include "scheduler/view/textmap.h"
#include "scheduler/view/view.h"
#include "scheduler/view/work_queue.h"
#include "scheduler/view/worker_index.h"

struct worker_class;

struct cluster {
    uint64_t seq;
    struct worker **workers; /* The known ones, unsorted. */
    size_t worker_count;
    size_t worker_cap;
    struct worker_index **worker_indexes; /* The workers by zone; NULL: never any. */
    size_t worker_index_count;
    size_t service_count;
    struct list waiting; /* Deployments that wait for room. */
    struct list daemons; /* DAEMON services, by seq. */
    uint32_t *able; /* Workers that take tasks, by zone index (scheduler/service/zone_balance.h). */
    size_t able_count;
    bool able_differs; /* For some service, fewer zones are possible than in `able`. */
    uint32_t fit;      /* Count of workers that take tasks and are not impaired. */
};

/* Begins with the members that the search for room reads and changes, in two cache lines. */
struct worker {
    uint64_t seq;
    bool known;
    bool active;
    bool leaving;
    bool connected;
    bool impaired;
    uint32_t pool; /* Index into view.pools. */
    uint32_t cpu;
    uint32_t memory;
    uint32_t cpu_used;
    uint32_t memory_used;
    uint32_t tasks;     /* PENDING and RUNNING. */
    uint32_t running;   /* RUNNING. */
    uint32_t in_flight; /* Planned, but not yet applied. */
    uint64_t cpu_held;  /* Held by flights and for daemons. */
    uint64_t memory_held;
    struct worker_class *class;        /* Until known: the class of zone "" without attributes. */
    struct cluster *cluster;           /* NULL until known. */
    struct list touched;               /* In its index's list of workers that may have to move. */
    uint64_t rank_keys[WORKER_ORDERS]; /* The keys by which it was sorted last, */
    uint64_t load_counted;             /* and the load that was counted then. */

    size_t slot; /* Index in cluster->workers. */
    struct port_set ports_used;
    struct port_set ports_held;
    struct piece_set pieces; /* All that it has. */
    struct piece_set pieces_used;
    struct piece_set pieces_held;
    struct list residents; /* In any phase. */
    enum view_emptying emptying;
    uint64_t empty_by_ms;
    struct list emptying_link; /* In view->emptying, if it is emptying. */
    struct need reserved;      /* The part of what is held that is for missing daemons. */
    uint32_t daemons;          /* Count of DAEMON services that match it. */
    uint64_t silent_ms;        /* Since when it is not connected, */
    uint64_t silent_look_ms;   /* and when to check its tasks; 0: not set yet. */
    struct list silent_link;   /* In view->silent, if it is not connected. */
    struct cluster *fit_in;    /* The cluster that counts it in `fit`; or NULL. */
    struct cluster *able_in;   /* The cluster that counts it in `able`, or NULL, */
    uint32_t able_zone;        /* and in which zone. */
    char id[33];
    char *name, *version;
    uint64_t registered_ms;
};

/* A large cluster's workers do not fit into the processor's cache: loops over them prefetch the one
 * that comes this many later. */
#define WORKER_AHEAD 8u

/* Prefetch the members that are used when a task is placed on the worker. */
static inline void worker_fetch(const struct worker *worker)
{
    const size_t cache_line = 64;

    for (size_t at = 0; at < offsetof(struct worker, residents); at += cache_line)
        __builtin_prefetch((const char *)worker + at, 1);
}

/* A deployment's lack of room. */
struct shortage {
    bool here;
    bool said;
    bool room; /* A worker has changed, so that a task may fit. */
    uint64_t since_ms;
    uint64_t said_ms;
    uint64_t retry_ms;
};

struct deployment {
    uint64_t seq;
    struct list link; /* service->deployments */
    struct service *service;
    bool known;
    bool listed; /* Only used within view_put_service(). */
    enum deploy_rollout rollout;
    uint64_t bake_ms;
    uint64_t baked_ms; /* When its bake time ends; 0: that has not begun. */
    bool breaker_active;
    bool became_healthy; /* A task did; not proposed yet. Resets the circuit breaker. */
    char *id;
    struct need need;
    struct rules rules;
    uint64_t start_after_ms;
    struct view_avoided *avoided;
    size_t avoided_count;
    uint32_t desired_count;
    bool ends;
    struct list waiting; /* In cluster->waiting while shortage.here. */
    struct shortage shortage;
    struct list tasks;
    uint32_t count[VIEW_TASK_PHASES];         /* Tasks by phase, without those that leave. */
    uint32_t leaving_count[VIEW_TASK_PHASES]; /* Those: replaced as if of an older revision. */
    uint32_t unproven; /* RUNNING tasks in `count` that are not healthy yet. */
    uint32_t leaving_unproven;
    struct list awaiting_health; /* Tasks with a future healthy_ms, roughly sorted by it. */
    uint32_t moving;    /* PENDING and RUNNING tasks that leave although their worker does not. */
    uint32_t unhealthy; /* RUNNING tasks that are so. */
    struct group_counts group_counts;
};

/* Zone rebalancing of a service whose zones' counts differ by more than one. */
struct uneven {
    uint64_t look_ms;       /* When to act; 0: not set yet. */
    uint64_t before;        /* The unevenness before the last move; 0: there was none, */
    uint32_t desired_count; /* and the desired count then. */
    bool said;
};

/* Rebalancing among workers (scheduler/service/worker_balance.h). */
struct rebalancing {
    uint64_t look_ms;       /* When to act; 0: not set yet. */
    uint64_t from_seq;      /* The worker that tasks last moved away from; 0: none, */
    uint32_t had;           /* how many tasks it had before, */
    uint32_t desired_count; /* and the desired count then. */
    bool said;
};

struct service {
    uint64_t seq;
    struct cluster *cluster; /* NULL until known. */
    bool known;
    enum view_service_status status;
    char *name;
    char *group; /* "service:NAME", the task group of its tasks. */
    uint32_t desired_count;
    uint32_t minimum_healthy_percent;
    uint32_t maximum_percent;
    bool steady;
    uint64_t grace_ms;
    bool apart;
    struct view_shift *shift;   /* NULL: none. Owns its hooks. */
    struct list deployments;    /* By seq. */
    struct deployment *primary; /* NULL until known. */
    struct shares shares;
    uint32_t flights;       /* Items in flight; while there are any, nothing is planned. */
    uint64_t hold_until_ms; /* Plan nothing before then. */
    struct service_work work;
    bool stuck_said;       /* An event said that percentages block the rollout. */
    struct list daemon;    /* In cluster->daemons, if it is a DAEMON. */
    uint64_t reserved_for; /* Deployment for which room was held on workers; 0: none. */
    bool balances;
    struct service_tags tags;
    struct uneven uneven;
    struct rebalancing rebalancing;
};

struct task {
    uint64_t seq;
    enum view_phase phase;
    struct worker *worker;
    struct deployment *deployment; /* NULL: standalone. */
    struct task_group *task_group; /* Of a standalone task, or NULL. */
    struct presence *presence;     /* Of its deployment or task group. */
    bool leaving;                  /* Set for this task; see also task_leaves(). */
    bool healthy;
    bool unhealthy; /* As in struct view_task. */
    uint64_t started_ms;
    uint64_t healthy_ms;
    struct list awaiting_health; /* In deployment->awaiting_health, until healthy_ms. */
    uint64_t protected_until_ms;
    struct list link;      /* deployment->tasks */
    struct list on_worker; /* worker->residents */
};

static inline bool task_leaves(const struct task *task)
{
    return task->leaving || task->worker->leaving;
}

/* Free resources of a worker; negative if it came back with less than its tasks use. */
static inline int64_t worker_cpu_left(const struct worker *worker)
{
    return (int64_t)worker->cpu - (int64_t)worker->cpu_used - (int64_t)worker->cpu_held;
}

static inline int64_t worker_memory_left(const struct worker *worker)
{
    return (int64_t)worker->memory - (int64_t)worker->memory_used - (int64_t)worker->memory_held;
}

/* Tasks that are to run, including those in flight. */
static inline uint64_t worker_load(const struct worker *worker)
{
    return (uint64_t)worker->tasks + worker->in_flight;
}

/* The name of the task's group, or NULL. */
static inline const char *task_group(const struct task *task)
{
    if (task->deployment)
        return task->deployment->service->group;
    return task->task_group ? task->task_group->name : NULL;
}

struct view {
    struct seqmap clusters;
    struct seqmap workers;
    struct seqmap services;
    struct seqmap tasks;
    struct seqmap flights;
    uint64_t last_token;
    char **zones; /* Names. */
    size_t zone_count;
    char **pools; /* Names; the first ones are POOL_COMMON ("") and Fargate's. */
    size_t pool_count;
    char **piece_names;
    size_t piece_name_count;
    struct worker_class **worker_classes; /* By index; NULL: free. */
    size_t worker_class_count;
    struct textmap worker_class_map;
    struct textmap task_groups;
    struct textmap expressions;
    struct expression *recent[EXPRESSIONS_RECENT];
    struct work_queue work_queue;
    size_t impaired;         /* Workers. */
    struct list emptying;    /* Workers that must be empty by a time (evict.h). */
    struct list silent;      /* Workers that are not connected (silent_workers.h). */
    uint64_t emptying_token; /* Flight of the last stop of their standalone tasks. */
};

/* The index of a name; a new name gets one. */
uint32_t view_zone_at(struct view *view, const char *name);
uint32_t view_piece_at(struct view *view, const char *name);
uint32_t view_pool_at(struct view *view, const char *name);

/* Find the record, or make a placeholder. */
struct worker *view_worker_at(struct view *view, uint64_t seq);
struct service *view_service_at(struct view *view, uint64_t seq);
struct deployment *view_deployment_at(struct service *service, uint64_t seq);
struct cluster *view_cluster_at(struct view *view, uint64_t seq);

/* NULL if there is none. */
struct deployment *view_deployment(struct service *service, uint64_t seq);

/* Free a placeholder that nothing refers to any more; a cluster once it has no worker and no
 * service. */
void view_worker_drop(struct view *view, struct worker *worker);
void view_service_drop(struct view *view, struct service *service);
void view_deployment_drop(struct view *view, struct deployment *deployment);
void view_cluster_drop(struct view *view, struct cluster *cluster);

/* Make tasks healthy whose time has come. Returns when the next one is due; VIEW_NEVER: none. */
uint64_t view_ripen(struct deployment *deployment, uint64_t now_ms);

/* Call when a worker may have more room: queues waiting services that could use it. */
void view_worker_changed(struct view *view, struct worker *worker);

/* Set whether the worker's tasks leave. */
void view_worker_leaving(struct view *view, struct worker *worker, bool leaving);

/* Add a deployment to those that wait for room, or remove it. */
void view_deployment_wait(struct deployment *deployment);
void view_deployment_unwait(struct deployment *deployment);
void view_service_unwait(struct service *service); /* All of its deployments. */

/* Free everything; for view_free(). */
void view_services_free(struct view *view);
void view_tasks_free(struct view *view);
