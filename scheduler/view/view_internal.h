/*
 * The data structures of a view, for the scheduler's own files.
 *
 *     cluster ── workers                 worker <── presence ──> deployment <── service
 *        └────── deployments that wait     └────── task ──────┘
 *
 * A presence counts the tasks of a deployment or task group on a worker
 * (scheduler/view/group_counts.h). Workers, services and deployments that are not `known`
 * are placeholders for records that have not arrived yet, or were removed before their tasks. They
 * are freed with the last task or flight that refers to them.
 */
#pragma once

#include "scheduler/service/waits.h"
#include "scheduler/view/demand.h"
#include "scheduler/view/dense_map.h"
#include "scheduler/view/group_counts.h"
#include "scheduler/view/placement_rules.h"
#include "scheduler/view/pool.h"
#include "scheduler/view/seqmap.h"
#include "scheduler/view/textmap.h"
#include "scheduler/view/view.h"
#include "scheduler/view/view_volume.h"
#include "scheduler/view/work_queue.h"
#include "scheduler/view/worker_index.h"
#include "server/base/list.h"

struct worker_class;

struct cluster {
    uint64_t seq;
    struct worker **workers; /* Only known workers, unsorted. */
    size_t worker_count;
    size_t worker_cap;
    struct worker_index **worker_indexes; /* Indexed by zone; NULL: the zone never had a worker. */
    size_t worker_index_count;
    size_t service_count;
    struct list waiting; /* Deployments that wait for capacity. */
    struct list daemons; /* DAEMON services, sorted by seq. */
    /* Number of workers that accept tasks, by zone index (scheduler/service/zone_balance.h).
     */
    uint32_t *available;
    size_t available_count;
    bool availability_differs; /* Some service can use fewer zones than `available` suggests. */
    uint32_t healthy_workers;  /* Number of workers that accept tasks and are not impaired. */
};

/* The fields that placement reads and changes come first, in two cache lines. */
struct worker {
    uint64_t seq;
    bool known;
    bool active;
    bool leaving;
    bool connected;
    bool impaired, flapping;
    uint32_t pool; /* Index into view.pools. */
    uint32_t cpu;
    uint32_t memory;
    uint32_t cpu_used;
    uint32_t memory_used;
    uint32_t tasks;     /* PENDING and RUNNING tasks. */
    uint32_t running;   /* RUNNING tasks. */
    uint32_t in_flight; /* Tasks that are planned, but not yet applied. */
    uint64_t cpu_held;  /* Held by flights and for daemons. */
    uint64_t memory_held;
    struct worker_class *class; /* Until known: the class of zone "" without attributes. */
    struct cluster *cluster;    /* NULL until known. */
    struct list touched;        /* In its index's list of workers that may need re-sorting. */
    uint64_t rank_keys[WORKER_ORDERS]; /* The keys by which it was last sorted. */
    uint64_t load_counted;             /* The load that its index last counted. */

    size_t slot; /* Index in cluster->workers. */
    struct port_set ports_used;
    struct port_set ports_held;
    struct resource_set resources; /* Its total countable resources. */
    struct resource_set resources_used;
    struct resource_set resources_held;
    struct list residents; /* Its tasks in any phase. */
    bool only_drains;
    enum view_emptying emptying;
    uint64_t empty_by_ms;
    struct list emptying_link;    /* In view->emptying, if it is emptying. */
    struct need reserved;         /* The part of the held resources that is for missing daemons. */
    uint32_t daemons;             /* Count of DAEMON services that match it. */
    uint64_t silent_ms;           /* When it was disconnected. */
    uint32_t grace_ms;            /* As in struct view_worker. */
    uint64_t silent_check_ms;     /* When to check its tasks next; 0: not set yet. */
    struct list silent_link;      /* In view->silent, if it is disconnected and may have tasks. */
    struct cluster *healthy_in;   /* The cluster that counts it in `healthy_workers`, or NULL. */
    struct cluster *available_in; /* The cluster that counts it in `available`, or NULL. */
    uint32_t available_zone;      /* The zone in which it is counted there. */
    char id[33];
    bool pools_volumes;
    char *name, *version;
    uint64_t registered_ms;
};

/* A large cluster's workers do not fit in the CPU cache, so loops over them prefetch this many
 * workers ahead. */
#define WORKER_PREFETCH_DISTANCE 8u

/* Prefetch the fields that are used when a task is placed on the worker. */
static inline void worker_prefetch(const struct worker *worker)
{
    const size_t cache_line = 64;

    for (size_t at = 0; at < offsetof(struct worker, residents); at += cache_line)
        __builtin_prefetch((const char *)worker + at, 1);
}

