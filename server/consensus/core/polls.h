/*
 * Serves receives from queues, including long polls, within the core's turn. The operation's
 * poll_source reads the request and the tables.
 *
 * A receive waits at the manager that got the request, in its queue's wait list, at no cost: every
 * manager applies the log, and so sees for itself when a message arrives. Only then is the first
 * waiter submitted as a write. So a receive that finds nothing never enters the log, and the leader
 * is unaware of receives that wait at followers.
 *
 *   arrived ──> wait ── a message is ready ──> write ──> answered
 *      │        ▲ │ ▲                            │
 *      └─> read ┘ │ └──── another was faster ────┘
 *                 └── timeout, or the client disconnected ──> answered, with nothing
 *
 * A manager's tables may lag. So it does a leader-confirmed read before it reports that a queue
 * does not exist, or tells a non-waiting receive that there is no message.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/api/poll_source.h"
#include "server/base/list.h"
#include "server/consensus/core/empty_receives.h"

struct call;
struct core;

enum {
    POLL_WAITS = POLL_WAIT_MAX_S + 1,
    POLL_BUCKETS = 256,
};

struct polls {
    struct list arrived;                  /* Polls that must look up their queue. */
    struct list wait_lists[POLL_BUCKETS]; /* Hashed by queue id. */
    struct list dirty;                    /* Wait lists that this turn must check. */
    /* Polls by wait time in seconds, so each list is in deadline order. */
    struct list waits[POLL_WAITS];
    size_t count;
    uint64_t notify_index; /* The last entry that added messages, until followers are notified. */
    struct empty_receives empty; /* Guarded by the core's status lock. */
};

void polls_init(struct polls *polls);

/* Return whether a call should go to polls_add(). False for the calls that a poll submits
 * itself. */
bool polls_handles(const struct call *call);
/* Borrows `call` until its done() is called. */
void polls_add(struct core *core, struct call *call);

/* Report that the entry at `index` has added messages to this queue, or has deleted it. */
void polls_wake(struct core *core, uint64_t queue_id, uint64_t index);
/* Report that the tables were replaced. */
void polls_wake_all(struct core *core);

/* Submit the receives for which there are messages, and answer those that have timed out. */
int polls_turn(struct core *core);
void polls_shut_turn(struct core *core); /* For a core that a full disk has shut down. */
uint64_t polls_deadline(const struct core *core);

/* Move the counts of empty responses to *out. Callable from any thread. */
void polls_take_empty(struct core *core, struct empty_receives *out);

/* Fail all waiting polls, permanently. */
void polls_stop(struct core *core);
