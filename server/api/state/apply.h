/*
 * The state machine: (write transaction, log index, command) -> result, and what changed.
 *
 * Deterministic: reads the command and the tables, nothing else; the same log gives the same
 * tables on every manager. Total: any bytes in any state end in a result, never in a must(); a
 * command that makes no sense, or no longer does, is refused with a Problem and changes nothing.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "storage/env/env.h"

/* What a command touched, so that views and dispatch can follow: each at most once a command,
 * in the order of these kinds and then of seq. */
enum change_kind {
    CHANGE_CLUSTER,     /* seq of a cluster */
    CHANGE_SERVICE,     /* seq of a service that changed, or its deployments in more than counts */
    CHANGE_TASK,        /* seq of a task: new, another state, or another desire */
    CHANGE_TASK_GONE,   /* seq of a task that was forgotten */
    CHANGE_WORKER,      /* seq of a worker: its record changed, or whether it is connected */
    CHANGE_USAGE,       /* seq of a worker: its resources in use, or the tasks that it runs */
    CHANGE_WORKER_LOST, /* seq of a worker that was given up, until it registers again */
    CHANGE_LEVEL,       /* The cluster's level, instead of a seq. */
    CHANGE_DIFFERS, /* An index: these tables have that entry applied, the other managers' have it
                       passed over. */
    CHANGE_QUEUE,   /* id of a queue: more can be received from it, or it is gone */
    CHANGE_QUEUE_FILLING,     /* seq of a queue that is nearly full now; 0: all together are */
    CHANGE_QUEUE_UNDELIVERED, /* 0: a queue did not get a topic's message */
};

/* With CHANGE_TASK: the task after the command, so that nobody has to read it again. */
struct changed_task {
    uint64_t worker_seq;
    uint64_t service_seq;    /* 0: standalone. */
    uint64_t deployment_seq; /* 0: standalone. */
    uint64_t version;
    int state;                  /* state.TaskState */
    State__HealthState health;  /* By its containers' checks, */
    State__HealthState targets; /* and by its load balancers (proto/task/target_health.h). */
    uint64_t started_ms;
    uint64_t protected_until_ms;
    bool desired_stopped;
    bool leaving;
    bool is_order; /* Its worker must be told. */
};

struct change {
    enum change_kind kind;
    uint64_t seq;
    struct changed_task task;
};

struct changes {
    struct change *items;
    size_t count;
    size_t cap;
};

void changes_fini(struct changes *changes);

/* How large this command may be when it is packed. NULL: one that cannot be read. */
size_t command_most_bytes(const Command__Command *command);

/* Apply one command at `index`. Appends to changes. Gives *out (NULL is fine to pass), to be freed
 * with command__command_result__free_unpacked(). Fails only as storage fails (-ENOSPC, -EUCLEAN,
 * ...), or with -ENOPKG: a newer program made this command, and to pass over it would leave this
 * manager with other tables than the rest. The transaction must then be aborted. */
int apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
          Command__CommandResult **out);

/* Pass over the entry at `index`, which ended a majority of managers (command.PassOver): it changes
 * nothing but the settings' list of such entries. Its command is not unpacked. */
int apply_passed(struct txn *txn, uint64_t index, uint64_t term, struct bytes command);

/* Would applying a worker's report change anything of its task? Cuts the report's texts to what
 * would be kept. */
bool report_is_news(const State__TaskStatus *status, Command__TaskReport *report);
