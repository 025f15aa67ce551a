#include "server/services/sns/api/attributes.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/sns.h"
#include "server/api/kms/keys.h"
#include "server/base/mem.h"
#include "server/policy/policy.h"
#include "server/services/sns/api/filter.h"
#include "server/services/sqs/api/names.h"

enum { DISPLAY_NAME_CHARS = 100, MEMBER_CHARS = 32 };

static bool is_same(const char *one, const char *other)
{
    return strcmp(one, other) == 0;
}

/* ---- attribute lists */

const char *attributes_get(Ecs__MapEntry *const *entries, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (entries[i]->key && is_same(entries[i]->key, name))
            return entries[i]->value;
    return NULL;
}

/* Return whether this value has the same effect as not setting the attribute. */
static bool has_no_effect(const char *name, const char *value)
{
    if (!value || !*value)
        return true;
    return !is_same(name, "DisplayName") &&
           (is_same(value, "false") || is_same(value, "0") || is_same(value, "{}"));
}

void attributes_put(const struct attribute_list *list, const char *name, const char *value)
{
    Ecs__MapEntry **entries = *list->entries, *entry;
    size_t kept = 0;

    if (!name) /* Only in a request that was not validated. */
        return;
    for (size_t i = 0; i < *list->count; i++) {
        if (is_same(entries[i]->key, name))
            ecs__map_entry__free_unpacked(entries[i], NULL);
        else
            entries[kept++] = entries[i];
    }
    *list->count = kept;
    if (has_no_effect(name, value))
        return;
    entry = (Ecs__MapEntry *)message_new(&ecs__map_entry__descriptor);
    entry->key = mem_string(name);
    entry->value = mem_string(value);
    *list->entries = mem_resize(entries, kept + 1, sizeof *entries);
    (*list->entries)[(*list->count)++] = entry;
}

/* ---- topics */

static char *display_name_problem(const char *value)
{
    return strlen(value) > DISPLAY_NAME_CHARS
               ? mem_format("it must have at most %d characters", DISPLAY_NAME_CHARS)
               : NULL;
}

static char *policy_problem(const char *value)
{
    struct policy *policy = NULL;
    char *error = NULL;

    policy_parse((struct bytes){value, strlen(value)}, POLICY_RESOURCE, &policy, &error);
    policy_free(policy);
    return error;
}

static char *topic_deliveries_problem(const char *value)
{
    struct delivery_policy policy = delivery_policy_http;

    return delivery_policy_parse(value, true, &policy);
}

static char *signature_problem(const char *value)
{
    return is_same(value, "2") ? NULL
                               : mem_string("Cais only signs with SHA-256, which is version 2");
}

static char *tracing_problem(const char *value)
{
    return is_same(value, "PassThrough") ? NULL : mem_string("Cais does not trace messages");
}

static char *key_problem(const char *value)
{
    return aws_key_matches("sns", value) ? NULL : mem_string(AWS_KEY_EXPECTED("sns"));
}

static char *unsupported(const char *value)
{
    (void)value;
    return mem_string("Cais does not support this attribute");
}

static char *fifo_problem(const char *value)
{
    (void)value;
    return mem_string("Cais has no FIFO topics");
}

static const struct known {
    const char *name;
    char *(*problem)(const char *value); /* Only called for values that have an effect. */
} topic_attributes[] = {
    {"DisplayName", display_name_problem},
    {"Policy", policy_problem},
    {"DeliveryPolicy", topic_deliveries_problem},
    {"SignatureVersion", signature_problem},
    {"TracingConfig", tracing_problem},
    {"FifoTopic", fifo_problem},
    {"ContentBasedDeduplication", fifo_problem},
    {"FifoThroughputScope", fifo_problem},
    {"KmsMasterKeyId", key_problem},
    {"ArchivePolicy", unsupported},
    {"DataProtectionPolicy", unsupported},
};

const char *topic_attribute_name(size_t index)
{
    return index < sizeof topic_attributes / sizeof *topic_attributes ? topic_attributes[index].name
                                                                      : NULL;
}

/* Return whether this is a delivery status logging attribute, such as
 * HTTPSuccessFeedbackRoleArn. */
static bool is_feedback_attribute(const char *name)
{
    const char *at = strstr(name, "FeedbackRoleArn");

    return at ? !at[strlen("FeedbackRoleArn")] : strstr(name, "SuccessFeedbackSampleRate") != NULL;
}

