#include "server/services/sns/manager/outbox.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/sns.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/sorted.h"
#include "server/base/utf8.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/filter.h"

enum { SECOND_MS = 1000, BACKLOG_PER_DELIVERY = 8, REPORT_MAX = 1000 };

/* A message whose delivery has started but is not complete. */
struct waiting {
    uint64_t seq;
    uint64_t due_ms; /* Not sent before this time. */
    unsigned failures;
    bool is_sent; /* It is in flight. */
};

struct subscriber {
    State__Subscription *record;
    struct delivery_policy policy;
    uint64_t passed; /* The last message that was started or does not apply to this subscriber. */
    struct waiting *waiting;
    size_t count, sent;
    uint64_t next_ms; /* Earliest next delivery under its policy's throttle. */
    bool is_failing;  /* The last delivery failed. */
    bool is_dirty;    /* It has progressed since the last report. */
    bool is_seen;
};

struct topic_box {
    State__Topic *topic; /* NULL if the topic was deleted. */
    char *name;
    uint64_t *messages; /* Ascending. */
    size_t count;
    struct subscriber *subscribers;
    size_t subscriber_count;
    size_t turn; /* The next subscriber in the round robin. */
};

struct outbox {
    struct topic_box *boxes;
    size_t count, turn;
    uint64_t last_seq;
    size_t given_up;                    /* Deliveries that have expired. */
    Command__Undelivered **undelivered; /* Not yet reported. */
    size_t undelivered_count;
};

/* ---- lifecycle */

static void subscriber_fini(struct subscriber *subscriber)
{
    subscription_record_free(subscriber->record);
    free(subscriber->waiting);
}

static void box_fini(struct topic_box *topic_box)
{
    for (size_t i = 0; i < topic_box->subscriber_count; i++)
        subscriber_fini(&topic_box->subscribers[i]);
    topic_record_free(topic_box->topic);
    free(topic_box->subscribers);
    free(topic_box->messages);
    free(topic_box->name);
}

struct outbox *outbox_new(void)
{
    return mem_new(struct outbox);
}

void outbox_free(struct outbox *outbox)
{
    if (!outbox)
        return;
    for (size_t i = 0; i < outbox->count; i++)
        box_fini(&outbox->boxes[i]);
    for (size_t i = 0; i < outbox->undelivered_count; i++)
        message_free(&outbox->undelivered[i]->base);
    free(outbox->undelivered);
    free(outbox->boxes);
    free(outbox);
}

bool outbox_is_empty(const struct outbox *outbox)
{
    return outbox->count == 0;
}

/* ---- messages */

static struct topic_box *find_box(struct outbox *outbox, const char *name)
{
    for (size_t i = 0; i < outbox->count; i++)
        if (strcmp(outbox->boxes[i].name, name) == 0)
            return &outbox->boxes[i];
    return NULL;
}

static void add_message(struct outbox *outbox, const State__TopicMessage *record)
{
    struct topic_box *topic_box = find_box(outbox, record->topic);

    outbox->last_seq = record->seq;
    if (record->resume_ms != 0) /* Apply delivers it to queues. */
        return;
    if (!topic_box) {
        outbox->boxes = mem_resize(outbox->boxes, outbox->count + 1, sizeof *outbox->boxes);
        topic_box = &outbox->boxes[outbox->count++];
        *topic_box = (struct topic_box){.name = mem_string(record->topic)};
    }
    topic_box->messages =
        mem_grow(topic_box->messages, topic_box->count, sizeof *topic_box->messages);
    topic_box->messages[topic_box->count++] = record->seq;
}

