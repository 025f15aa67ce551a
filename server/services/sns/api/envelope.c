#include "server/services/sns/api/envelope.h"

#include <jansson.h>

#include "proto/codec/json.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/timestamp.h"

char *envelope_text(const State__TopicMessage *message, const char *protocol)
{
    json_t *texts = message->structured ? json_loads(message->message, 0, NULL) : NULL;
    const char *text = json_string_value(json_object_get(texts, protocol));
    char *copy;

    if (!text)
        text = json_string_value(json_object_get(texts, "default"));
    copy = mem_string(text ? text : message->message);
    json_decref(texts);
    return copy;
}

static void add(struct buffer *out, const char *name, const char *value)
{
    if (!value)
        return;
    buffer_append_format(out, "%s\"%s\" : ", out->len > 2 ? ",\n  " : "  ", name);
    json_print_text(value, out);
}

static void add_attributes(struct buffer *out, const State__TopicMessage *message)
{
    size_t count = 0;

    for (size_t i = 0; i < message->n_attributes; i++) {
        const Sns__MessageAttribute *attribute = message->attributes[i];
        const Sns__MessageAttributeValue *value = attribute->value;
        scope(buffer_fini) struct buffer binary = {0};

        if (!attribute->name || !value || !value->data_type ||
            (!value->has_binary_value && !value->string_value))
            continue; /* Apply must tolerate any input. */
        if (value->has_binary_value)
            base64_append((struct bytes){value->binary_value.data, value->binary_value.len},
                          &binary);
        buffer_append_text(out, count++ == 0 ? ",\n  \"MessageAttributes\" : {\n    " : ",\n    ");
        json_print_text(attribute->name, out);
        buffer_append_text(out, " : {\"Type\":");
        json_print_text(value->data_type, out);
        buffer_append_text(out, ",\"Value\":");
        json_print_text(value->has_binary_value ? buffer_text(&binary) : value->string_value, out);
        buffer_append_text(out, "}");
    }
    if (count > 0)
        buffer_append_text(out, "\n  }");
}

void envelope_print(const struct envelope *envelope, const State__TopicMessage *message,
                    struct buffer *out)
{
    scope(buffer_fini) struct buffer time = {0};

    timestamp_print((int64_t)message->created_ms, &time);
    buffer_append_text(out, "{\n");
    add(out, "Type", envelope->type);
    add(out, "MessageId", message->id);
    add(out, "Token", envelope->token);
    add(out, "TopicArn", envelope->topic_arn);
    add(out, "Subject", envelope->subject);
    add(out, "Message", envelope->text);
    add(out, "SubscribeURL", envelope->subscribe_url);
    add(out, "Timestamp", buffer_text(&time));
    add(out, "SignatureVersion", envelope->signature ? "2" : NULL);
    add(out, "Signature", envelope->signature);
    add(out, "SigningCertURL", envelope->signer_url);
    add(out, "UnsubscribeURL", envelope->unsubscribe_url);
    add_attributes(out, message);
    buffer_append_text(out, "\n}");
}
