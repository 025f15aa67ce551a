/*
 * Condition keys: aws:SourceIp, ecs:cluster, aws:RequestTag/team. Their case does not matter.
 */
#pragma once

#include <stdbool.h>

#include "server/policy/policy.h"

/* Whether a document may name this key: a global one of AWS, one of S3 that requests have here, or
 * any of another service's own. */
bool key_is_known(const char *name);

/* Whether a known key belongs to a service that Cais serves, and no request has it here. */
bool key_is_unsupported(const char *name);
/* A policy_key_seen that keeps the first unsupported key in *context, a const char *. */
void key_note_unsupported(void *context, const char *key);
/* The keys of served services that requests have, but S3's, from 0; NULL: there are no more. Where
 * one ends with '/', the key of a tag follows. */
const char *key_supported_at(size_t index);

/* Whether a key belongs to the service of this action, or of this name. */
bool key_is_of_service(const char *name, const char *action);

/* What the question has for a key; NULL if it has nothing. */
const struct policy_key *key_of_question(const struct policy_question *question, const char *name);
