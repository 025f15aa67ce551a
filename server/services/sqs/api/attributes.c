#include "server/services/sqs/api/attributes.h"

#include <jansson.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "server/api/kms/keys.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/policy/policy.h"
#include "server/services/sqs/api/errors.h"
#include "server/services/sqs/api/names.h"

enum {
    DAY_S = 24 * 60 * 60,
    NUMBER_DIGITS = 10,
    RECEIVES_DEFAULT = 10,
    RECEIVES_MAX = 1000,
    SOURCES_MAX = 10,
    ARN_CHARS = 200,
};

SCOPED(json_t *, json_decref);

struct attribute;

/* Return NULL, or an error message that the caller frees. */
typedef char *attribute_setter(const struct attribute *attribute, State__Queue *queue,
                               const char *value);
typedef char *attribute_getter(const struct attribute *attribute, const State__Queue *queue);

struct attribute {
    const char *name;
    attribute_setter *set;
    attribute_getter *get;
    size_t offset;        /* Offset of the field in the record. */
    uint32_t min, max;    /* Range of a number. A stored value below `min` means unset. */
    const char *off, *on; /* The two values of a switch. */
    bool fifo_only;
};

/* ---- numbers and switches */

static bool read_number(const char *text, uint32_t min, uint32_t max, uint32_t *out)
{
    size_t digits = strspn(text, "0123456789");
    unsigned long long number = number_prefix(text);

    if (digits == 0 || digits > NUMBER_DIGITS || text[digits] || number < min || number > max)
        return false;
    *out = (uint32_t)number;
    return true;
}

static char *set_number(const struct attribute *attribute, State__Queue *queue, const char *value)
{
    return read_number(value, attribute->min, attribute->max,
                       &message_member(queue, uint32_t, attribute->offset))
               ? NULL
               : mem_format("it must be a number from %u to %u", attribute->min, attribute->max);
}

static char *get_number(const struct attribute *attribute, const State__Queue *queue)
{
    uint32_t number = message_const_member(queue, uint32_t, attribute->offset);

    return number < attribute->min ? NULL : mem_format("%u", number);
}

static char *set_switch(const struct attribute *attribute, State__Queue *queue, const char *value)
{
    bool is_on = strcasecmp(value, attribute->on) == 0;

    if (!is_on && strcasecmp(value, attribute->off) != 0)
        return mem_format("it must be %s or %s", attribute->off, attribute->on);
    message_member(queue, protobuf_c_boolean, attribute->offset) = is_on;
    return NULL;
}

static char *get_switch(const struct attribute *attribute, const State__Queue *queue)
{
    bool is_on = message_const_member(queue, protobuf_c_boolean, attribute->offset);

    return mem_string(is_on ? attribute->on : attribute->off);
}

static char *set_fifo(const struct attribute *attribute, State__Queue *queue, const char *value)
{
    (void)attribute;
    return strcasecmp(value, queue->fifo ? "true" : "false") == 0
               ? NULL
               : mem_string(
                     "it must be true if the queue name ends with .fifo, and false otherwise");
}

static char *get_fifo(const struct attribute *attribute, const State__Queue *queue)
{
    (void)attribute;
    return queue->fifo ? mem_string("true") : NULL;
}

static char *set_key(const struct attribute *attribute, State__Queue *queue, const char *value)
{
    (void)attribute;
    if (*value && !aws_key_matches("sqs", value))
        return mem_string(AWS_KEY_EXPECTED("sqs"));
    message_set_text(&queue->kms_key, mem_string(value));
    return NULL;
}

/* ---- policies */

static char *get_text(const struct attribute *attribute, const State__Queue *queue)
{
    const char *text = message_const_member(queue, char *, attribute->offset);

    return *text ? mem_string(text) : NULL;
}

static char *set_policy(const struct attribute *attribute, State__Queue *queue, const char *value)
{
    scope(policy_free) struct policy *policy = NULL;
    char *error = NULL;

    (void)attribute;
    if (strlen(value) > 4 * (size_t)QUEUE_POLICY_BYTES)
        return mem_format("it must have at most %d characters", QUEUE_POLICY_BYTES);
    if (*value &&
        policy_parse((struct bytes){value, strlen(value)}, POLICY_RESOURCE, &policy, &error) != 0)
        return error;
    if (policy && policy_chars(policy) > QUEUE_POLICY_BYTES)
        return mem_format("it must have at most %d characters, excluding whitespace",
                          QUEUE_POLICY_BYTES);
    message_set_text(&queue->policy, mem_string(value));
    return NULL;
}

