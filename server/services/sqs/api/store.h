/*
 * Access to one queue's messages while a command changes them; for use in apply only. These
 * functions keep a message's record, indexes and timer consistent with the queue's counts.
 *
 *     send ──> DELAYED ──timer──> VISIBLE ──receive──> IN_FLIGHT ──delete──> gone
 *                                    ▲                     │
 *                                    └────────timer────────┘
 *
 * queue_ready indexes the messages that a receive can start with. In a standard queue, that is
 * every visible message. In a FIFO queue, it is the first message of each group, if it is visible
 * and none of the group is in flight. So a receive never scans a message that it cannot return.
 *
 * Messages are written immediately, the counts by store_write(). A queue must not be open twice at
 * the same time.
 */
#pragma once

#include "proto/sqs_state.pb-c.h"
#include "server/api/state/apply_internal.h"
#include "server/services/sqs/api/tables_write.h"

struct store {
    struct apply *a;
    uint64_t seq;
    /* NULL if the queue was deleted or purged and its messages are being removed. */
    State__Queue *queue;
    State__QueueCount *count;
    uint64_t ready_before, bytes_before; /* The values currently in the tables. */
};

/* Return TABLE_ABSENT if the queue does not exist; `name` may be NULL. Release *out with
 * store_fini(), which also accepts a zeroed store. */
int store_by_name(struct apply *a, const char *name, struct store *out);
int store_by_seq(struct apply *a, uint64_t queue_seq, struct store *out);
void store_fini(struct store *store);

/* Write the counts, and record the changes that managers watch for. */
int store_write(struct store *store);

/* Add a message in its current state. Its body must already be stored. */
int store_add(struct store *store, const State__QueueMessage *message);
/* Change a message's state and write it. `until_ms` is 0 for a visible message. */
int store_change(struct store *store, State__QueueMessage *message,
                 State__QueueMessage__State state, uint64_t until_ms);
/* Remove a message and its body. */
int store_remove(struct store *store, const State__QueueMessage *message);
/* Move a message to another queue, where it is visible and has the seq, ID, times and counts of
 * `updated`. */
int store_move(struct store *from, const State__QueueMessage *message, struct store *to,
               const State__QueueMessage *updated);

/* Schedule the queue's upkeep for no later than `due_ms`. */
int store_schedule_upkeep(struct store *store, uint64_t due_ms);
/* Remove the queue's upkeep timer, because upkeep is running now. */
int store_clear_upkeep(struct store *store);

/* Allocate a message seq and derive the message ID from it. */
int store_new_identity(struct store *store, uint64_t *out_seq, char out_id[37]);

static inline void store_fini_scoped(struct store *store)
{
    store_fini(store);
}
