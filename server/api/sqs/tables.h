/*
 * Typed reads of queues and their messages; state/tables.h has the general rules. Each is at most
 * logarithmic in the number of messages.
 *
 * A message's state is in its record and only commands change it, so readers do not need the
 * current time to know what is visible. Every delayed or in-flight message has a timer.
 */
#pragma once

#include "server/api/render.h"
#include "server/api/sqs/names.h"

RECORD(Queue, queue);
RECORD(QueueCount, queue_count);
RECORD(QueueMessage, queue_message);
RECORD(QueueBody, queue_body);
RECORD(QueueGroup, queue_group);
RECORD(QueueToken, queue_token);
RECORD(QueueReceipt, queue_receipt);

/* Also return TABLE_ABSENT for an invalid queue name or NULL. */
int table_queue(struct txn *txn, const char *name, State__Queue **out);
int table_queue_by_url(struct txn *txn, const char *url, State__Queue **out);
int table_queue_by_arn(struct txn *txn, const char *arn, State__Queue **out);
/* Walk, in name order, the queues that start with `prefix` and sort after `after_name`. Both may be
 * "". */
int table_queues(struct txn *txn, const char *prefix, const char *after_name,
                 int (*each)(void *context, const State__Queue *record), void *context);

enum { QUEUES_ALL = 0 }; /* Used as a queue seq for the totals of all queues. */

/* Read the counts for a Queue.seq: messages visible, in flight and delayed, and the totals sent,
 * received and deleted. *out is all zeroes if there is no record. The caller frees *out. */
int table_queue_count(struct txn *txn, uint64_t queue_seq, State__QueueCount **out);

/* Get the arrival time of the queue's oldest message in any state, or 0 if the queue is empty. */
int table_queue_oldest(struct txn *txn, uint64_t queue_seq, uint64_t *out_ms);

/* Return the maximum total size of the queue's messages in bytes. */
static inline uint64_t queue_capacity(const State__Queue *queue)
{
    return queue->queue_bytes ? queue->queue_bytes : QUEUE_BYTES_DEFAULT;
}

/* Return whether `name` is the queue's dead letter queue. */
bool queue_dead_letters_to(const State__Queue *queue, const char *name);

/* ---- messages */

int table_queue_message(struct txn *txn, uint64_t queue_seq, uint64_t seq,
                        State__QueueMessage **out);
/* Read the message with the lowest seq: among all messages, or among those that a receive can start
 * with. */
int table_queue_first(struct txn *txn, uint64_t queue_seq, State__QueueMessage **out);
int table_queue_first_ready(struct txn *txn, uint64_t queue_seq, State__QueueMessage **out);
int table_queue_body(struct txn *txn, uint64_t body_seq, State__QueueBody **out);

/* ---- FIFO queues */

/* *out is all zeroes if there is no record. The caller frees *out. */
int table_queue_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                      State__QueueGroup **out);
/* Read the group's first message after `after_seq`. */
int table_queue_next_in_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                              uint64_t after_seq, State__QueueMessage **out);
/* Return false for a message in a standard queue. */
bool queue_message_group(const State__QueueMessage *message, struct queue_digest *out);

/* Also returns an expired token until its timer has removed it. */
int table_queue_token(struct txn *txn, const struct queue_digest *digest, State__QueueToken **out);

/* Read the token of an earlier receive with this attempt ID (which may be NULL). Return
 * TABLE_ABSENT unless the receive can be repeated, which requires that its messages have not
 * changed since. */
int table_queue_attempt(struct txn *txn, const State__Queue *queue, const char *attempt_id,
                        uint64_t now_ms, State__QueueToken **out);

/* ---- timers */

enum queue_timer_kind {
    TIMER_MESSAGE,  /* A message becomes visible. */
    TIMER_UPKEEP,   /* A queue's upkeep is due (QueueCount.upkeep_ms). */
    TIMER_TOKEN,    /* A token expires. */
    TIMER_FAN_OUT,  /* A topic's message goes to more queues (sns/fan_out.h). */
    TIMER_DELETION, /* More records of deleted resources are removed (state/deletions.h). */
};

struct queue_timer {
    uint64_t due_ms;
    enum queue_timer_kind kind;
    uint64_t queue_seq, message_seq; /* 0 unless the timer's kind uses them. */
    struct queue_digest token;
};

/* Read the earliest timer across all queues. */
int table_queue_first_timer(struct txn *txn, struct queue_timer *out);