/* The state of a deployment that is short of capacity. */
struct shortage {
    bool active;
    bool reported;
    bool may_fit; /* A worker has changed, so that a task may fit. */
    uint64_t since_ms;
    uint64_t reported_ms;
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
    uint64_t bake_end_ms; /* When its bake time ends; 0: not started. */
    bool breaker_active;
    /* A task became healthy and that is not proposed yet. Resets the circuit breaker. */
    bool became_healthy;
    char *id;
    struct need need;
    struct rules rules;
    struct volume_set volumes;                 /* As its definition names them. */
    size_t written_count;                      /* The first so many are written. */
    enum service_volumes policy, given_policy; /* See volumes_set_policy(). */
    uint64_t start_after_ms;
    uint64_t back_off_ms;
    struct view_avoided *avoided;
    size_t avoided_count;
    uint32_t desired_count;
    bool ends;
    struct list waiting; /* In cluster->waiting while shortage.active. */
    struct shortage shortage;
    struct list tasks;
    uint32_t count[VIEW_TASK_PHASES]; /* Tasks by phase, excluding leaving ones. */
    /* Leaving tasks by phase. They are replaced like tasks of an older revision. */
    uint32_t leaving_count[VIEW_TASK_PHASES];
    uint32_t unproven; /* RUNNING tasks in `count` that are not healthy yet. */
    uint32_t leaving_unproven;
    struct list awaiting_health; /* Tasks with a future healthy_ms, roughly sorted by it. */
    uint32_t moving;    /* PENDING and RUNNING tasks that leave although their worker does not. */
    uint32_t unhealthy; /* RUNNING tasks that are unhealthy. */
    uint32_t absent;    /* Absent tasks, which are in no other count. */
    struct group_counts group_counts;
};

/* Zone rebalancing state of a service whose zones' counts differ by more than one. */
struct uneven {
    uint64_t check_ms;      /* When to act; 0: not set yet. */
    uint64_t before;        /* The unevenness before the last move; 0: there was no move. */
    uint32_t desired_count; /* The desired count at the last move. */
    bool reported;
};

/* Rebalancing among workers (scheduler/service/worker_balance.h). */
struct rebalancing {
    uint64_t check_ms;      /* When to act; 0: not set yet. */
    uint64_t from_seq;      /* The worker that tasks last moved away from; 0: none. */
    uint32_t tasks_before;  /* That worker's task count before the move. */
    uint32_t desired_count; /* The desired count at the last move. */
    bool reported;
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
    bool is_sole_writer;
    bool has_returned;
    uint64_t grace_ms;
    bool independent;
    struct view_shift *shift;   /* NULL: none. Owns its hooks. */
    struct list deployments;    /* Sorted by seq. */
    struct deployment *primary; /* NULL until known. */
    struct shares shares;
    uint32_t flights;       /* Items in flight; while there are any, nothing is planned. */
    uint64_t hold_until_ms; /* Plan nothing before then. */
    struct service_work work;
    bool stuck_reported;   /* An event has reported that the percentages block the rollout. */
    struct list daemon;    /* In cluster->daemons, if it is a DAEMON. */
    uint64_t reserved_for; /* The deployment for which capacity was reserved on workers; 0: none. */
    bool balances;
    struct service_tags tags;
    struct uneven uneven;
    struct rebalancing rebalancing;
    struct view_slot *slots;
    size_t slot_count;
    struct waits waits;  /* The stored ones. */
    struct list blocked; /* In view->blocked while it has waits. */
};

/* Every manager has one for each task, so its size matters. */
struct task {
    uint64_t seq;
    struct worker *worker;
    struct deployment *deployment; /* NULL: standalone. */
    struct task_group *task_group; /* For a standalone task, or NULL. */
    enum view_phase phase : 8;
    bool leaving : 1; /* Set for this task; see also task_leaves(). */
    bool healthy : 1;
    bool unhealthy : 1; /* As in struct view_task. */
    bool absent : 1;
    uint32_t member;
    uint64_t started_ms;
    uint64_t healthy_ms;
    struct list awaiting_health; /* In deployment->awaiting_health, until healthy_ms. */
    uint64_t protected_until_ms;
    struct list link;      /* deployment->tasks */
    struct list on_worker; /* worker->residents */
};

/* Return the presence of a service task's deployment on its worker. */
static inline struct presence *task_presence(const struct task *task)
{
    return group_counts_on(&task->deployment->group_counts, task->worker);
}

