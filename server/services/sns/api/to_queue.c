#include "server/services/sns/api/to_queue.h"

#include "server/services/sns/api/alarms.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/envelope.h"
#include "server/services/sns/api/names.h"
#include "server/services/sqs/api/bounds.h"
#include "server/services/sqs/api/send_write.h"

/* A topic message's attributes, converted to a queue message's. The strings are borrowed. */
struct raw_attributes {
    Sqs__MessageAttribute entries[QUEUE_MESSAGE_ATTRIBUTES], *list[QUEUE_MESSAGE_ATTRIBUTES];
    Sqs__MessageAttributeValue values[QUEUE_MESSAGE_ATTRIBUTES];
};

static void convert(const State__TopicMessage *message, struct raw_attributes *out)
{
    for (size_t i = 0; i < message->n_attributes; i++) {
        const Sns__MessageAttributeValue *from = message->attributes[i]->value;
        Sqs__MessageAttributeValue *value = &out->values[i];

        sqs__message_attribute_value__init(value);
        if (from) {
            value->data_type = from->data_type;
            value->string_value = from->string_value;
            value->has_binary_value = from->has_binary_value;
            value->binary_value = from->binary_value;
        }
        sqs__message_attribute__init(&out->entries[i]);
        out->entries[i].name = message->attributes[i]->name;
        out->entries[i].value = value;
        out->list[i] = &out->entries[i];
    }
}

static int send_to(struct apply *a, const State__Subscription *to, const char *topic,
                   const State__TopicMessage *message, const struct queue_sending *sending)
{
    const struct queue_sender sender = {.service = "sns.amazonaws.com", .source_arn = topic};
    const char *error;
    int r = sqs_send(a, to->endpoint, &sender, sending, &error);

    if (r <= 0)
        return err_up(r);
    r = sqs_note_undelivered(a, to->endpoint, topic, error);
    return err_up(r < 0 ? r : alarm_note_undelivered(a, message, to->id, error));
}

static int send_raw(struct apply *a, const State__Subscription *to, const char *topic,
                    const State__TopicMessage *message, const char *text)
{
    struct raw_attributes attributes;

    if (message->n_attributes > QUEUE_MESSAGE_ATTRIBUTES)
        return err_up(sqs_note_undelivered(
            a, to->endpoint, topic,
            apply_text(a, "A raw message may have %d attributes.", QUEUE_MESSAGE_ATTRIBUTES)));
    convert(message, &attributes);
    return err_up(send_to(a, to, topic, message,
                          &(struct queue_sending){.body = text,
                                                  .attributes = attributes.list,
                                                  .attribute_count = message->n_attributes}));
}

/* The signature and URLs are empty, because each manager would compute different ones. Typed
 * consumers require the members to be present. */
static int send_wrapped(struct apply *a, const State__Subscription *to, const char *topic,
                        const State__TopicMessage *message, const char *text)
{
    struct envelope envelope = {.type = "Notification",
                                .topic_arn = topic,
                                .subject = *message->subject ? message->subject : NULL,
                                .text = text};
    scope(buffer_fini) struct buffer body = {0};

    if (!apply_is_before(a, LEVEL_FULL_ENVELOPES))
        envelope.signature = envelope.signer_url = envelope.unsubscribe_url = "";
    envelope_print(&envelope, message, &body);
    return err_up(
        send_to(a, to, topic, message, &(struct queue_sending){.body = buffer_text(&body)}));
}

int deliver_to_queue(struct apply *a, const State__Subscription *subscription,
                     const State__TopicMessage *message)
{
    scope(text_free) char *topic = NULL, *text = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    topic = topic_arn(settings, subscription->topic);
    text = envelope_text(message, subscription->protocol);
    return err_up(subscription_is_raw(subscription)
                      ? send_raw(a, subscription, topic, message, text)
                      : send_wrapped(a, subscription, topic, message, text));
}
