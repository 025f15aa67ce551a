#include "server/api/sns/fan_out.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

#include "server/api/sns/attributes.h"
#include "server/api/sns/filter.h"
#include "server/api/sns/messages.h"
#include "server/api/sns/names.h"
#include "server/api/sns/to_queue.h"
#include "server/api/sqs/tables_write.h"

/* Work is counted in pattern matching steps of about 25 ns. These numbers determine what apply
 * does, so changing one needs a new level. */
enum {
    COMMAND_STEPS = 1 << 19,
    DELIVERY_STEPS = 1000,
    COPIED_BYTES_PER_STEP = 4,
};

struct fan_out {
    struct apply *a;
    struct filter_input input;
    size_t delivery_steps;
    size_t budget, spent;
    bool must_advance; /* Handle the next subscription regardless of cost. */
    bool is_unfinished;
    char last[SUBSCRIPTION_ID_CHARS + 1]; /* The last subscription that was handled. */
};

static int offer(struct fan_out *fan_out, const State__Subscription *subscription)
{
    const State__TopicMessage *message = fan_out->input.message;
    const char *filter =
        attributes_get(subscription->attributes, subscription->n_attributes, "FilterPolicy");
    size_t max_steps = fan_out->must_advance ? SIZE_MAX : fan_out->budget;
    enum event_pattern_result result = EVENT_PATTERN_MATCH;
    int r = 0;

    if (!protocol_is_queue(subscription->protocol) ||
        (message->seq && subscription->confirmed_seq > message->seq))
        return 0;
    if (filter)
        result = filter_match(filter, subscription_filters_body(subscription), &fan_out->input,
                              max_steps, &fan_out->spent);
    if (result == EVENT_PATTERN_MATCH)
        fan_out->spent += fan_out->delivery_steps;
    fan_out->is_unfinished = fan_out->spent > max_steps;
    if (fan_out->is_unfinished)
        return 0;
    if (result == EVENT_PATTERN_MATCH)
        r = deliver_to_queue(fan_out->a, subscription, message);
    fan_out->must_advance = false;
    snprintf(fan_out->last, sizeof fan_out->last, "%s", subscription->id);
    return err_up(r);
}

/* Deliver until the budget is spent, and store the message if subscriptions remain. */
static int run(struct apply *a, const State__TopicMessage *message, size_t budget)
{
    State__TopicMessage rest = *message;
    struct queue_timer timer;
    struct fan_out fan_out = {
        .a = a,
        .input.message = message,
        .delivery_steps =
            DELIVERY_STEPS + state__topic_message__get_packed_size(message) / COPIED_BYTES_PER_STEP,
        .budget = budget,
        .must_advance = is_for_queues(message),
    };
    scope(scan_fini) struct scan scan = scan_subscriptions(a->txn, message->topic);
    const State__Subscription *subscription;
    int r;

    scan.key = key_texts(message->topic, message->resume_after);
    while (!fan_out.is_unfinished && scan_next(&scan, &subscription))
        scan.error = offer(&fan_out, subscription);
    filter_input_fini(&fan_out.input);
    if (scan.error < 0 || !fan_out.is_unfinished)
        return err_up(scan.error);
    rest.resume_after = fan_out.last;
    rest.resume_ms = MAX(a->now_ms, 1);
    r = messages_put(a, &rest);
    timer = fan_out_timer(&rest);
    return r < 0 ? err_up(r) : err_up(table_set_queue_timer(a->txn, &timer, true));
}

int fan_out_begin(struct apply *a, const State__TopicMessage *message, size_t share)
{
    return err_up(run(a, message, share ? COMMAND_STEPS / share : SIZE_MAX));
}

int fan_out_resume(struct apply *a, const struct queue_timer *timer)
{
    scope(topic_message_record_free) State__TopicMessage *record = NULL;
    int r = table_get(a->txn, &topic_message_table, key_number(timer->message_seq), &record);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = table_set_queue_timer(a->txn, timer, false);
    if (r == 0)
        r = messages_remove(a, record);
    return r < 0 ? err_up(r) : err_up(run(a, record, COMMAND_STEPS));
}
