/*
 * Typed writes of queues and their messages; state/tables_write.h has the general rules. store.h
 * keeps messages, indexes and counts consistent.
 */
#pragma once

#include "server/api/sqs/tables.h"
#include "storage/key.h"

int table_put_queue(struct txn *txn, const State__Queue *record);
int table_del_queue(struct txn *txn, const char *name);
int table_put_queue_count(struct txn *txn, uint64_t queue_seq, const State__QueueCount *record);
int table_del_queue_count(struct txn *txn, uint64_t queue_seq);

int table_put_queue_message(struct txn *txn, uint64_t queue_seq, const State__QueueMessage *record);
int table_del_queue_message(struct txn *txn, uint64_t queue_seq, uint64_t seq);
int table_put_queue_body(struct txn *txn, uint64_t body_seq, const State__QueueBody *record);
int table_del_queue_body(struct txn *txn, uint64_t body_seq);

/* Add a key to an index, or remove it. */
int table_set_queue_ready(struct txn *txn, uint64_t queue_seq, uint64_t seq, bool present);
int table_set_queue_order(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                          uint64_t seq, bool present);
int table_set_queue_timer(struct txn *txn, const struct queue_timer *timer, bool present);

int table_put_queue_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                          const State__QueueGroup *record);
int table_del_queue_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group);

/* These also set or remove the token's timer. put replaces an existing token. */
int table_put_queue_token(struct txn *txn, const struct queue_digest *digest,
                          const State__QueueToken *record);
int table_del_queue_token(struct txn *txn, const struct queue_digest *digest);

/* For check.c. */
void queue_group_key(struct key *key, uint64_t queue_seq, const struct queue_digest *group);
void queue_timer_key(struct key *key, const struct queue_timer *timer);
struct queue_timer queue_token_timer(const struct queue_digest *digest,
                                     const State__QueueToken *record);
