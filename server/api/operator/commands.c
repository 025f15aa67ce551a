/*
 * Builds commands from validated operator requests (server/api/operator/validate.c).
 */
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "proto/operator.pb-c.h"
#include "server/api/command_build.h"
#include "server/base/mem.h"

#define DEFAULT_TOKEN_TTL_MS (UINT64_C(24) * 60 * 60 * 1000)

/* Build ECS's UpdateContainerInstancesState for a worker given by name. */
static Command__UpdateContainerInstancesState *
worker_state(Command__Command *out, const char *name, Ecs__ContainerInstanceStatus__Value status,
             struct rng *rng)
{
    Ecs__UpdateContainerInstancesStateRequest request =
        ECS__UPDATE_CONTAINER_INSTANCES_STATE_REQUEST__INIT;

    request.has_status = true;
    request.status = status;
    command_wrap_request(out, &request.base, rng);
    out->update_container_instances_state->worker = mem_string(name);
    return out->update_container_instances_state;
}

void build_drain_worker(Command__Command *out, const ProtobufCMessage *message, struct rng *rng)
{
    const Operator__DrainWorkerRequest *request = (const Operator__DrainWorkerRequest *)message;
    Command__UpdateContainerInstancesState *body =
        worker_state(out, request->name, ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING, rng);

    body->drain_ms = request->has_deadline_seconds ? (uint64_t)request->deadline_seconds * 1000 : 0;
    body->reclaim = request->has_reclaim && request->reclaim;
}

void build_activate_worker(Command__Command *out, const ProtobufCMessage *message, struct rng *rng)
{
    const Operator__ActivateWorkerRequest *request =
        (const Operator__ActivateWorkerRequest *)message;

    worker_state(out, request->name, ECS__CONTAINER_INSTANCE_STATUS__VALUE__ACTIVE, rng);
}

void build_remove_worker(Command__Command *out, const ProtobufCMessage *message, struct rng *rng)
{
    const Operator__RemoveWorkerRequest *request = (const Operator__RemoveWorkerRequest *)message;
    Command__DeregisterContainerInstance *body = mem_new(Command__DeregisterContainerInstance);

    (void)rng;
    command__deregister_container_instance__init(body);
    body->worker = mem_string(request->name);
    out->body_case = COMMAND__COMMAND__BODY_DEREGISTER_CONTAINER_INSTANCE;
    out->deregister_container_instance = body;
}

static uint32_t token_id(const char *text)
{
    return (uint32_t)strtoul(text, NULL, 16);
}

static Command__CreateToken *token_body(const char *role, const char *id, const char *digest,
                                        bool has_ttl, int64_t ttl_s)
{
    Command__CreateToken *body = mem_new(Command__CreateToken);

    command__create_token__init(body);
    body->id = token_id(id);
    body->role = strcmp(role, "worker") == 0 ? STATE__TOKEN_ROLE__TOKEN_WORKER
                                             : STATE__TOKEN_ROLE__TOKEN_MANAGER;
    body->ttl_ms = has_ttl ? (uint64_t)ttl_s * 1000 : DEFAULT_TOKEN_TTL_MS;
    body->secret_digest.len = SHA256_DIGEST_LENGTH;
    body->secret_digest.data = mem_zeroed(1, SHA256_DIGEST_LENGTH);
    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++) {
        char byte[3] = {digest[2 * i], digest[2 * i + 1], '\0'};

        body->secret_digest.data[i] = (uint8_t)strtoul(byte, NULL, 16);
    }
    return body;
}

void build_create_token(Command__Command *out, const ProtobufCMessage *message, struct rng *rng)
{
    const Operator__CreateTokenRequest *request = (const Operator__CreateTokenRequest *)message;

    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_CREATE_TOKEN;
    out->create_token = token_body(request->role, request->id, request->secret_digest,
                                   request->has_ttl_seconds, request->ttl_seconds);
    out->create_token->max_joins = (uint32_t)request->max_joins;
}

void build_rotate_token(Command__Command *out, const ProtobufCMessage *message, struct rng *rng)
{
    const Operator__RotateTokenRequest *request = (const Operator__RotateTokenRequest *)message;

    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_CREATE_TOKEN;
    out->create_token = token_body(request->role, request->id, request->secret_digest,
                                   request->has_ttl_seconds, request->ttl_seconds);
    out->create_token->revoke_older = true;
}

void build_revoke_token(Command__Command *out, const ProtobufCMessage *message, struct rng *rng)
{
    const Operator__RevokeTokenRequest *request = (const Operator__RevokeTokenRequest *)message;

    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_REVOKE_TOKEN;
    out->revoke_token = mem_new(Command__RevokeToken);
    command__revoke_token__init(out->revoke_token);
    out->revoke_token->id = token_id(request->id);
}

void build_create_access_key(Command__Command *out, const ProtobufCMessage *message,
                             struct rng *rng)
{
    const Operator__CreateAccessKeyRequest *request =
        (const Operator__CreateAccessKeyRequest *)message;
    Command__CreateAccessKey *body = mem_new(Command__CreateAccessKey);

    (void)rng;
    command__create_access_key__init(body);
    body->id = mem_string(request->id);
    body->secret = mem_string(request->secret);
    body->name = mem_string(request->name);
    body->read_only = request->read_only;
    out->body_case = COMMAND__COMMAND__BODY_CREATE_ACCESS_KEY;
    out->create_access_key = body;
}

void build_delete_access_key(Command__Command *out, const ProtobufCMessage *message,
                             struct rng *rng)
{
    const Operator__DeleteAccessKeyRequest *request =
        (const Operator__DeleteAccessKeyRequest *)message;

    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_DELETE_ACCESS_KEY;
    out->delete_access_key = mem_new(Command__DeleteAccessKey);
    command__delete_access_key__init(out->delete_access_key);
    out->delete_access_key->id = mem_string(request->id);
}

void build_set_zone(Command__Command *out, const ProtobufCMessage *message, struct rng *rng)
{
    const Operator__SetZoneRequest *request = (const Operator__SetZoneRequest *)message;
    Command__SetZone *body = mem_new(Command__SetZone);

    (void)rng;
    command__set_zone__init(body);
    body->name = mem_string(request->name);
    if (strcmp(request->status, "EVACUATING") == 0)
        body->status = STATE__ZONE_STATUS__ZONE_EVACUATING;
    else if (strcmp(request->status, "FENCED") == 0)
        body->status = STATE__ZONE_STATUS__ZONE_FENCED;
    out->body_case = COMMAND__COMMAND__BODY_SET_ZONE;
    out->set_zone = body;
}
