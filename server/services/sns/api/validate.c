/* Validates Simple Notification Service requests (sns.proto). */
#include <jansson.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/sns.h"
#include "proto/sns.pb-c.h"
#include "server/base/text.h"
#include "server/services/sns/api/api.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/names.h"

enum { SUBJECT_CHARS = 100, ATTRIBUTE_NAME_CHARS = 256, BATCH_ID_CHARS = 80 };

#define check_invalid(check, ...) check_parameter(check, "Invalid parameter: " __VA_ARGS__)

/* ---- topics */

static void check_topic_arn(struct check *check, const char *arn)
{
    struct topic_reference reference;

    if (!topic_reference_parse(arn, &reference) || *reference.subscription)
        check_invalid(check, "TopicArn");
}

static void check_topic_attribute(struct check *check, const char *name, const char *value)
{
    scope(text_free) char *error = topic_attribute_problem(name ? name : "", value ? value : "");

    if (error)
        check_invalid(check, "Attributes Reason: " QUOTED ": %s", name ? name : "", error);
}

static void check_topic_entry(struct check *check, const void *message)
{
    const Ecs__MapEntry *entry = message;

    check_topic_attribute(check, entry->key, entry->value);
}

static void check_topic_name(struct check *check, const char *name)
{
    size_t len = name ? strlen(name) : 0;

    if (len > 5 && strcmp(name + len - 5, ".fifo") == 0)
        check_invalid(check, "Topic Name: Cais has no FIFO topics");
    if (!name || !topic_name_is_valid(name))
        check_invalid(check, "Topic Name");
}

static void check_set_topic_attribute(struct check *check, const void *message)
{
    const Sns__SetTopicAttributesRequest *request = message;

    check_topic_attribute(check, request->attribute_name, request->attribute_value);
}

/* ---- subscriptions */

static bool is_not_aws_only(const char *protocol)
{
    return !text_in_list(protocol, CHOICES("lambda", "sms", "application", "firehose"));
}

static void check_subscription(struct check *check, const void *message)
{
    const Sns__SubscribeRequest *request = message;
    scope(text_free) char *error = endpoint_problem(request->protocol, request->endpoint);

    if (!error)
        error = subscription_attributes_problem(request->protocol, request->attributes,
                                                request->n_attributes);
    if (error)
        check_invalid(check, "%s", error);
}

static void check_subscription_arn(struct check *check, const char *arn)
{
    struct topic_reference reference;

    if (!topic_reference_parse(arn, &reference) || !*reference.subscription)
        check_invalid(check, "SubscriptionId");
}

/* ---- messages */

/* The subject becomes an email header. */
static bool is_one_line(const char *text)
{
    while (*text >= ' ' && *text <= '~')
        text++;
    return !*text;
}

static const struct field_rule content_rules[] = {
    {"message", .missing = "Invalid parameter: Empty message"},
    {"subject", .max = SUBJECT_CHARS, .error = "Invalid parameter: Subject"},
    {"subject", .valid = is_one_line,
     .error = "Invalid parameter: Subject: it must be one line of ASCII"},
    {"message_structure", .choices = CHOICES("", "json"),
     .error = "Invalid parameter: Message Structure - it must be json, or omitted"},
    {0},
};

static void check_structure(struct check *check, const char *structure, const char *message)
{
    json_t *texts;

    if (!structure || !*structure)
        return;
    texts = json_loads(message ? message : "", JSON_REJECT_DUPLICATES, NULL);
    if (!json_is_string(json_object_get(texts, "default")))
        check_invalid(check, "Message Structure - No default entry in JSON message body");
    json_decref(texts);
}

static bool has_type(const char *type, const char *known)
{
    size_t len = strlen(known);

    return strncmp(type, known, len) == 0 && (!type[len] || type[len] == '.');
}

static bool is_number(const char *text)
{
    json_t *number = json_loads(text, JSON_DECODE_ANY, NULL);
    bool is_valid = json_is_number(number);

    json_decref(number);
    return is_valid;
}

static size_t check_attribute(struct check *check, const Sns__MessageAttribute *attribute)
{
    const Sns__MessageAttributeValue *value = attribute->value;
    const char *name = attribute->name ? attribute->name : "";
    const char *type = value && value->data_type ? value->data_type : "";
    const char *text = value && value->string_value ? value->string_value : "";
    size_t binary = value && value->has_binary_value ? value->binary_value.len : 0;

    if (!*name || strlen(name) > ATTRIBUTE_NAME_CHARS)
        check_invalid(check, "MessageAttributes: a name must have 1 to %d characters",
                      ATTRIBUTE_NAME_CHARS);
    if (!has_type(type, "String") && !has_type(type, "Number") && !has_type(type, "Binary"))
        check_invalid(check,
                      "The message attribute '" QUOTED "' has an invalid message attribute type, "
                      "the set of supported type prefixes is Binary, Number, and String.",
                      name);
    if (has_type(type, "Binary") ? binary == 0 || *text : !*text || binary > 0)
        check_invalid(check,
                      "The message attribute '" QUOTED "' must contain non-empty message "
                      "attribute value for message attribute type '" QUOTED "'.",
                      name, type);
    if (has_type(type, "Number") && !is_number(text))
        check_invalid(check, "Could not cast message attribute '" QUOTED "' value to number.",
                      name);
    return strlen(name) + strlen(type) + strlen(text) + binary;
}