static bool read_arn(const json_t *value, struct queue_name *out)
{
    const char *arn = json_string_value(value);

    return arn && strlen(arn) <= ARN_CHARS && queue_name_of_arn(arn, out);
}

/* SQS accepts maxReceiveCount as a number or a string. */
static bool read_receives(const json_t *value, uint32_t *out)
{
    json_int_t number = value ? json_integer_value(value) : RECEIVES_DEFAULT;

    if (json_is_string(value))
        return read_number(json_string_value(value), 1, RECEIVES_MAX, out);
    *out = (uint32_t)number;
    return number >= 1 && number <= RECEIVES_MAX;
}

static char *set_redrive(const struct attribute *attribute, State__Queue *queue, const char *value)
{
    scope(json_decref) json_t *policy = json_loads(value, 0, NULL);
    const json_t *arn = json_object_get(policy, "deadLetterTargetArn");
    const json_t *receives = json_object_get(policy, "maxReceiveCount");
    struct queue_name target;
    uint32_t max = 0;

    (void)attribute;
    if (*value) {
        if (!read_arn(arn, &target) || json_object_size(policy) != (receives ? 2 : 1))
            return mem_string("it must be a JSON object with deadLetterTargetArn (a queue ARN) and "
                              "maxReceiveCount");
        if (!read_receives(receives, &max))
            return mem_format("maxReceiveCount must be from 1 to %d", RECEIVES_MAX);
        if (strcmp(target.text, queue->name) == 0 || queue_name_is_fifo(target.text) != queue->fifo)
            return mem_format("the dead letter queue must be another %s queue",
                              queue->fifo ? "FIFO" : "standard");
    }
    message_set_text(&queue->dead_letter_arn, mem_string(arn ? json_string_value(arn) : ""));
    queue->max_receives = max;
    return NULL;
}

static char *get_redrive(const struct attribute *attribute, const State__Queue *queue)
{
    scope(json_decref) json_t *policy =
        json_pack("{ss si}", "deadLetterTargetArn", queue->dead_letter_arn, "maxReceiveCount",
                  (int)queue->max_receives);

    (void)attribute;
    return *queue->dead_letter_arn ? json_dumps(policy, JSON_COMPACT) : NULL;
}

static bool permits(const json_t *policy, const char *permission)
{
    const char *actual = json_string_value(json_object_get(policy, "redrivePermission"));

    return actual && strcmp(actual, permission) == 0;
}

static bool is_allow_policy(const json_t *policy)
{
    const json_t *sources = json_object_get(policy, "sourceQueueArns");
    size_t count = json_array_size(sources);
    struct queue_name name;

    if (json_object_size(policy) != (sources ? 2 : 1))
        return false;
    if (!permits(policy, "byQueue"))
        return count == 0 && (permits(policy, "allowAll") || permits(policy, "denyAll"));
    for (size_t i = 0; i < count; i++)
        if (!read_arn(json_array_get(sources, i), &name))
            return false;
    return count > 0 && count <= SOURCES_MAX;
}

static char *set_allow(const struct attribute *attribute, State__Queue *queue, const char *value)
{
    scope(json_decref) json_t *policy = json_loads(value, 0, NULL);

    (void)attribute;
    if (*value && (strlen(value) > QUEUE_POLICY_BYTES || !is_allow_policy(policy)))
        return mem_format("it must be a JSON object whose redrivePermission is allowAll, denyAll, "
                          "or byQueue with 1 to %d sourceQueueArns",
                          SOURCES_MAX);
    message_set_text(&queue->redrive_allow_policy, mem_string(value));
    return NULL;
}

bool queue_accepts_dead_letters(const State__Queue *queue, const char *source)
{
    scope(json_decref) json_t *policy = json_loads(queue->redrive_allow_policy, 0, NULL);
    const json_t *sources = json_object_get(policy, "sourceQueueArns");
    struct queue_name name;

    for (size_t i = 0; i < json_array_size(sources); i++)
        if (read_arn(json_array_get(sources, i), &name) && strcmp(name.text, source) == 0)
            return true;
    return !policy || permits(policy, "allowAll");
}

