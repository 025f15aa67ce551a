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
 */
#pragma once

#include "server/api/validate_check.h"

struct operation;

struct field_rule {
    /* The field's name in the schema. If NULL, `check` gets the whole message. */
    const char *field;
    const char *only, *except; /* Names of operations, separated by spaces. */

    /* These are checked first. Only `required` refuses a field that is absent. */
    bool required;              /* The field must be set and not empty. */
    int64_t min, max;           /* A number's value, a string's bytes or a list's length. */
    const char *const *choices; /* Allowed values of a string, or of each string in a list. */
    /* Replaces the standard messages of the checks above. May contain {max} or {value}. */
    const char *error;

    bool unsupported; /* Refuse a request that uses the field (message_has_non_default()). */
    bool tags;        /* The field is a list of tags. */

    /* These check the value, or each element of a list. */
    void (*text)(struct check *check, const char *text); /* Gets NULL if the string is absent. */
    const struct field_rule *rules;                      /* Rules for a nested message. */
    validate_operation *check;                           /* Validator for a nested message. */
};

#define CHOICES(...) ((const char *const[]){__VA_ARGS__, NULL})

static inline bool field_rule_is_end(const struct field_rule *rule)
{
    return !rule->field && !rule->check;
}

/* Return whether the row applies to a message of this type in a request of this operation. */
bool field_rule_applies(const struct field_rule *rule, const struct operation *operation,
                        const ProtobufCMessageDescriptor *type);

/* Check a request of this operation, or a message within one. */
void check_rules(struct check *check, const struct operation *operation,
                 const struct field_rule *rules, const ProtobufCMessage *message);