/* Return the index of the first message after `seq`. */
static size_t index_after(const struct topic_box *topic_box, uint64_t seq)
{
    size_t low = 0, high = topic_box->count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (topic_box->messages[middle] <= seq)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- subscriptions */

static struct subscriber *find_subscriber(struct topic_box *topic_box, const char *id)
{
    for (size_t i = 0; i < topic_box->subscriber_count; i++)
        if (strcmp(topic_box->subscribers[i].record->id, id) == 0)
            return &topic_box->subscribers[i];
    return NULL;
}

/* Resume where the previous leader left off. */
static int load_cursor(struct txn *txn, struct subscriber *subscriber)
{
    const State__Subscription *record = subscriber->record;
    scope(cursor_record_free) State__Cursor *cursor = NULL;
    int r = table_get(txn, &cursor_table, key_texts(record->topic, record->id), &cursor);

    subscriber->passed = record->confirmed_seq ? record->confirmed_seq : record->seq;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    subscriber->passed = cursor->passed;
    subscriber->waiting = mem_new_array(struct waiting, cursor->n_waiting + 1);
    for (; subscriber->count < cursor->n_waiting; subscriber->count++)
        subscriber->waiting[subscriber->count].seq = cursor->waiting[subscriber->count];
    return 0;
}

static int refresh_subscription(struct txn *txn, struct topic_box *topic_box,
                                const State__Subscription *record)
{
    struct subscriber *subscriber = find_subscriber(topic_box, record->id);
    int r = 0;

    if (protocol_is_queue(record->protocol)) /* Apply has already delivered to it. */
        return 0;
    if (!subscriber) {
        topic_box->subscribers = mem_resize(topic_box->subscribers, topic_box->subscriber_count + 1,
                                            sizeof *topic_box->subscribers);
        subscriber = &topic_box->subscribers[topic_box->subscriber_count++];
        *subscriber = (struct subscriber){0};
    }
    subscription_record_free(subscriber->record);
    subscriber->record = (State__Subscription *)message_copy(&record->base);
    subscriber->policy = subscription_delivery_policy(topic_box->topic, record);
    subscriber->is_seen = true;
    if (subscriber->passed == 0 && !subscriber->waiting)
        r = load_cursor(txn, subscriber);
    return err_up(r);
}

static void drop_unseen(struct topic_box *topic_box)
{
    size_t kept = 0;

    for (size_t i = 0; i < topic_box->subscriber_count; i++) {
        struct subscriber subscriber = topic_box->subscribers[i];

        if (subscriber.is_seen) {
            subscriber.is_seen = false;
            topic_box->subscribers[kept++] = subscriber;
        } else {
            subscriber_fini(&subscriber);
        }
    }
    topic_box->subscriber_count = kept;
}

static int refresh_box(struct txn *txn, struct topic_box *topic_box)
{
    scope(scan_fini) struct scan scan = scan_subscriptions(txn, topic_box->name);
    const State__Subscription *record;
    int r;

    topic_record_free(steal(topic_box->topic));
    r = table_get(txn, &topic_table, key_text(topic_box->name), &topic_box->topic);
    while (r >= 0 && scan_next(&scan, &record))
        r = refresh_subscription(txn, topic_box, record);
    drop_unseen(topic_box);
    return err_up(r < 0 ? r : scan.error);
}

/* A confirmation request is for one subscription only, and only until that is confirmed. */
static bool is_for(const State__Subscription *to, const State__TopicMessage *message)
{
    const char *filter = attributes_get(to->attributes, to->n_attributes, "FilterPolicy");

    if (message->subscription_seq != 0)
        return message->subscription_seq == to->seq && to->confirmed_ms == 0;
    if (to->confirmed_ms == 0 || message->seq <= to->confirmed_seq)
        return false;
    return !filter || filter_accepts(filter, subscription_filters_body(to), message);
}

static struct waiting *find_waiting(struct subscriber *subscriber, uint64_t seq)
{
    for (size_t i = 0; subscriber && i < subscriber->count; i++)
        if (subscriber->waiting[i].seq == seq)
            return &subscriber->waiting[i];
    return NULL;
}

static void note_expired(struct outbox *outbox, const struct topic_box *topic_box,
                         const State__TopicMessage *message)
{
    for (size_t i = 0; i < topic_box->subscriber_count; i++) {
        struct subscriber *subscriber = &topic_box->subscribers[i];
        const struct waiting *waiting = find_waiting(subscriber, message->seq);

        if (waiting ? !waiting->is_sent
                    : subscriber->passed < message->seq && is_for(subscriber->record, message))
            outbox_note_undelivered(outbox, message->seq, subscriber->record->id,
                                    "the message has expired");
    }
}

/* Set *out to the last message that has expired, or 0. */
static int find_expired(struct outbox *outbox, struct txn *txn, const struct topic_box *topic_box,
                        uint64_t wall_ms, uint64_t *out)
{
    int r = 0;

    *out = 0;
    for (size_t i = 0; i < topic_box->count && i < REPORT_MAX && r == 0; i++) {
        scope(topic_message_record_free) State__TopicMessage *message = NULL;

        r = table_get(txn, &topic_message_table, key_number(topic_box->messages[i]), &message);
        if (r == 0 && message->created_ms + LIMIT_TOPIC_MESSAGE_KEPT_MS > wall_ms)
            break;
        if (r == 0 && *message->alarm)
            note_expired(outbox, topic_box, message);
        *out = topic_box->messages[i];
    }
    return r < 0 ? err_up(r) : 0;
}

/* Abandon the messages up to and including `seq`. */
static size_t abandon_up_to(struct subscriber *subscriber, uint64_t seq)
{
    size_t kept = 0, given_up;

    for (size_t i = 0; i < subscriber->count; i++)
        if (subscriber->waiting[i].seq > seq || subscriber->waiting[i].is_sent)
            subscriber->waiting[kept++] = subscriber->waiting[i];
    given_up = subscriber->count - kept;
    subscriber->count = kept;
    if (subscriber->passed < seq)
        subscriber->passed = seq;
    return given_up;
}

static int drop_expired(struct outbox *outbox, struct txn *txn, struct topic_box *topic_box,
                        uint64_t wall_ms)
{
    uint64_t old;
    int r = find_expired(outbox, txn, topic_box, wall_ms, &old);

    for (size_t i = 0; i < topic_box->subscriber_count && r == 0 && old != 0; i++)
        outbox->given_up += abandon_up_to(&topic_box->subscribers[i], old);
    return err_up(r);
}

size_t outbox_given_up(struct outbox *outbox)
{
    size_t count = outbox->given_up;

    outbox->given_up = 0;
    return count;
}

int outbox_refresh(struct outbox *outbox, struct txn *txn, uint64_t wall_ms)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &topic_message_table);
    const State__TopicMessage *record;
    int r;

    for (scan.key = key_number(outbox->last_seq); scan_next(&scan, &record);)
        add_message(outbox, record);
    r = scan.error;
    for (size_t i = 0; i < outbox->count && r == 0; i++) {
        r = refresh_box(txn, &outbox->boxes[i]);
        if (r == 0)
            r = drop_expired(outbox, txn, &outbox->boxes[i], wall_ms);
    }
    return err_up(r);
}