/* ---- attribute table */

#define AT(member)               .offset = offsetof(State__Queue, member)
#define NUMBER(member, from, to) set_number, get_number, AT(member), .min = (from), .max = (to)
#define SWITCH(member, no, yes)  set_switch, get_switch, AT(member), .off = (no), .on = (yes)

static const struct attribute attributes[] = {
    {"VisibilityTimeout", NUMBER(visibility_s, 0, QUEUE_VISIBILITY_S)},
    {"MaximumMessageSize", NUMBER(message_bytes, 1024, QUEUE_MESSAGE_BYTES)},
    {"MessageRetentionPeriod", NUMBER(retention_s, 60, 14 * DAY_S)},
    {"DelaySeconds", NUMBER(delay_s, 0, QUEUE_DELAY_S)},
    {"ReceiveMessageWaitTimeSeconds", NUMBER(wait_s, 0, QUEUE_WAIT_S)},
    {"Policy", set_policy, get_text, AT(policy)},
    {"RedrivePolicy", .set = set_redrive, .get = get_redrive},
    {"RedriveAllowPolicy", set_allow, get_text, AT(redrive_allow_policy)},
    {"SqsManagedSseEnabled", SWITCH(managed_sse, "false", "true")},
    {"KmsMasterKeyId", set_key, get_text, AT(kms_key)},
    {"KmsDataKeyReusePeriodSeconds", NUMBER(key_reuse_s, 60, DAY_S)},
    {"FifoQueue", .set = set_fifo, .get = get_fifo},
    {"ContentBasedDeduplication", SWITCH(deduplicates_content, "false", "true"), .fifo_only = true},
    {"DeduplicationScope", SWITCH(deduplicates_by_group, "queue", "messageGroup"),
     .fifo_only = true},
    {"FifoThroughputLimit", SWITCH(throughput_by_group, "perQueue", "perMessageGroupId"),
     .fifo_only = true},
    {"CaisMaximumQueueSize", NUMBER(queue_bytes, 1024, QUEUE_BYTES_MAX)},
};

const char *queue_attribute_name(size_t index)
{
    return index < sizeof attributes / sizeof *attributes ? attributes[index].name : NULL;
}

/* Return NULL if this type of queue has no such attribute. */
static const struct attribute *find(const State__Queue *queue, const char *name)
{
    for (size_t i = 0; i < sizeof attributes / sizeof *attributes; i++)
        if (strcmp(attributes[i].name, name) == 0 && (queue->fifo || !attributes[i].fifo_only))
            return &attributes[i];
    return NULL;
}

State__Queue *queue_record_new(const char *name)
{
    State__Queue *queue = (State__Queue *)message_new(&state__queue__descriptor);

    message_set_text(&queue->name, mem_string(name));
    queue->fifo = queue_name_is_fifo(name);
    queue->visibility_s = 30;
    queue->retention_s = 4 * DAY_S;
    queue->message_bytes = QUEUE_MESSAGE_BYTES;
    return queue;
}

Command__Problem *queue_attribute_set(State__Queue *queue, const char *name, const char *value)
{
    const struct attribute *attribute = find(queue, name);
    scope(text_free) char *error = attribute ? attribute->set(attribute, queue, value) : NULL;

    if (!attribute)
        return queue_problem(SQS_ATTRIBUTE_NAME,
                             "Unknown Attribute %.64s: it cannot be set for a %s queue.", name,
                             queue->fifo ? "FIFO" : "standard");
    return error ? queue_problem(SQS_ATTRIBUTE_VALUE, "Invalid value for the parameter %s: %s.",
                                 name, error)
                 : NULL;
}

Command__Problem *queue_attributes_set(State__Queue *queue, Ecs__MapEntry *const *entries,
                                       size_t count)
{
    Command__Problem *problem = NULL;

    for (size_t i = 0; i < count && !problem; i++)
        problem = queue_attribute_set(queue, entries[i]->key ? entries[i]->key : "",
                                      entries[i]->value ? entries[i]->value : "");
    return problem;
}

char *queue_attribute_get(const State__Queue *queue, const char *name)
{
    const struct attribute *attribute = find(queue, name);

    return attribute && attribute->get ? attribute->get(attribute, queue) : NULL;
}
