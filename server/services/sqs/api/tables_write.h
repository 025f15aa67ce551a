/*
 * Writes to the indexes and tokens of queues. store.h keeps messages, indexes and counts
 * consistent.
 */
#pragma once

#include "proto/sqs_state.pb-c.h"
#include "server/api/kit/tables_write.h"
#include "server/services/sqs/api/tables.h"

/* Add a key to an index, or remove it. */
int table_set_queue_ready(struct txn *txn, uint64_t queue_seq, uint64_t seq, bool present);
int table_set_queue_order(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                          uint64_t seq, bool present);

/* These also set or remove the token's timer. put replaces an existing token. */
int table_put_queue_token(struct txn *txn, const struct queue_digest *digest,
                          const State__QueueToken *record);
int table_del_queue_token(struct txn *txn, const struct queue_digest *digest);

/* For check.c. */
struct state_timer queue_token_timer(const struct queue_digest *digest,
                                     const State__QueueToken *record);