/* ---- choosing the next delivery */

/* Return whether another delivery may start. A longer backlog allows more at once. */
static bool may_send(const struct topic_box *topic_box, const struct subscriber *subscriber,
                     uint64_t now_ms, bool only_healthy)
{
    size_t left = topic_box->count - index_after(topic_box, subscriber->passed) + subscriber->count;
    size_t max_parallel = subscriber->is_failing ? 1 : 1 + left / BACKLOG_PER_DELIVERY;

    if (subscriber->is_failing && only_healthy)
        return false;
    return subscriber->sent < (max_parallel < OUTBOX_PARALLEL ? max_parallel : OUTBOX_PARALLEL) &&
           subscriber->next_ms <= now_ms;
}

static struct waiting *find_due(struct subscriber *subscriber, uint64_t now_ms)
{
    for (size_t i = 0; i < subscriber->count; i++)
        if (!subscriber->waiting[i].is_sent && subscriber->waiting[i].due_ms <= now_ms)
            return &subscriber->waiting[i];
    return NULL;
}

static void remove_waiting(struct subscriber *subscriber, const struct waiting *waiting)
{
    size_t at = (size_t)(waiting - subscriber->waiting);

    memmove(subscriber->waiting + at, subscriber->waiting + at + 1,
            (subscriber->count - at - 1) * sizeof *waiting);
    subscriber->count--;
    subscriber->is_dirty = true;
}

static struct waiting *add_waiting(struct subscriber *subscriber, uint64_t seq)
{
    subscriber->waiting =
        mem_resize(subscriber->waiting, subscriber->count + 1, sizeof *subscriber->waiting);
    subscriber->waiting[subscriber->count] = (struct waiting){.seq = seq};
    return &subscriber->waiting[subscriber->count++];
}

/* Find the subscriber's next message, either due for a retry or new. *out stays NULL if there is
 * none. The caller frees *out_message. */
static int find_message(struct txn *txn, struct topic_box *topic_box, struct subscriber *subscriber,
                        uint64_t now_ms, struct waiting **out, State__TopicMessage **out_message)
{
    struct waiting *due;
    int r = 0;

    while (r >= 0 && (due = find_due(subscriber, now_ms))) {
        r = table_get(txn, &topic_message_table, key_number(due->seq), out_message);
        if (r == 0) {
            *out = due;
            return 0;
        }
        remove_waiting(subscriber, due);
    }
    for (size_t i = index_after(topic_box, subscriber->passed);
         r >= 0 && i < topic_box->count && subscriber->count < OUTBOX_WAITING; i++) {
        scope(topic_message_record_free) State__TopicMessage *message = NULL;

        r = table_get(txn, &topic_message_table, key_number(topic_box->messages[i]), &message);
        subscriber->passed = topic_box->messages[i];
        subscriber->is_dirty = true;
        if (r != 0 || !is_for(subscriber->record, message))
            continue;
        *out = add_waiting(subscriber, message->seq);
        *out_message = steal(message);
        return 0;
    }
    return r < 0 ? err_up(r) : 0;
}

