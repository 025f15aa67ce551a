/*
 * The error that an API returns for a refused request: ECS's error code and a message.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/base/scope.h"

/* Create a problem. The message is formatted like printf() and truncated if too long. The caller
 * frees the result. */
Command__Problem *problem_new(Command__ErrorCode code, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void problem_free(Command__Problem *problem);

/* Add a resource to the ids in a ConflictException. Copies `id`. */
void problem_add_resource(Command__Problem *problem, const char *id);

/* Return the error's name in ECS: "ClusterNotFoundException". An unknown code, which a newer
 * manager may send, is a ServerException. */
const char *problem_name(Command__ErrorCode code);

/* Return the HTTP status: 500 for ServerException, 400 for all others. */
int problem_status(Command__ErrorCode code);

SCOPED(Command__Problem *, problem_free);
