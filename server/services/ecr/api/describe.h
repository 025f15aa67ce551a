/*
 * Converts repositories to their API form.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecr.pb-c.h"
#include "proto/ecr_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/services/ecr/api/encryption.h"

/* Error messages shared by several operations. */
#define REPOSITORY_ABSENT                                                                          \
    "The repository with name '%.255s' does not exist in the registry with id '%.12s'"
#define REPOSITORY_POLICY_ABSENT "The policy does not exist for the repository with name '%s'"
#define TAG_EXISTS                                                                                 \
    "The image tag '%s' already exists in the '%s' repository and cannot be overwritten because "  \
    "the repository is immutable."

/* Return whether `registry_id` refers to this registry. NULL and "" do. */
bool registry_is_own(const State__Settings *settings, const char *registry_id);

/* Convert imageTagMutability from a request, and for a response. */
bool repository_is_immutable(const char *mutability);
const char *repository_mutability(const State__Repository *record);

/* Fill in everything except repositoryUri, because the registry's host name is not part of the
 * state. The caller frees the result. */
Ecr__Repository *repository_describe(const State__Settings *settings,
                                     enum registry_encryption registry,
                                     const State__Repository *record);

/* The six operations on repository and lifecycle policies have responses of the same form. Return
 * the field of the record that such a response is about. */
char **repository_policy_for(State__Repository *record, const ProtobufCMessage *response);
/* Fill in such a response. Copies the strings. */
void repository_policy_describe(const State__Settings *settings, const char *name,
                                const char *policy, ProtobufCMessage *response);
