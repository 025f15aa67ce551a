/*
 * Declarative validation of an API's requests. A row applies to every request of the API that has
 * its field, so a field that ten operations share is checked in one place:
 *
 *     const struct field_rule topic_rules[] = {
 *         {"topic_arn", .except = "Publish", .text = check_topic_arn},
 *         {"max_results", .min = 1, .max = 50},
 *         {.only = "Publish", .check = check_publish},
 *         {0},
 *     };
 *
 * Rows apply in order, and the client gets the first problem. Rules that span fields are functions.
 * Every row costs time on every request, so a large API gives its operations their own tables
 * (operation.rules).
 */
#pragma once

#include "server/api/validate_check.h"

struct operation;

struct field_rule {
    /* The field's name in the schema. If NULL, `rules` or `check` gets the whole message. */
    const char *field;
    const char *only, *except;         /* Names of operations, separated by spaces. */
    bool (*when)(const void *message); /* The row is skipped unless this returns true. */
    const char *name;                  /* Replaces the field's name in standard messages. */

    /* The checks, in order. Of these, only the first four refuse a field that is absent. */
    const char *missing;   /* Like `required`, with this message. */
    bool required;         /* The field must be set and not empty. */
    bool present;          /* The field must be set, but may be empty or false. */
    bool defaults_to_zero; /* `min` and `max` also apply to an absent number. */
    int64_t min, max;      /* A number's value, a string's bytes or a list's length. */
    bool in_chars;         /* `min` and `max` count a string's characters instead. */
    bool unsupported;      /* Refuse a request that uses the field (message_has_non_default()). */
    bool is_name;          /* The field is the name of a new resource (check_name()). */
    bool tags;             /* The field is a list of tags. */

    /* These check the value, or each element of a list. */
    size_t max_each;                        /* Bytes of each string in a list. */
    const char *const *unsupported_choices; /* Values that only AWS supports. */
    const char *const *choices;             /* Allowed values of a string or an enum. */
    const char *charset;                    /* The characters that a string may have. */
    bool (*valid)(const char *text);
    void (*text)(struct check *check, const char *text); /* Gets NULL if the string is absent, */
    bool optional;                                       /* unless this is set. */
    const struct field_rule *rules;                      /* Rules for a nested message. */
    validate_operation *check;                           /* Validator for a nested message. */
    /* Compares an element with each earlier one. Both have passed the checks above. */
    void (*pair)(struct check *check, const void *earlier, const void *element);

    /* Checks a list as a whole, after its elements have passed. */
    void (*list)(struct check *check, size_t count, const void *elements);

    /* Replaces the standard messages of `required`, `present`, the bounds, `choices`, `charset` and
     * `valid`. May contain {name}, {min}, {max}, {choices}, {value} and {owner}. */
    const char *error;
    Command__ErrorCode code; /* For `error` and `missing`. The default is the API's `invalid`. */
    const char *error_name;  /* Instead of `code`, for an error that has none (check_named()). */
    bool is_owner;           /* This string is the {owner} in later rows' messages. */
};

#define RULES(...)   ((const struct field_rule[]){__VA_ARGS__, {0}})
#define CHOICES(...) ((const char *const[]){__VA_ARGS__, NULL})

static inline bool field_rule_is_end(const struct field_rule *rule)
{
    return !rule->field && !rule->rules && !rule->check;
}

/* Return whether the row applies to a message of this type in a request of this operation. */
bool field_rule_applies(const struct field_rule *rule, const struct operation *operation,
                        const ProtobufCMessageDescriptor *type);

/* Check a request of this operation, or a message within one. `operation` may be NULL if no row
 * names operations; the default error code is then INVALID_PARAMETER. */
void check_rules(struct check *check, const struct operation *operation,
                 const struct field_rule *rules, const ProtobufCMessage *message);
