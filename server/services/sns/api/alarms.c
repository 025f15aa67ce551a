#include "server/services/sns/api/alarms.h"

#include "proto/codec/json.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/migrations/state/levels.h"
#include "server/services/sns/api/alarm_rights.h"
#include "server/services/sns/api/names.h"
#include "server/services/sns/api/publish_write.h"

/* The notification for a state change. Every topic gets the same text. */
struct notification {
    const State__Settings *settings;
    const State__Alarm *alarm;
    struct buffer subject, message;
};

static int publish(struct apply *a, const struct notification *notification, const char *topic_arn,
                   size_t at)
{
    scope(text_free) char *id = apply_uuid(a, notification->alarm->version, at);
    scope(text_free) char *data = NULL, *summary = NULL;
    const struct publication publication = {
        .topic_arn = topic_arn,
        .id = id,
        .alarm = notification->alarm->name,
        .subject = (const char *)notification->subject.base,
        .message = (const char *)notification->message.base,
    };
    const char *error;
    bool is_refused = false;
    int r = apply_is_before(a, LEVEL_ALARM_RIGHTS)
                ? 0
                : topic_refuses_alarm(a->txn, notification->settings, topic_arn,
                                      notification->alarm->name, &is_refused);

    if (r == 0 && !is_refused)
        r = sns_publish(a, &publication);
    if (r < 0)
        return err_up(r);
    error = is_refused ? "\"The topic's policy does not allow " ALARMS_PRINCIPAL " to publish\""
            : r == PUBLISH_NO_TOPIC ? "\"Resource not found\""
            : r == PUBLISH_FULL     ? "\"Too many messages wait\""
                                    : NULL;
    summary = mem_format("%s action %s", error ? "Failed to execute" : "Successfully executed",
                         topic_arn);
    data = mem_format("{\"version\":\"1.0\",\"actionState\":\"%s\",\"error\":%s}",
                      error ? "Failed" : "Succeeded", error ? error : "null");
    return err_up(alarm_add_history(a, notification->alarm,
                                    STATE__ALARM_EVENT_KIND__ALARM_EVENT_ACTION, summary, data));
}

int alarm_note_undelivered(struct apply *a, const State__TopicMessage *message,
                           const char *subscription, const char *error)
{
    scope(alarm_record_free) State__Alarm *alarm = NULL;
    scope(buffer_fini) struct buffer data = {0};
    scope(text_free) char *topic = NULL;
    const State__Settings *settings;
    int r = *message->alarm ? table_alarm(a->txn, message->alarm, &alarm) : TABLE_ABSENT;

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    topic = topic_arn(settings, message->topic);
    buffer_append_text(&data, "{\"version\":\"1.0\",\"actionState\":\"Failed\",\"error\":");
    json_print_text(error, &data);
    buffer_append_text(&data, ",\"subscriptionArn\":");
    json_print_text(apply_text(a, "%s:%s", topic, subscription), &data);
    buffer_append_text(&data, "}");
    return err_up(alarm_add_history(
        a, alarm, STATE__ALARM_EVENT_KIND__ALARM_EVENT_ACTION,
        apply_text(a, "Failed to deliver the notification of action %s: %s", topic, error),
        buffer_text(&data)));
}

int alarm_notify_topics(struct apply *a, const struct alarm_change *change)
{
    const State__Alarm *alarm = change->alarm;
    struct alarm_actions actions = alarm_actions_of(alarm, alarm->state);
    scope(buffer_fini) struct buffer subject = {0}, message = {0};
    struct notification notification = {.alarm = alarm};
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0 || !alarm_actions_enabled(alarm))
        return err_up(r);
    alarm_subject(settings, alarm, &subject);
    alarm_message(settings, change, &message);
    buffer_text(&subject);
    buffer_text(&message);
    notification.settings = settings;
    notification.subject = subject;
    notification.message = message;
    for (size_t i = 0; i < actions.count && r == 0; i++)
        if (alarm_action_is_topic(actions.arns[i]))
            r = publish(a, &notification, actions.arns[i], i);
    return err_up(r);
}
