#include "server/api/sns/filter.h"

#include <string.h>

#include "proto/limits/sns.h"
#include "server/api/events/content/pattern.h"

#define ACCURACY 0.000005 /* SNS compares five digits behind the point. */

enum { KEYS_MOST = 5 };

static struct pattern_dialect dialect_of(bool of_body)
{
    return (struct pattern_dialect){of_body, KEYS_MOST, LIMIT_FILTER_POLICY_VALUES, ACCURACY};
}

char *filter_problem(const char *policy, bool of_body)
{
    const struct pattern_dialect dialect = dialect_of(of_body);
    scope(document_free) json_t *tree = json_loads(policy, JSON_REJECT_DUPLICATES, NULL);

    return event_pattern_problem(&dialect, tree);
}

/* ---- the message as an object */

static bool has_type(const Sns__MessageAttributeValue *value, const char *type)
{
    size_t len = strlen(type);

    return value && value->data_type && value->string_value &&
           strncmp(value->data_type, type, len) == 0 &&
           (!value->data_type[len] || value->data_type[len] == '.');
}

/* NULL: it is binary, or not what its type says. */
static json_t *value_of(const Sns__MessageAttributeValue *value)
{
    if (has_type(value, "String.Array") || has_type(value, "Number"))
        return json_loads(value->string_value, JSON_DECODE_ANY, NULL);
    return has_type(value, "String") ? json_string(value->string_value) : NULL;
}

static json_t *attributes_of(const State__TopicMessage *message)
{
    json_t *object = json_object();

    for (size_t i = 0; i < message->n_attributes; i++) {
        json_t *value = value_of(message->attributes[i]->value);

        if (value && message->attributes[i]->name)
            json_object_set_new(object, message->attributes[i]->name, value);
    }
    return object;
}

bool filter_wants(const char *policy, bool of_body, const State__TopicMessage *message)
{
    const struct pattern_dialect dialect = dialect_of(of_body);
    scope(document_free) json_t *tree = json_loads(policy, 0, NULL);
    scope(document_free) json_t *object =
        of_body ? json_loads(message->message, 0, NULL) : attributes_of(message);

    return event_pattern_fits(&dialect, tree, object);
}
