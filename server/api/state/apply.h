/*
 * The state machine: (write transaction, log index, command) -> result and list of changes.
 *
 * It is deterministic: it reads only the command and the tables, so the same log produces the same
 * tables on every manager. It is total: any bytes in any state produce a result and never fail a
 * must(). A command that is invalid or obsolete is refused with a Problem and changes nothing.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/model/task/task_phase.h"
#include "storage/env/env.h"

/* What a command changed, so that views and dispatch can be updated. Each change is reported at
 * most once per command, sorted by kind and then by seq. */
enum change_kind {
    CHANGE_CLUSTER, /* seq of a cluster */
    /* seq of a service that changed, or whose deployments changed in more than their counts */
    CHANGE_SERVICE,
    CHANGE_TASK,        /* seq of a task that is new, or whose state or desired state changed */
    CHANGE_TASK_GONE,   /* seq of a task whose records were deleted */
    CHANGE_WORKER,      /* seq of a worker whose record or connection state changed */
    CHANGE_USAGE,       /* seq of a worker whose resource usage or set of tasks changed */
    CHANGE_WORKER_LOST, /* seq of a worker that was declared lost, until it registers again */
    CHANGE_LEVEL,       /* The cluster's level, instead of a seq. */
    /* A log index: this manager applied that entry, but the other managers skipped it. */
    CHANGE_DIFFERS,
    CHANGE_QUEUE,         /* id of a queue that has more messages to receive, or was deleted */
    CHANGE_QUEUE_FILLING, /* seq of a queue that is now nearly full; 0 means all queues together */
    CHANGE_QUEUE_UNDELIVERED, /* Always 0: a topic's message could not be delivered to a queue */
    CHANGE_VOLUME,            /* seq of a volume whose record was written or deleted */
    CHANGE_VOLUME_COPY, /* seq of a volume whose copy on `worker_seq` was written or deleted */
};

/* For CHANGE_TASK: the task's state after the command, so that consumers need not read it again. */
struct changed_task {
    uint64_t worker_seq;
    uint64_t service_seq;    /* 0 for a standalone task. */
    uint64_t deployment_seq; /* 0 for a standalone task. */
    uint64_t version;
    int state;                 /* state.TaskState */
    State__HealthState health; /* Health according to its containers' checks. */
    /* Health according to its load balancers (server/model/task/target_health.h). */
    State__HealthState targets;
    uint64_t started_ms, restarted_ms;
    uint64_t protected_until_ms;
    uint32_t member; /* Its member number plus one; 0: it is not a member. */
    enum task_phase phase;
    bool leaving;
    bool is_order; /* Its worker must be sent an order. */
};

struct change {
    enum change_kind kind;
    uint64_t seq;
    uint64_t worker_seq; /* For CHANGE_VOLUME_COPY; otherwise 0. */
    struct changed_task task;
    struct changed_usage {
        bool is_complete; /* The worker uses no ports and no countable resources. */
        uint32_t cpu, memory;
    } usage;
};

struct changes {
    struct change *items;
    size_t count;
    size_t cap;
};

void changes_fini(struct changes *changes);

/* Return the maximum packed size of this command. Pass NULL for a command that cannot be
 * unpacked. */
size_t command_max_bytes(const Command__Command *command);

/* Apply one command at `index` and append to `changes`. The caller frees *out (optional) with
 * command__command_result__free_unpacked(). Fails only on a storage error (-ENOSPC, -EUCLEAN, ...),
 * or with -ENOPKG if a newer version created the command, since skipping it would make this
 * manager's tables diverge. On failure, the caller must abort the transaction. */
int apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
          Command__CommandResult **out);

/* Skip the entry at `index`, which crashed a majority of managers (command.PassOver). This changes
 * only the list of such entries in the settings. The command is not unpacked. */
int apply_passed(struct txn *txn, uint64_t index, uint64_t term, struct bytes command);

/* Return whether applying a worker's report would change its task. Truncates the report's strings
 * to the length that would be stored. */
bool report_changes_task(const State__TaskStatus *status, Command__TaskReport *report);
