/*
 * The attributes of topics and subscriptions: their names, valid values and defaults.
 *
 * Records store the attributes that were set, as they were given. An attribute that Cais does not
 * implement is accepted only with a value that has no effect, and is not stored.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/sns_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/services/sns/api/delivery_policy.h"

struct attribute_list {
    Ecs__MapEntry ***entries; /* Both fields point into the record. */
    size_t *count;
};

/* Return the value of the attribute with this name, or NULL. */
const char *attributes_get(Ecs__MapEntry *const *entries, size_t count, const char *name);
/* Set an attribute to a copy of `value`. Remove it if `value` is NULL, "" or has no effect. */
void attributes_put(const struct attribute_list *list, const char *name, const char *value);

/* Iterate over the attribute names of topics or subscriptions, from index 0. Return NULL past the
 * end. */
const char *topic_attribute_name(size_t index);
const char *subscription_attribute_name(size_t index);

/* Validate a topic attribute. Return NULL, or an error message that the caller frees. */
char *topic_attribute_problem(const char *name, const char *value);

/* Like topic_attribute_problem(), for a subscription with this protocol. Its attributes are
 * validated together, because one may depend on another. */
char *subscription_attributes_problem(const char *protocol, Ecs__MapEntry *const *entries,
                                      size_t count);

/* Return whether the subscription filters on message bodies rather than attributes. */
bool subscription_filters_body(const State__Subscription *record);
bool subscription_is_raw(const State__Subscription *record);

/* Return the subscription's effective delivery policy. `topic` may be NULL. */
struct delivery_policy subscription_delivery_policy(const State__Topic *topic,
                                                    const State__Subscription *record);
struct delivery_policy topic_delivery_policy(const State__Topic *topic);

/* Protocols, and the endpoints that are valid for each. */
bool protocol_is_http(const char *protocol);
/* "email" or "email-json". */
bool protocol_is_email(const char *protocol);
bool protocol_is_queue(const char *protocol);
/* Validate an endpoint. Return NULL, or an error message that the caller frees. */
char *endpoint_problem(const char *protocol, const char *endpoint);

/* Return the JSON member name of a chat webhook endpoint, borrowed from it, or NULL. Such an
 * endpoint ends with # and the name of the member that holds the text:
 * https://chat.example/hooks/abc#text gets {"text": "..."}. */
const char *endpoint_member(const char *protocol, const char *endpoint);
