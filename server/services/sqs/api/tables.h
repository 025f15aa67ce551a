/*
 * The tables of queues and their messages. Each read here is at most logarithmic in the number of
 * messages.
 *
 * A message's state is in its record and only commands change it, so readers do not need the
 * current time to know what is visible. Every delayed or in-flight message has a timer.
 */
#pragma once

#include "proto/sqs_state.pb-c.h"
#include "server/api/kit/table.h"
#include "server/api/render.h"
#include "server/api/state/timers.h"
#include "server/services/sqs/api/names.h"

RECORD(Queue, queue);
RECORD(QueueCount, queue_count);
RECORD(QueueMessage, queue_message);
RECORD(QueueBody, queue_body);
RECORD(QueueGroup, queue_group);
RECORD(QueueToken, queue_token);
RECORD(QueueReceipt, queue_receipt);

enum { QUEUES_ALL = 0 }; /* Used as a queue seq for the totals of all queues. */

extern const struct record_table queue_table; /* By name. */
/* By Queue.seq: the messages visible, in flight and delayed, and the totals sent, received and
 * deleted. A missing record means all zeroes. */
extern const struct record_table queue_count_table;
extern const struct record_table
    queue_message_table;                           /* By the seqs of the queue and the message. */
extern const struct record_table queue_body_table; /* By QueueMessage.body_seq. */
/* By queue_group_key(). A missing record means all zeroes. */
extern const struct record_table queue_group_table;
/* By queue_token_key(). An expired token stays until its timer has removed it. */
extern const struct record_table queue_token_table;

struct key queue_group_key(uint64_t queue_seq, const struct queue_digest *group);
struct key queue_token_key(const struct queue_digest *digest);

/* These also return TABLE_ABSENT for a malformed string or NULL. */
int table_queue_by_url(struct txn *txn, const char *url, State__Queue **out);
int table_queue_by_arn(struct txn *txn, const char *arn, State__Queue **out);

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

/* Read the message with the lowest seq: among all messages, or among those that a receive can start
 * with. */
int table_queue_first(struct txn *txn, uint64_t queue_seq, State__QueueMessage **out);
int table_queue_first_ready(struct txn *txn, uint64_t queue_seq, State__QueueMessage **out);

/* ---- FIFO queues */

/* Read the group's first message after `after_seq`. */
int table_queue_next_in_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                              uint64_t after_seq, State__QueueMessage **out);
/* Return false for a message in a standard queue. */
bool queue_message_group(const State__QueueMessage *message, struct queue_digest *out);

/* Read the token of an earlier receive with this attempt ID (which may be NULL). Return
 * TABLE_ABSENT unless the receive can be repeated, which requires that its messages have not
 * changed since. */
int table_queue_attempt(struct txn *txn, const State__Queue *queue, const char *attempt_id,
                        uint64_t now_ms, State__QueueToken **out);
