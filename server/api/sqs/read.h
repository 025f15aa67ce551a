/*
 * Helpers shared by the SQS renderers.
 */
#pragma once

#include "proto/sqs.pb-c.h"
#include "server/api/sqs/tables.h"

/* Create a map entry. Copies `key` and takes ownership of `value`. The caller frees the result. */
Ecs__MapEntry *queue_entry(const char *key, char *value);

/* Return whether a request's list of names contains `name` or "All". */
bool queue_names_include(char *const *names, size_t count, const char *name);
