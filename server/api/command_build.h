/*
 * Builds the Raft command from a validated request. The time, ids and random numbers are added
 * here, once, on the leader.
 *
 * Runs on the core's thread, within the turn's write transaction, whose reads see everything
 * applied so far.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/base/rng.h"
#include "storage/env/env.h"

struct stamp {
    uint64_t time_ms;
    struct rng *rng;
};

struct operation;

/* Build the command for an OPERATION_CHANGES operation. `request` has the operation's type, and is
 * borrowed until command_release(). */
Command__Command *command_build(const struct operation *operation, const ProtobufCMessage *request,
                                const struct stamp *stamp);
/* Free a command that was built from this request. */
void command_release(Command__Command *command, const ProtobufCMessage *request);

/* Fills in a new command's body. */
typedef void command_builder(Command__Command *out, const ProtobufCMessage *request,
                             struct rng *rng);

/* Put an unchanged copy of the request into the only command body that has a field of its type. */
command_builder command_wrap_request;

/* Builders for bodies that add to the request or differ from it. */
/* The older, settings-only form of UpdateCluster; builds the same command. */
command_builder build_update_cluster_settings;
command_builder build_start_task, build_create_service, build_update_service, build_delete_service,
    build_create_task_set, build_change_secret, build_scale_service, build_report_targets,
    build_report_host, build_change_balancing;

/* For operators' requests (operator/commands.c). */
command_builder build_drain_worker, build_activate_worker, build_remove_worker, build_create_token,
    build_rotate_token, build_revoke_token, build_create_access_key, build_delete_access_key,
    build_set_zone;

/* Generate an id: "ecs-svc/" and 19 digits. The caller frees the result. */
char *new_service_deployment_id(struct rng *rng);

/* Compute the SHA-256 of a request without its clientToken, which identifies a retry of the same
 * call. The caller frees out->data. */
void command_digest(const ProtobufCMessage *request, ProtobufCBinaryData *out);
