/*
 * One test of a statement's Condition: an operator, a key and the values it is compared with.
 */
#pragma once

#include "server/policy/operand.h"
#include "server/policy/reading.h"

struct condition;

struct conditions {
    const struct condition *items;
    size_t count;
};

/* Parse a Condition element. Returns false if it was refused. */
bool conditions_parse(struct reading *reading, json_t *json, struct conditions *out);

/* Tell each key that they name, also as a variable. */
void conditions_each_key(const struct conditions *conditions, policy_key_seen *seen, void *context);

/* The first unsupported key that they name (keys.h), or NULL. Borrowed. */
const char *conditions_unsupported_key(const struct conditions *conditions);

/* Whether all of them hold for the question. fail_closed: one that cannot be decided, since its key
 * is unsupported, holds. */
bool conditions_hold(const struct conditions *conditions, const struct policy_question *question,
                     bool fail_closed);