static int next_in_box(struct txn *txn, struct topic_box *topic_box, uint64_t now_ms,
                       bool only_healthy, struct outbox_item *out, bool *out_found)
{
    for (size_t i = 0; i < topic_box->subscriber_count; i++) {
        struct subscriber *subscriber =
            &topic_box->subscribers[(topic_box->turn + i) % topic_box->subscriber_count];
        struct waiting *waiting = NULL;
        int r;

        if (!may_send(topic_box, subscriber, now_ms, only_healthy))
            continue;
        r = find_message(txn, topic_box, subscriber, now_ms, &waiting, &out->message);
        if (r < 0)
            return err_up(r);
        if (!waiting)
            continue;
        waiting->is_sent = true;
        subscriber->sent++;
        if (subscriber->policy.per_second) /* Round up, since the rate is a maximum. */
            subscriber->next_ms = now_ms + 1 + (SECOND_MS - 1) / subscriber->policy.per_second;
        out->delivery.message_seq = waiting->seq;
        out->delivery.is_of_alarm = *out->message->alarm;
        out->delivery.failures = waiting->failures;
        memcpy(out->delivery.topic, topic_box->name, strlen(topic_box->name) + 1);
        memcpy(out->delivery.subscription, subscriber->record->id, SUBSCRIPTION_ID_CHARS + 1);
        out->subscription = (State__Subscription *)message_copy(&subscriber->record->base);
        out->topic = (State__Topic *)message_copy(&topic_box->topic->base);
        out->policy = subscriber->policy;
        topic_box->turn = (topic_box->turn + i + 1) % topic_box->subscriber_count;
        *out_found = true;
        return 0;
    }
    return 0;
}

int outbox_next(struct outbox *outbox, struct txn *txn, uint64_t now_ms, bool only_healthy,
                struct outbox_item *out, bool *out_found)
{
    int r = 0;

    *out = (struct outbox_item){0};
    *out_found = false;
    for (size_t i = 0; i < outbox->count && r == 0 && !*out_found; i++) {
        struct topic_box *topic_box = &outbox->boxes[(outbox->turn + i) % outbox->count];

        if (topic_box->topic)
            r = next_in_box(txn, topic_box, now_ms, only_healthy, out, out_found);
    }
    outbox->turn++;
    return err_up(r);
}

uint64_t outbox_wake_ms(const struct outbox *outbox, uint64_t now_ms, uint64_t latest_ms)
{
    for (size_t i = 0; i < outbox->count; i++) {
        for (size_t j = 0; j < outbox->boxes[i].subscriber_count; j++) {
            uint64_t next_ms = outbox->boxes[i].subscribers[j].next_ms;

            if (next_ms > now_ms && next_ms < latest_ms)
                latest_ms = next_ms;
        }
    }
    return latest_ms;
}

void outbox_item_fini(struct outbox_item *item)
{
    topic_record_free(item->topic);
    subscription_record_free(item->subscription);
    topic_message_record_free(item->message);
}

/* ---- delivery results */

bool outbox_ended(struct outbox *outbox, const struct delivery *delivery, enum sent_result end,
                  uint64_t now_ms)
{
    struct topic_box *topic_box = find_box(outbox, delivery->topic);
    struct subscriber *subscriber =
        topic_box ? find_subscriber(topic_box, delivery->subscription) : NULL;
    struct waiting *waiting = find_waiting(subscriber, delivery->message_seq);
    uint64_t delay_ms;

    if (!subscriber || !waiting) /* The subscription was deleted. */
        return true;
    waiting->is_sent = false;
    subscriber->sent--;
    subscriber->is_failing = end == SENT_FAILED;
    if (end == SENT_FAILED &&
        delivery_policy_delay(&subscriber->policy, ++waiting->failures, &delay_ms)) {
        waiting->due_ms = now_ms + delay_ms;
        return true;
    }
    remove_waiting(subscriber, waiting);
    return end == SENT_DONE;
}

/* ---- reports */

void outbox_note_undelivered(struct outbox *outbox, uint64_t message_seq, const char *subscription,
                             const char *error)
{
    Command__Undelivered *note =
        (Command__Undelivered *)message_new(&command__undelivered__descriptor);

    note->message_seq = message_seq;
    note->subscription = mem_string(subscription);
    note->error = mem_format("%.*s", (int)utf8_length(error), error);
    outbox->undelivered = mem_resize(outbox->undelivered, outbox->undelivered_count + 1,
                                     sizeof(Command__Undelivered *));
    outbox->undelivered[outbox->undelivered_count++] = note;
}

