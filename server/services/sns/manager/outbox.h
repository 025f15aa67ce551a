/*
 * Tracks which messages wait for which subscriptions, and what to send when. This is the leader's
 * in-memory view of the deliveries in the tables (server/services/sns/api/tables.h).
 *
 * Each subscription goes through its topic's messages independently, and sets failed ones aside
 * until they are due again, so one dead receiver delays no other. Its position is replicated
 * (state.Cursor) while others are still waiting. The next leader continues from there, and only
 * resends what was sent since.
 *
 * Uses no sockets and no clock: each call passes the time. Not thread-safe.
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "server/manager/outgoing/sender.h"
#include "server/services/sns/api/delivery_policy.h"
#include "server/services/sns/api/names.h"
#include "server/services/sns/api/tables.h"
#include "storage/env/env.h"

struct outbox;

enum {
    OUTBOX_WAITING = 100, /* A subscription stalls once it has set aside this many messages. */
    OUTBOX_PARALLEL = 16, /* Max concurrent deliveries to one subscription with a long backlog. */
};

/* One message for one subscription. */
struct delivery {
    char topic[TOPIC_NAME_CHARS + 1];
    char subscription[SUBSCRIPTION_ID_CHARS + 1];
    uint64_t message_seq;
    unsigned failures; /* Failures before this attempt. */
    bool is_of_alarm;
};

struct outbox *outbox_new(void);
void outbox_free(struct outbox *outbox);

/* Load new messages, and refresh the subscriptions of topics that have messages. */
int outbox_refresh(struct outbox *outbox, struct txn *txn, uint64_t wall_ms);
/* Return how many deliveries have expired since the last call. */
size_t outbox_given_up(struct outbox *outbox);
/* Return whether there are no messages. */
bool outbox_is_empty(const struct outbox *outbox);

/* The next delivery to send. outbox_next() leaves *out_found false if there is none. Otherwise the
 * delivery is in flight until outbox_ended(), and the caller owns the records. */
struct outbox_item {
    struct delivery delivery;
    State__Topic *topic;
    State__Subscription *subscription;
    State__TopicMessage *message;
    struct delivery_policy policy;
};
int outbox_next(struct outbox *outbox, struct txn *txn, uint64_t now_ms, bool only_healthy,
                struct outbox_item *out, bool *out_found);
void outbox_item_fini(struct outbox_item *item);
/* Return when the next throttled subscriber may be sent a message, or `latest_ms` if that is
 * earlier. */
uint64_t outbox_wake_ms(const struct outbox *outbox, uint64_t now_ms, uint64_t latest_ms);

/* Return false if the delivery failed and will not be retried. */
bool outbox_ended(struct outbox *outbox, const struct delivery *delivery, enum sent_result end,
                  uint64_t now_ms);

/* Report, for an alarm's history, why a delivery of its message was given up. Copies the strings.
 */
void outbox_note_undelivered(struct outbox *outbox, uint64_t message_seq, const char *subscription,
                             const char *error);

/* Return the body of a command that reports progress, or NULL if there is nothing to report. The
 * caller frees the result. The reported progress counts as stored from now on, so start a new
 * outbox if the command is not applied. */
Command__EndDeliveries *outbox_report(struct outbox *outbox);