static const struct known *find(const struct known *known, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (is_same(known[i].name, name))
            return &known[i];
    return NULL;
}

char *topic_attribute_problem(const char *name, const char *value)
{
    const struct known *known =
        find(topic_attributes, sizeof topic_attributes / sizeof *topic_attributes, name);

    if (!known && !is_feedback_attribute(name))
        return mem_string("there is no such attribute");
    if (has_no_effect(name, value))
        return NULL;
    return known ? known->problem(value) : unsupported(value);
}

struct delivery_policy topic_delivery_policy(const State__Topic *topic)
{
    struct delivery_policy policy = delivery_policy_http;
    const char *text =
        topic ? attributes_get(topic->attributes, topic->n_attributes, "DeliveryPolicy") : NULL;
    scope(text_free) char *error = text ? delivery_policy_parse(text, true, &policy) : NULL;

    return error ? delivery_policy_http : policy;
}

/* ---- subscriptions */

static char *raw_problem(const char *value)
{
    return is_same(value, "true") ? NULL : mem_string("it must be either true or false");
}

static char *scope_problem(const char *value)
{
    return is_same(value, "MessageAttributes") || is_same(value, "MessageBody")
               ? NULL
               : mem_string("it must be MessageAttributes or MessageBody");
}

static char *deliveries_problem(const char *value)
{
    struct delivery_policy policy = delivery_policy_http;

    return delivery_policy_parse(value, false, &policy);
}

static char *always_valid(const char *value)
{
    (void)value;
    return NULL;
}

static const struct known subscription_attributes[] = {
    {"RawMessageDelivery", raw_problem},
    {"FilterPolicy", always_valid}, /* Checked below, together with its scope. */
    {"FilterPolicyScope", scope_problem},
    {"DeliveryPolicy", deliveries_problem},
    {"RedrivePolicy", unsupported},
    {"ReplayPolicy", unsupported},
    {"SubscriptionRoleArn", unsupported},
};

const char *subscription_attribute_name(size_t index)
{
    return index < sizeof subscription_attributes / sizeof *subscription_attributes
               ? subscription_attributes[index].name
               : NULL;
}

static bool is_body(const char *filter_scope)
{
    return filter_scope && is_same(filter_scope, "MessageBody");
}

static char *one_problem(const char *protocol, const Ecs__MapEntry *entry)
{
    const struct known *known =
        find(subscription_attributes,
             sizeof subscription_attributes / sizeof *subscription_attributes, entry->key);

    if (!known)
        return mem_string("there is no such attribute");
    if (has_no_effect(entry->key, entry->value))
        return NULL;
    if (protocol_is_email(protocol) && is_same(entry->key, "RawMessageDelivery"))
        return mem_format("Delivery protocol [%s] does not support raw message delivery.",
                          protocol);
    if (!protocol_is_http(protocol) && is_same(entry->key, "DeliveryPolicy"))
        return mem_format("Delivery protocol [%s] does not support custom delivery policies.",
                          protocol);
    return known->problem(entry->value);
}

char *subscription_attributes_problem(const char *protocol, Ecs__MapEntry *const *entries,
                                      size_t count)
{
    const char *filter = attributes_get(entries, count, "FilterPolicy");
    const char *filter_scope = attributes_get(entries, count, "FilterPolicyScope");
    char *error;

    for (size_t i = 0; i < count; i++) {
        scope(text_free) char *reason = one_problem(protocol, entries[i]);

        if (reason)
            return mem_format("%.64s: %s", entries[i]->key, reason);
    }
    error = has_no_effect("FilterPolicy", filter) ? NULL
                                                  : filter_problem(filter, is_body(filter_scope));
    if (error) {
        scope(text_free) char *reason = error;

        return mem_format("FilterPolicy: %s", reason);
    }
    return NULL;
}

static const char *own_value(const State__Subscription *record, const char *name)
{
    return attributes_get(record->attributes, record->n_attributes, name);
}

bool subscription_filters_body(const State__Subscription *record)
{
    return is_body(own_value(record, "FilterPolicyScope"));
}

bool subscription_is_raw(const State__Subscription *record)
{
    return own_value(record, "RawMessageDelivery") != NULL;
}

