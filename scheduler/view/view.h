/*
 * The scheduler's view of clusters: workers, services, and the tasks that are not STOPPED.
 *
 * Every manager maintains a view and feeds it the changes from applied commands, so that a new
 * leader can plan in its first turn. The tables are the source of truth: putting a record replaces
 * the one with the same seq. Records may come in any order. One that is referenced before it is
 * known, such as a task's worker, gets an empty placeholder.
 *
 * A changed record queues the services that it affects, and schedule() only checks queued services.
 * Not thread-safe.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "scheduler/service/rolling_update.h"
#include "scheduler/service/traffic_shift.h"
#include "server/base/scope.h"
#include "server/model/cluster_query/query.h"
#include "server/model/task/service_tags.h"

struct view;

/* Used as cluster_seq of workers that serve all clusters, and of the services on them. */
#define VIEW_EVERY_CLUSTER UINT64_MAX

#define VIEW_NEVER UINT64_MAX /* As a time. */

/* A fixed host port. */
struct view_port {
    uint16_t number;
    bool udp;
};

/* Why the tasks on a worker are stopped, even without replacement. */
enum view_emptying {
    VIEW_STAYS,
    VIEW_DRAINED,      /* Its drain deadline has passed. */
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
    bool only_drains; /* It is DRAINING, but does not shut down, and its zone is open. */
    enum view_emptying emptying;
    uint64_t empty_by_ms; /* If emptying: when to stop its tasks. */
    bool connected;
    uint64_t silent_ms; /* If not connected: since when. */
    uint32_t grace_ms;  /* If not connected: how long after that its tasks are given up. */
    bool impaired;      /* It can hardly start tasks, so it is a last resort. */
    bool flapping; /* It keeps dropping out, so its tasks get no traffic. Implies `impaired`. */
    uint32_t cpu;
    uint32_t memory;
    uint32_t cpu_used;
    uint32_t memory_used;
    const struct view_port *ports_used;
    size_t port_count;
    const struct view_quantity *resources; /* Its countable resources. */
    size_t resource_count;
    const struct view_quantity *resources_used; /* The countable resources that tasks use. */
    size_t resource_used_count;
    const struct query_attribute *attributes; /* Sorted by name (strcmp), without duplicates. */
    size_t attribute_count;
    const char *version; /* The agent's version. */
    bool pools_volumes;  /* Its tasks can use volumes in the file system pool. */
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
 * (server/model/cluster_query/query.h); an invalid one allows no worker. All zeroes: any worker, in
 * ECS's default order. */
struct view_rules {
    bool distinct;              /* distinctInstance: one task of the group on a worker. */
    const char *platform;       /* What the task definition requires of a worker; NULL: nothing. */
    const char *subnets;        /* Only explains failures: other rules imply it. May be NULL. */
    const char *const *members; /* memberOf. */
    size_t member_count;
    const struct view_strategy *strategies; /* In order of precedence. */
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
    VIEW_SERVICE_DRAINING, /* Deleted: its tasks are stopped, then a PLAN_NOTE marks it as gone. */
    VIEW_SERVICE_INACTIVE, /* Nothing is planned for it. */
};

/* A worker on which a deployment's tasks keep failing. It is a last resort for that deployment
 * before until_ms. */
struct view_avoided {
    uint64_t worker_seq;
    uint64_t until_ms;
};

/* The shared volumes that a task definition mounts, without duplicates; the written ones first. */
struct view_volumes {
    uint64_t cluster_seq;
    const char *const *names;
    size_t count;
    size_t written_count;
};

struct view_deployment {
    uint64_t seq;
    const char *id; /* "ecs-svc/N" */
    bool primary;
    enum deploy_rollout rollout;
    bool breaker_active; /* The circuit breaker counts its failures until a task is healthy. */
    uint64_t bake_ms;    /* Its rollout completes this long after it has replaced all tasks. */
    uint32_t cpu;        /* This and the following resources are per task. */
    uint32_t memory;
    const struct view_port *ports;
    size_t port_count;
    const struct view_quantity *resources;
    size_t resource_count;
    struct view_rules rules;
    struct view_volumes volumes;
    enum service_volumes policy; /* VOLUMES_HOLD, VOLUMES_PREFER, or either other value for none. */
    /* Back-off after failed starts: the earliest time to start a task. 0: immediately. */
    uint64_t start_after_ms; /* May be VIEW_NEVER. */
    uint64_t back_off_ms;    /* The length of the delay that ends then. */
    const struct view_avoided *avoided;
    size_t avoided_count;
    uint32_t desired_count; /* Only with view_service.independent. */
    bool ends;              /* Only with view_service.independent: report when no task is left. */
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

/* What is stored about a member's newest task (member.Slot). */
struct view_slot {
    uint64_t deployment_seq;
    uint32_t restarts;
};

/* The values are those of state.WaitReason. */
enum view_wait_reason {
    VIEW_WAIT_LOST,
    VIEW_WAIT_DRAINING,
    VIEW_WAIT_REMOVED,
    VIEW_WAIT_UNFIT,
    VIEW_WAIT_MISSING,
    VIEW_WAIT_LOCKED,
    VIEW_WAIT_AMBIGUOUS,
    VIEW_WAIT_APART,
};

/* As state.Wait. */
struct view_wait {
    enum view_wait_reason reason;
    uint64_t worker_seq;
    uint32_t member; /* As in struct view_task. */
    const char *volume;
};

struct view_service {
    uint64_t seq;
    uint64_t cluster_seq;
    const char *name;
    enum view_service_status status;
    bool daemon;            /* DAEMON: one task on each matching worker. */
    uint32_t desired_count; /* For a daemon: the last recorded count. */
    uint32_t minimum_healthy_percent;
    uint32_t maximum_percent; /* Below 100 counts as 100, or the service could never be complete. */
    bool steady;              /* state.Service.steady */
    bool is_sole_writer;      /* If its tasks write a shared volume, only one may run. */
    bool has_returned;        /* state.Service.has_returned */
    /* Grace period in which no task is replaced as unhealthy for its load balancers. */
    uint64_t grace_ms;
    const struct view_share *shares; /* Empty: any worker but Fargate's. */
    size_t share_count;
    bool
        independent; /* Deployments have their own desired counts, and do not replace each other. */
    const struct view_shift *shift; /* A traffic shift, with `independent` set; or NULL. */
    bool balances; /* Availability zone rebalancing (scheduler/service/zone_balance.h). */
    struct service_tags tags;
    const struct view_deployment *deployments; /* All of its deployments; at most one is primary. */
    size_t deployment_count;
    const struct view_slot *slots; /* By member number. */
    size_t slot_count;
    const struct view_wait *waits; /* The stored ones. */
    size_t wait_count;
};

#define VIEW_NEVER UINT64_MAX

/* What planning distinguishes of a task's phase (server/model/task/task_phase.h). */
enum view_phase {
    VIEW_TASK_PENDING, /* Desired RUNNING, but not RUNNING yet. */
    VIEW_TASK_RUNNING, /* Desired RUNNING, and RUNNING. */
    /* Ordered to stop, or stopping by itself; still uses its worker's resources. */
    VIEW_TASK_STOPPING,
    VIEW_TASK_STOPPED,
    VIEW_TASK_PHASES,
};

struct view_task {
    uint64_t seq;
    uint64_t worker_seq;
    uint64_t service_seq;    /* 0: standalone. */
    uint64_t deployment_seq; /* 0: standalone. */
    enum view_phase phase;
    uint64_t cluster_seq; /* This and `group` are only needed for a standalone task. */
    const char *group;    /* NULL: none. */
    bool leaving;         /* It has to be replaced (state.TaskStatus.leaving). */
    bool absent;          /* Only with VIEW_TASK_STOPPING (scheduler/service/absent.h). */
    uint64_t healthy_ms;  /* When a RUNNING task counts as healthy. 0: now. May be VIEW_NEVER. */
    uint64_t protected_until_ms; /* Scale-in and deployments do not stop it before this time. */
    /* According to its own checks or its load balancers (scheduler/service/unhealthy.h). */
    bool unhealthy;
    uint64_t started_ms; /* For a load balancer target, when it became RUNNING; otherwise 0. */
    uint32_t member;     /* Its member number plus one; 0: it is not a member. */
};

/* Why no task may use a volume now. */
enum view_lock { VIEW_UNLOCKED, VIEW_MOVING, VIEW_RESTORING };

struct view_volume {
    uint64_t seq;
    uint64_t cluster_seq;
    const char *name;
    enum view_lock lock;
    bool is_pooled; /* It is in the file system pool, and so on no particular worker. */
    bool resumes;   /* As in volume.Volume. */
};

enum view_copy_state {
    VIEW_COPY_USABLE,
    VIEW_COPY_MISSING,
    VIEW_COPY_RETIRED, /* Superseded, being removed or being written by a job. */
};

/* A volume's directory on one worker (volume.Copy). */
struct view_copy {
    enum view_copy_state state;
    bool started_empty;
    uint64_t used_ms;
    const char *service; /* The last one to use it, or "". */
};

/* Create an empty view. The caller frees it with view_free(). */
struct view *view_new(void);
void view_free(struct view *view);

/* Add a record, or replace the one with the same seq. The record is copied. */
void view_put_worker(struct view *view, const struct view_worker *worker);

/* Update the resources that tasks use on a worker. Does nothing if the seq is unknown. */
struct view_use {
    uint32_t cpu;
    uint32_t memory;
    const struct view_port *ports;
    size_t port_count;
    const struct view_quantity *resources;
    size_t resource_count;
};
void view_use_worker(struct view *view, uint64_t worker_seq, const struct view_use *use);
void view_put_service(struct view *view, const struct view_service *service);
/* Removes the task if its phase is VIEW_TASK_STOPPED. */
void view_put_task(struct view *view, const struct view_task *task);
void view_put_volume(struct view *view, const struct view_volume *volume);
/* A NULL `copy` removes it. Does nothing if the volume is unknown, so put that first. */
void view_put_copy(struct view *view, uint64_t volume_seq, uint64_t worker_seq,
                   const struct view_copy *copy);

/* Remove a record. Does nothing if the seq is unknown. */
void view_remove_worker(struct view *view, uint64_t worker_seq);
void view_remove_service(struct view *view, uint64_t service_seq);
void view_remove_task(struct view *view, uint64_t task_seq);
void view_remove_volume(struct view *view, uint64_t volume_seq);

/*
 * Release a flight: a change that was planned but not yet applied.
 *
 * place() and each plan item have a token. Until it is released, the view reserves the capacity for
 * new tasks, and schedule() does not plan for the service again. When the command has been applied
 * or refused, first feed its changes to the view, then release the token. If the command was
 * refused and would be again, retry_ms is when schedule() may plan for the service again; 0 means
 * immediately. Does nothing if the token is unknown or 0.
 */
void view_release(struct view *view, uint64_t token, uint64_t retry_ms);

/* Release all tokens. Call when this manager loses leadership and will not get the results of its
 * commands. */
void view_release_all(struct view *view);

/* For metrics and tests. Tasks are those not STOPPED. */
struct view_size {
    size_t clusters;
    size_t workers;
    size_t services;
    size_t tasks;
    size_t flights;
    size_t queued; /* Services that the next schedule() will check. */
};
void view_size(const struct view *view, struct view_size *out);

SCOPED(struct view *, view_free);
