#include "server/services/sns/api/fan_out.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/filter.h"
#include "server/services/sns/api/messages.h"
#include "server/services/sns/api/names.h"
#include "server/services/sns/api/publish_write.h"
#include "server/services/sns/api/to_queue.h"
#include "server/services/sns/api/verdicts.h"

enum {
    MATCH_STEP_WORK = 4, /* For the slowest steps: a byte of dense JSON, or a `cidr`. */
    DELIVERY_WORK = 1000,
    COPIED_BYTES_PER_WORK = 4,
};

struct fan_out {
    struct apply *a;
    struct filter_input input;
    size_t budget, delivery_work;
    bool is_unfinished, is_parked;
    char last[SUBSCRIPTION_ID_CHARS + 1]; /* The last subscription that was handled. */
};

static enum event_pattern_result match(struct fan_out *fan_out,
                                       const State__Subscription *subscription)
{
    const State__FilterVerdicts *verdicts = fan_out->input.message->verdicts;
    size_t max_steps = (fan_out->budget - fan_out->a->fan_out_work) / MATCH_STEP_WORK, steps = 0;
    enum event_pattern_result result;

    if (verdicts && strcmp(subscription->id, verdicts->until) <= 0)
        return verdicts_reject(verdicts, subscription) ? EVENT_PATTERN_NO_MATCH
                                                       : EVENT_PATTERN_MATCH;
    result = subscription_match(subscription, &fan_out->input, max_steps, &steps);
    fan_out->a->fan_out_work += steps * MATCH_STEP_WORK;
    fan_out->is_unfinished = steps > max_steps;
    /* A policy that had only a small rest of the budget gets another try in the next command. */
    fan_out->is_parked = fan_out->is_unfinished && max_steps > FAN_OUT_WORK / MATCH_STEP_WORK / 2;
    return result;
}

static int offer(struct fan_out *fan_out, const State__Subscription *subscription)
{
    const State__TopicMessage *message = fan_out->input.message;
    struct apply *a = fan_out->a;
    bool is_wanted;

    fan_out->is_unfinished = a->fan_out_work >= fan_out->budget;
    is_wanted = !fan_out->is_unfinished && is_queue_recipient(subscription, message) &&
                match(fan_out, subscription) == EVENT_PATTERN_MATCH;
    if (fan_out->is_unfinished)
        return 0;
    snprintf(fan_out->last, sizeof fan_out->last, "%s", subscription->id);
    a->fan_out_work += SUBSCRIPTION_WORK + (is_wanted ? fan_out->delivery_work : 0);
    return is_wanted ? err_up(deliver_to_queue(a, subscription, message)) : 0;
}

static int store_rest(struct fan_out *fan_out)
{
    State__TopicMessage rest = *fan_out->input.message;
    struct apply *a = fan_out->a;
    struct state_timer timer;
    int r = is_for_queues(&rest) ? 0 : messages_admit_for_queues(a, &rest);

    if (r != 0)
        return out_up(r);
    if (*fan_out->last)
        rest.resume_after = fan_out->last;
    rest.resume_ms = fan_out->is_parked ? PARKED_MS : MAX(a->now_ms, 1);
    r = messages_put(a, &rest);
    timer = fan_out_timer(&rest);
    return r < 0 ? err_up(r) : err_up(state_timer_set(a->txn, &timer, true));
}

/* Deliver until the budget is spent, and store the message if subscriptions remain. */
static int run(struct apply *a, const State__TopicMessage *message, size_t budget)
{
    size_t bytes = state__topic_message__get_packed_size(message);
    struct fan_out fan_out = {
        .a = a,
        .input.message = message,
        .budget = budget,
        /* A structured message is parsed for each delivery. */
        .delivery_work = DELIVERY_WORK + (message->structured ? bytes * MATCH_STEP_WORK
                                                              : bytes / COPIED_BYTES_PER_WORK),
    };
    scope(scan_fini) struct scan scan = scan_subscriptions(a->txn, message->topic);
    const State__Subscription *subscription;

    scan.key = key_texts(message->topic, message->resume_after);
    while (!fan_out.is_unfinished && scan_next(&scan, &subscription))
        scan.error = offer(&fan_out, subscription);
    filter_input_fini(&fan_out.input);
    if (scan.error < 0 || !fan_out.is_unfinished)
        return err_up(scan.error);
    return out_up(store_rest(&fan_out));
}

int fan_out_begin(struct apply *a, const State__TopicMessage *message)
{
    return out_up(
        run(a, message, apply_is_before(a, LEVEL_FAN_OUT_IN_STEPS) ? SIZE_MAX : FAN_OUT_WORK));
}

static int resume(struct apply *a, const State__TopicMessage *record,
                  State__FilterVerdicts *verdicts)
{
    const struct state_timer timer = fan_out_timer(record);
    State__TopicMessage message = *record;
    int r = state_timer_set(a->txn, &timer, false);

    if (r == 0)
        r = messages_remove(a, record);
    message.verdicts = verdicts;
    a->fan_out_work += DELIVERY_WORK;
    return r < 0 ? err_up(r) : err_up(run(a, &message, FAN_OUT_WORK));
}

int fan_out_resume(struct apply *a, const struct state_timer *timer)
{
    scope(topic_message_record_free) State__TopicMessage *record = NULL;
    int r = table_get(a->txn, &topic_message_table, key_number(timer->seq), &record);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return err_up(resume(a, record, record->verdicts));
}

int fan_out_unpark(struct apply *a, State__FilterVerdicts *verdicts)
{
    scope(topic_message_record_free) State__TopicMessage *record = NULL;
    int r = table_get(a->txn, &topic_message_table, key_number(verdicts->message_seq), &record);

    if (r != 0 || record->resume_ms != PARKED_MS)
        return r < 0 ? err_up(r) : 0;
    return err_up(resume(a, record, verdicts));
}
