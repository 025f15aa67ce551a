/* Adds messages to the tables, and removes them. */
#include "server/services/sns/api/messages.h"

#include <string.h>

#include "proto/limits/sns.h"
#include "server/api/kit/tables_write.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/fan_out.h"
#include "server/services/sns/api/publish_write.h"

/* ---- counting pending messages */

/* Subscribers that are down can fill the backlog. Queues must still get their messages then. */
enum { QUEUES_LIMIT_FACTOR = 2 };

static bool is_full(const State__Backlog *backlog, size_t count, size_t bytes, size_t factor,
                    unsigned share)
{
    return backlog->messages + count > factor * LIMIT_TOPIC_MESSAGES / share ||
           backlog->bytes + bytes > factor * LIMIT_TOPIC_MESSAGES_BYTES / share;
}

static int check_space(struct apply *a, const char *topic, size_t count, size_t bytes,
                       size_t factor)
{
    scope(backlog_record_free) State__Backlog *all = NULL, *own = NULL;
    int r = table_get_or_new(a->txn, &backlog_table, key_text(BACKLOG_OF_ALL), &all);

    if (r == 0)
        r = table_get_or_new(a->txn, &backlog_table, key_text(topic), &own);
    if (r != 0 || !all || !own)
        return err_up(r);
    return is_full(all, count, bytes, factor, 1) || is_full(own, count, bytes, factor, TOPIC_SHARE)
               ? PUBLISH_FULL
               : 0;
}

int messages_check_space(struct apply *a, const char *topic, size_t count, size_t bytes)
{
    return out_up(check_space(a, topic, count, bytes, 1));
}

static int count_one(struct apply *a, const char *topic, size_t bytes, bool is_new)
{
    scope(backlog_record_free) State__Backlog *backlog = NULL;
    int r = table_get_or_new(a->txn, &backlog_table, key_text(topic), &backlog);

    if (r < 0)
        return err_up(r);
    backlog->messages += is_new ? 1 : UINT64_MAX;
    backlog->bytes += is_new ? bytes : 0 - (uint64_t)bytes;
    if (backlog->messages == 0 && strcmp(topic, BACKLOG_OF_ALL) != 0)
        return err_up(table_del_at(a->txn, &backlog_table, key_text(topic)));
    return err_up(table_put_at(a->txn, &backlog_table, key_text(topic), backlog));
}

static int count(struct apply *a, const State__TopicMessage *record, bool is_new)
{
    size_t bytes = state__topic_message__get_packed_size(record);
    int r = count_one(a, BACKLOG_OF_ALL, bytes, is_new);

    return r < 0 ? err_up(r) : err_up(count_one(a, record->topic, bytes, is_new));
}

static int count_dropped(struct apply *a, const char *topic)
{
    scope(backlog_record_free) State__Backlog *all = NULL;
    int r = table_get_or_new(a->txn, &backlog_table, key_text(BACKLOG_OF_ALL), &all);

    if (r < 0)
        return err_up(r);
    all->dropped++;
    text_set(&all->dropped_topic, topic);
    return err_up(table_put_at(a->txn, &backlog_table, key_text(BACKLOG_OF_ALL), all));
}

/* ---- adding and removing messages */

int messages_put(struct apply *a, State__TopicMessage *record)
{
    int r = record->seq ? 0 : apply_next_seq(a, COUNTER_MESSAGE, &record->seq);

    if (r == 0)
        r = table_put(a->txn, &topic_message_table, record);
    return r < 0 ? err_up(r) : err_up(count(a, record, true));
}

int messages_remove(struct apply *a, const State__TopicMessage *record)
{
    int r = table_del(a->txn, &topic_message_table, record);

    return r < 0 ? err_up(r) : err_up(count(a, record, false));
}

static int admit(struct apply *a, const State__TopicMessage *record, size_t factor)
{
    int r = check_space(a, record->topic, 1, state__topic_message__get_packed_size(record), factor);

    if (r <= 0)
        return err_up(r);
    r = count_dropped(a, record->topic);
    return r < 0 ? err_up(r) : PUBLISH_FULL;
}

int messages_admit_for_queues(struct apply *a, const State__TopicMessage *record)
{
    return out_up(admit(a, record, QUEUES_LIMIT_FACTOR));
}

/* Add a record whose fields are all set except its seq and time. */
static int add(struct apply *a, State__TopicMessage *record)
{
    int r;

    record->created_ms = a->now_ms;
    r = admit(a, record, 1);
    return r != 0 ? out_up(r) : err_up(messages_put(a, record));
}

int messages_end(struct apply *a, uint64_t seq)
{
    scope(topic_message_record_free) State__TopicMessage *record = NULL;
    int r = table_get(a->txn, &topic_message_table, key_number(seq), &record);

    if (r != 0 || is_for_queues(record))
        return r < 0 ? err_up(r) : 0;
    return err_up(messages_remove(a, record));
}

int messages_request_confirmation(struct apply *a, const State__Subscription *subscription,
                                  const char *id)
{
    State__TopicMessage record = STATE__TOPIC_MESSAGE__INIT;

    record.id = (char *)(uintptr_t)id;
    record.topic = subscription->topic;
    record.subscription_seq = subscription->seq;
    return out_up(add(a, &record));
}

/* Set *out if the topic has a subscription that the leader delivers to. */
static int has_leader_subscribers(struct apply *a, const char *topic, bool *out)
{
    scope(scan_fini) struct scan scan = scan_subscriptions(a->txn, topic);
    const State__Subscription *record;

    while (!*out && scan_next(&scan, &record)) {
        *out = !protocol_is_queue(record->protocol) && record->confirmed_ms != 0;
        a->fan_out_work += SUBSCRIPTION_WORK;
    }
    return err_up(scan.error);
}

/* A message that fits may be stored twice: for the queues that one command does
 * not reach, and for the leader. */
static int distribute(struct apply *a, State__TopicMessage *record, size_t reserved)
{
    bool needs_leader = false, has_space;
    int r = 0;

    if (apply_is_before(a, LEVEL_FULL_ENVELOPES))
        record->alarm = (char *)(uintptr_t) "";
    if (reserved == 0)
        r = messages_check_space(a, record->topic, 1,
                                 state__topic_message__get_packed_size(record));
    if (r < 0)
        return err_up(r);
    has_space = r == 0 && !apply_is_before(a, LEVEL_FAN_OUT_IN_STEPS);
    r = fan_out_begin(a, record);
    if (r > 0)
        return r;
    if (r == 0)
        r = has_leader_subscribers(a, record->topic, &needs_leader);
    if (r < 0 || !needs_leader)
        return err_up(r);
    return has_space ? err_up(messages_put(a, record)) : out_up(add(a, record));
}

int sns_publish(struct apply *a, const struct publication *publication)
{
    State__TopicMessage record = STATE__TOPIC_MESSAGE__INIT;
    scope(topic_record_free) State__Topic *topic = NULL;
    int r = topic_kind.find(a->txn, publication->topic_arn, &topic);

    if (r != 0)
        return r > 0 ? PUBLISH_NO_TOPIC : err_up(r);
    record.id = (char *)(uintptr_t)publication->id;
    record.topic = topic->name;
    record.created_ms = a->now_ms;
    record.subject = (char *)(uintptr_t)(publication->subject ? publication->subject : "");
    record.message = (char *)(uintptr_t)publication->message;
    record.alarm = (char *)(uintptr_t)(publication->alarm ? publication->alarm : "");
    record.structured = publication->structured;
    record.attributes = publication->attributes;
    record.n_attributes = publication->attribute_count;
    return out_up(distribute(a, &record, publication->reserved));
}
