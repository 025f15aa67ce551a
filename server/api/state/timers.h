/*
 * Timers in the replicated state: work that apply leaves to a later command, because it is not due
 * yet or is too much for one. A timer is a key in TABLE_QUEUE_TIMER, so any leader continues.
 *
 * Apply has no clock. When the first timer is due, the leader proposes AdvanceQueues
 * (consensus/core/lead_timers.h), which fires timers in order until its budget is spent. The table
 * and the command are named after queues, which were their first user.
 */
#pragma once

#include "storage/record.h"

struct apply;
struct tables_check;

/* The values are stored. Each kind has a row in the API that owns it. */
enum timer_kind {
    TIMER_MESSAGE,    /* A queue's message becomes visible. */
    TIMER_UPKEEP,     /* A queue's upkeep is due (QueueCount.upkeep_ms). */
    TIMER_TOKEN,      /* A queue's token expires. */
    TIMER_FAN_OUT,    /* A topic's message goes to more queues. */
    TIMER_DELETION,   /* More records of deleted resources are removed (deletions.h). */
    TIMER_ALARMS,     /* More composite alarms are evaluated (cloudwatch/alarms/cascade.h). */
    TIMER_TASKS,      /* More tasks are converted (migrations/state/steps.h). */
    TIMER_REFERENCES, /* More records are indexed (ecs/references.h). */
    TIMER_PURGE,      /* A deleted service or cluster is removed (ecs/purge.h). */
    TIMER_MIGRATION,  /* More records are converted (migrations/state/migrations.h). */
};

struct state_timer {
    uint64_t due_ms; /* Unix time; never 0. */
    enum timer_kind kind;
    uint64_t owner, seq; /* The kind defines these two (storage/format.md); 0 if it does not. */
};

/* A row of api_definition.timers. */
struct timer_row {
    enum timer_kind kind;
    /* Do the work of a timer that is due, and remove the timer. Firing takes one of the command's
     * steps; work that takes more lowers apply.timer_steps. */
    int (*fire)(struct apply *a, const struct state_timer *timer);
    bool ends_command; /* It does as much work as one command may. */
};

/* Add a timer, or remove one that exists. */
int state_timer_set(struct txn *txn, const struct state_timer *timer, bool present);
/* Add a timer that is due at once, so that the next AdvanceQueues continues this command's work. */
int state_timer_continue(struct apply *a, enum timer_kind kind, uint64_t seq);

/* Read the earliest timer. Return TABLE_ABSENT if there is none. */
int state_timer_first(struct txn *txn, struct state_timer *out);
struct key state_timer_key(const struct state_timer *timer);

/* Apply AdvanceQueues. */
int apply_timers(struct apply *a, const void *message);

/* Check that no timer is left over. Call it after the APIs' checks, which count their own timers in
 * check->keys. */
int check_timers(struct tables_check *check);