/* Return the sorted messages that subscriptions have set aside. The caller frees the result. */
static uint64_t *aside_of(const struct topic_box *topic_box, size_t *out_count)
{
    uint64_t *aside;
    size_t count = 0;

    for (size_t i = 0; i < topic_box->subscriber_count; i++)
        count += topic_box->subscribers[i].count;
    aside = mem_new_array(uint64_t, count + 1);
    *out_count = 0;
    for (size_t i = 0; i < topic_box->subscriber_count; i++)
        for (size_t j = 0; j < topic_box->subscribers[i].count; j++)
            aside[(*out_count)++] = topic_box->subscribers[i].waiting[j].seq;
    qsort(aside, count, sizeof *aside, numbers_compare);
    return aside;
}

/* Return the last message that all subscribers have passed. */
static uint64_t passed_by_all(const struct topic_box *topic_box)
{
    uint64_t min_passed = UINT64_MAX;

    for (size_t i = 0; i < topic_box->subscriber_count; i++)
        if (topic_box->subscribers[i].passed < min_passed)
            min_passed = topic_box->subscribers[i].passed;
    return min_passed;
}

static void report_messages(struct topic_box *topic_box, Command__EndDeliveries *out)
{
    size_t aside_count, kept = 0;
    uint64_t *aside = aside_of(topic_box, &aside_count), min_passed = passed_by_all(topic_box);

    for (size_t i = 0; i < topic_box->count; i++) {
        uint64_t seq = topic_box->messages[i];

        if (seq > min_passed || out->n_messages >= REPORT_MAX ||
            bsearch(&seq, aside, aside_count, sizeof seq, numbers_compare)) {
            topic_box->messages[kept++] = seq;
            continue;
        }
        out->messages = mem_grow(out->messages, out->n_messages, sizeof seq);
        out->messages[out->n_messages++] = seq;
    }
    topic_box->count = kept;
    free(aside);
}

static State__Cursor *cursor_of(const struct topic_box *topic_box,
                                const struct subscriber *subscriber)
{
    State__Cursor *cursor = (State__Cursor *)message_new(&state__cursor__descriptor);

    message_set_text(&cursor->topic, mem_string(topic_box->name));
    message_set_text(&cursor->subscription, mem_string(subscriber->record->id));
    cursor->passed = subscriber->passed;
    cursor->waiting = mem_new_array(uint64_t, subscriber->count + 1);
    for (; cursor->n_waiting < subscriber->count; cursor->n_waiting++)
        cursor->waiting[cursor->n_waiting] = subscriber->waiting[cursor->n_waiting].seq;
    return cursor;
}

/* Report a cursor only if there is a message that its subscriber might be sent again. */
static void report_cursors(struct topic_box *topic_box, Command__EndDeliveries *out)
{
    for (size_t i = 0; i < topic_box->subscriber_count; i++) {
        struct subscriber *subscriber = &topic_box->subscribers[i];

        if (!subscriber->is_dirty || topic_box->count == 0 ||
            topic_box->messages[0] > subscriber->passed || out->n_cursors >= REPORT_MAX)
            continue;
        out->cursors = mem_grow(out->cursors, out->n_cursors, sizeof *out->cursors);
        out->cursors[out->n_cursors++] = cursor_of(topic_box, subscriber);
        subscriber->is_dirty = false;
    }
}

Command__EndDeliveries *outbox_report(struct outbox *outbox)
{
    Command__EndDeliveries *out =
        (Command__EndDeliveries *)message_new(&command__end_deliveries__descriptor);
    size_t kept = 0;

    while (outbox->undelivered_count > 0 && out->n_undelivered < REPORT_MAX)
        ADD(out, undelivered, outbox->undelivered[--outbox->undelivered_count]);
    if (outbox->undelivered_count > 0) /* Apply needs the messages of the others. */
        return out;
    for (size_t i = 0; i < outbox->count; i++) {
        struct topic_box topic_box = outbox->boxes[i];

        report_messages(&topic_box, out);
        report_cursors(&topic_box, out);
        if (topic_box.count > 0)
            outbox->boxes[kept++] = topic_box;
        else
            box_fini(&topic_box);
    }
    outbox->count = kept;
    if (out->n_messages > 0 || out->n_cursors > 0 || out->n_undelivered > 0)
        return out;
    message_free(&out->base);
    return NULL;
}