struct content {
    const char *message, *structure;
    Sns__MessageAttribute *const *attributes;
    size_t attribute_count;
};

/* Return the number of bytes that count towards the size limit. */
static size_t check_content(struct check *check, const struct content *content)
{
    size_t bytes = content->message ? strlen(content->message) : 0;

    check_structure(check, content->structure, content->message);
    for (size_t i = 0; i < content->attribute_count; i++)
        bytes += check_attribute(check, content->attributes[i]);
    if (bytes > LIMIT_TOPIC_MESSAGE_BYTES)
        check_invalid(check, "Message too long");
    return bytes;
}

static void check_publish(struct check *check, const void *message)
{
    const Sns__PublishRequest *request = message;
    const struct content content = {request->message, request->message_structure,
                                    request->message_attributes, request->n_message_attributes};

    if (request->topic_arn && request->target_arn)
        check_invalid(check, "Only one of TopicArn and TargetArn can be given");
    check_topic_arn(check, request->topic_arn ? request->topic_arn : request->target_arn);
    check_rules(check, NULL, content_rules, message);
    check_content(check, &content);
}

static void check_batch_id(struct check *check, const Sns__PublishBatchRequest *request, size_t at)
{
    const char *id = request->publish_batch_request_entries[at]->id;
    size_t len = id ? strlen(id) : 0;

    if (len == 0 || len > BATCH_ID_CHARS || strspn(id, ALPHANUMERIC "-_") != len)
        check_named(check, "InvalidBatchEntryId",
                    "The Id of a batch entry in the batch request contains an impermissible "
                    "character: it must have 1 to 80 letters, digits, hyphens and underscores.");
    for (size_t i = 0; i < at && !check->problem; i++)
        if (strcmp(request->publish_batch_request_entries[i]->id, id) == 0)
            check_named(check, "BatchEntryIdsNotDistinct",
                        "Two or more batch entries in the request have the same Id.");
}

static void check_publish_batch(struct check *check, const void *message)
{
    const Sns__PublishBatchRequest *request = message;
    size_t count = request->n_publish_batch_request_entries, bytes = 0;

    for (size_t i = 0; i < count && !check->problem; i++) {
        const Sns__PublishBatchRequestEntry *entry = request->publish_batch_request_entries[i];
        const struct content content = {entry->message, entry->message_structure,
                                        entry->message_attributes, entry->n_message_attributes};

        check_batch_id(check, request, i);
        check_rules(check, NULL, content_rules, &entry->base);
        bytes += check_content(check, &content);
    }
    if (bytes > LIMIT_TOPIC_MESSAGE_BYTES)
        check_named(check, "BatchRequestTooLong",
                    "The length of all the messages put together is more than the limit.");
}

const struct field_rule topic_rules[] = {
    {"topic_arn", .except = "Publish", .text = check_topic_arn},
    {"resource_arn", .text = check_topic_arn},
    {"subscription_arn", .text = check_subscription_arn},
    {"name", .text = check_topic_name},
    {"attributes", .only = "CreateTopic", .check = check_topic_entry},
    {.only = "SetTopicAttributes", .check = check_set_topic_attribute},
    {"protocol", .valid = is_not_aws_only,
     .error = "Invalid parameter: Protocol Reason: Cais does not deliver to {value}. It supports "
              "sqs, http, https, email and email-json."},
    {"protocol", .required = true,
     .choices = CHOICES("sqs", "http", "https", "email", "email-json"),
     .error = "Invalid parameter: Amazon SNS does not support this protocol string: {value}"},
    {.only = "Subscribe", .check = check_subscription},
    {"token", .only = "ConfirmSubscription", .required = true, .error = "Invalid parameter: Token"},
    {"attribute_name", .required = true, .error = "Invalid parameter: AttributeName"},
    {.only = "Publish", .check = check_publish},
    {"publish_batch_request_entries", .error_name = "EmptyBatchRequest",
     .missing = "The batch request doesn't contain any entries."},
    {"publish_batch_request_entries", .max = LIMIT_PUBLISH_BATCH,
     .error_name = "TooManyEntriesInBatchRequest",
     .error = "The batch request contains more entries than permissible: {max}."},
    {.only = "PublishBatch", .check = check_publish_batch},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS},
    {0},
};
