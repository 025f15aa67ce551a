/*
 * Condition keys, such as aws:SourceIp, ecs:cluster and aws:RequestTag/team. They are
 * case-insensitive. catalog.h lists those of each service.
 */
#pragma once

#include <stdbool.h>

#include "server/policy/policy.h"

/* Return whether a condition may test this key, which only needs the form PREFIX:NAME. */
bool key_is_valid(const char *name);
/* Return whether a variable may name this key: one of AWS's global keys, an S3 key that Cais
 * supports, or any key of another service. */
bool key_is_known(const char *name);
/* Return whether a key is a claim of an identity provider, such as gitlab.com:sub. */
bool key_is_claim(const char *name);
/* Return whether a request for this action might have the key in AWS. */
bool key_may_apply(const char *name, const char *action);

/* Return whether AWS might set a key in requests that Cais serves, although Cais does not. */
bool key_is_unsupported(const char *name);
/* A policy_key_seen callback that stores the first unsupported key in *context, a const char *. */
void key_record_unsupported(void *context, const char *key);
/* The same for keys of served services only, which new policies must not have. */
void key_record_refused(void *context, const char *key);

/* Return whether a key belongs to the service of `action`, which may also be a bare service
 * name. */
bool key_belongs_to_service(const char *name, const char *action);

/* Return the request's values for a key, or NULL if it has none. */
const struct policy_key *key_in_request(const struct policy_request *request, const char *name);