struct delivery_policy subscription_delivery_policy(const State__Topic *topic,
                                                    const State__Subscription *record)
{
    const struct delivery_policy topic_policy = topic_delivery_policy(topic);
    struct delivery_policy policy = topic_policy;
    const char *text = own_value(record, "DeliveryPolicy");
    scope(text_free) char *error = NULL;

    if (protocol_is_email(record->protocol))
        return delivery_policy_email;
    if (!text || topic_policy.disables_overrides)
        return topic_policy;
    error = delivery_policy_parse(text, false, &policy);
    return error ? topic_policy : policy;
}

/* ---- endpoints */

bool protocol_is_http(const char *protocol)
{
    return is_same(protocol, "http") || is_same(protocol, "https");
}

bool protocol_is_email(const char *protocol)
{
    return is_same(protocol, "email") || is_same(protocol, "email-json");
}

bool protocol_is_queue(const char *protocol)
{
    return is_same(protocol, "sqs");
}

const char *endpoint_member(const char *protocol, const char *endpoint)
{
    const char *mark = protocol_is_http(protocol) ? strchr(endpoint, '#') : NULL;

    return mark ? mark + 1 : NULL;
}

static bool is_printable(const char *text)
{
    for (; *text; text++)
        if (*text <= ' ' || *text > '~')
            return false;
    return true;
}

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS  "0123456789"

/* Validate the part between :// and the path: [USER[:PASSWORD]@]HOST[:PORT]. Refuse anything that
 * another URL parser could read differently, because the host determines whether the endpoint may
 * be called. */
static bool is_authority(const char *text)
{
    size_t len = strcspn(text, "/?#\\");
    const char *at = memchr(text, '@', len);

    if (at && strspn(text, LETTERS DIGITS "-._~%!$&'()*+,;=:") != (size_t)(at - text))
        return false;
    if (at)
        text = at + 1;
    if (*text == '[') {
        text += 1 + strspn(text + 1, "abcdefABCDEF.:" DIGITS);
        if (*text++ != ']')
            return false;
    } else {
        len = strspn(text, LETTERS DIGITS "-._");
        text += len;
        if (len == 0)
            return false;
    }
    if (*text == ':')
        text += 1 + strspn(text + 1, DIGITS);
    return !*text || *text == '/';
}

static char *url_problem(const char *protocol, const char *url)
{
    size_t len = strlen(protocol);
    const char *member = endpoint_member(protocol, url);

    if (strncmp(url, protocol, len) != 0 || strncmp(url + len, "://", 3) != 0)
        return mem_string("Endpoint must match the specified protocol");
    if (!is_authority(url + len + 3))
        return mem_string("Endpoint must have a valid host, followed by / or nothing");
    if (member && (strlen(member) > MEMBER_CHARS || !isalpha((unsigned char)*member) ||
                   strspn(member, LETTERS "_") != strlen(member)))
        return mem_string("The part after # in an endpoint names the JSON member for a chat "
                          "webhook's text, and must have only letters and _");
    return NULL;
}

/* Validate a single address, which is inserted into an SMTP command. */
static char *address_problem(const char *address)
{
    const char *at = strchr(address, '@');

    return !at || at == address || !at[1] || strchr(at + 1, '@') ||
                   strpbrk(address, "<>(),;:\\\"[]")
               ? mem_string("Email address")
               : NULL;
}

static char *queue_arn_problem(const char *arn)
{
    struct queue_name name;

    if (!queue_name_of_arn(arn, &name))
        return mem_string(
            "SQS endpoint ARN: it must be arn:aws:sqs:REGION:ACCOUNT:NAME, not a URL");
    return queue_name_is_fifo(name.text) ? mem_string("Endpoint Reason: FIFO SQS Queues can not be "
                                                      "subscribed to standard SNS topics")
                                         : NULL;
}

char *endpoint_problem(const char *protocol, const char *endpoint)
{
    if (!endpoint || !*endpoint)
        return mem_string("Endpoint");
    if (strlen(endpoint) > LIMIT_ENDPOINT_CHARS || !is_printable(endpoint))
        return mem_format("Endpoint must have at most %u ASCII characters, without spaces",
                          LIMIT_ENDPOINT_CHARS);
    if (protocol_is_queue(protocol))
        return queue_arn_problem(endpoint);
    return protocol_is_http(protocol) ? url_problem(protocol, endpoint) : address_problem(endpoint);
}