/* Order a deployment's tasks for moving: those on the fullest worker first, then the newest. */
static inline bool task_moves_before(const struct task *a, const struct task *b)
{
    uint32_t beside_a = task_presence(a)->tasks, beside_b = task_presence(b)->tasks;

    return beside_a != beside_b ? beside_a > beside_b : a->seq > b->seq;
}

/* A task that its volume holds does not leave with its worker. */
static inline bool task_leaves(const struct task *task)
{
    return task->leaving || (task->worker->leaving &&
                             !(task->deployment && task->deployment->policy == VOLUMES_HOLD));
}

/* Return a worker's free resources, which are negative if it came back with less than its tasks
 * use. */
static inline int64_t worker_cpu_left(const struct worker *worker)
{
    return (int64_t)worker->cpu - (int64_t)worker->cpu_used - (int64_t)worker->cpu_held;
}

static inline int64_t worker_memory_left(const struct worker *worker)
{
    return (int64_t)worker->memory - (int64_t)worker->memory_used - (int64_t)worker->memory_held;
}

/* Return the number of tasks that should run, including those in flight. */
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
    struct dense_map tasks;
    struct seqmap flights;
    struct seqmap volumes;
    struct textmap volume_names;
    struct list blocked; /* Services with waits. Any change of a worker queues them. */
    uint64_t last_token;
    char **zones; /* Names. */
    size_t zone_count;
    char **pools; /* Names; the first ones are POOL_COMMON ("") and Fargate's. */
    size_t pool_count;
    char **resource_names;
    size_t resource_name_count;
    struct worker_class **worker_classes; /* Indexed by class index; NULL: free. */
    size_t worker_class_count;
    struct textmap worker_class_map;
    struct textmap task_groups;
    struct textmap expressions;
    struct expression *recent[EXPRESSIONS_RECENT];
    struct work_queue work_queue;
    size_t impaired;                 /* Number of impaired workers. */
    struct list emptying;            /* Workers that must be empty by a deadline (evict.h). */
    struct list silent;              /* Workers that are not connected (silent_workers.h). */
    uint64_t emptying_token;         /* Flight of the last eviction of standalone tasks. */
    uint64_t losing_token;           /* Flight of the last PLAN_LOSE. */
    uint64_t emptying_hold_until_ms; /* Plan no other before then. */
};

/* Return the index of a name, adding it if it is new. */
uint32_t view_zone_at(struct view *view, const char *name);
uint32_t view_resource_at(struct view *view, const char *name);
uint32_t view_pool_at(struct view *view, const char *name);

/* Find the record, or create a placeholder. */
struct worker *view_worker_at(struct view *view, uint64_t seq);
struct service *view_service_at(struct view *view, uint64_t seq);
struct deployment *view_deployment_at(struct service *service, uint64_t seq);
struct cluster *view_cluster_at(struct view *view, uint64_t seq);

/* NULL if there is none. */
struct deployment *view_deployment(struct service *service, uint64_t seq);

/* Free a placeholder that nothing refers to any more, or a cluster that has no workers and no
 * services. */
void view_worker_drop(struct view *view, struct worker *worker);
void view_service_drop(struct view *view, struct service *service);
void view_deployment_drop(struct view *view, struct deployment *deployment);
void view_cluster_drop(struct view *view, struct cluster *cluster);

/* Mark tasks as healthy once their healthy_ms has passed. Returns when the next one is due, or
 * VIEW_NEVER. */
uint64_t view_update_health(struct deployment *deployment, uint64_t now_ms);

/* Call when a worker may have more capacity. Queues waiting services that could use it. */
void view_worker_changed(struct view *view, struct worker *worker);

/* Set whether the worker's tasks are leaving. */
void view_worker_leaving(struct view *view, struct worker *worker, bool leaving);

/* Set whether the worker is flapping, which decides whether its tasks serve. */
void view_worker_flapping(struct view *view, struct worker *worker, bool flapping);

/* Set a deployment's policy, which decides whether its tasks leave with their workers. */
void view_deployment_policy(struct deployment *deployment, enum service_volumes policy);

/* Add a deployment to the list of those that wait for capacity, or remove it. */
void view_deployment_wait(struct deployment *deployment);
void view_deployment_unwait(struct deployment *deployment);
void view_service_unwait(struct service *service); /* Removes all of its deployments. */

/* Free everything; for view_free(). */
void view_services_free(struct view *view);
void view_tasks_free(struct view *view);
