#include "server/api/sns/filter.h"

#include <string.h>

#include "proto/limits/sns.h"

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

/* Null, which fits no policy, if it is no JSON. */
static json_t *body_of(const State__TopicMessage *message)
{
    json_t *body = json_loads(message->message, 0, NULL);

    return body ? body : json_null();
}

void filter_input_fini(struct filter_input *input)
{
    json_decref(input->attributes);
    json_decref(input->body);
}

/* ---- matching */

enum pattern_fit filter_match(const char *policy, bool of_body, struct filter_input *input,
                              size_t most, size_t *steps)
{
    const struct pattern_dialect dialect = dialect_of(of_body);
    const State__TopicMessage *message = input->message;
    json_t **object = of_body ? &input->body : &input->attributes;
    scope(document_free) json_t *tree = NULL;

    *steps += strlen(policy);
    if (!*object) {
        size_t body_len = strlen(message->message);

        *steps += of_body ? body_len : state__topic_message__get_packed_size(message) - body_len;
    }
    if (*steps > most)
        return PATTERN_TOO_COSTLY;
    if (!*object)
        *object = of_body ? body_of(message) : attributes_of(message);
    tree = json_loads(policy, 0, NULL);
    return event_pattern_match_within(&dialect, tree, *object, most, steps);
}

bool filter_wants(const char *policy, bool of_body, const State__TopicMessage *message)
{
    struct filter_input input = {.message = message};
    enum pattern_fit fit = filter_match(policy, of_body, &input, SIZE_MAX, &(size_t){0});

    filter_input_fini(&input);
    return fit == PATTERN_FITS;
}
