/* Validates the operator's requests (operator.proto). */
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/limits/access.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/operator.pb-c.h"
#include "server/api/operator/api.h"
#include "server/api/validate_check.h"

enum { ID_CHARS = 8, DIGEST_CHARS = 64 };

static bool is_hex(const char *text, size_t len)
{
    return text && strlen(text) == len && strspn(text, "0123456789abcdef") == len;
}

/* ---- managers */

static void check_manager(struct check *check, const char *name)
{
    if (!name || !*name || strnlen(name, LIMIT_NAME_CHARS + 1) > LIMIT_NAME_CHARS)
        check_parameter(check, "Manager name is missing or invalid.");
}

void validate_list_managers(struct check *check, const void *request)
{
    (void)check;
    (void)request;
}

void validate_remove_manager(struct check *check, const void *request)
{
    check_manager(check, ((const Operator__RemoveManagerRequest *)request)->name);
}

void validate_transfer_leadership(struct check *check, const void *request)
{
    const Operator__TransferLeadershipRequest *body = request;

    if (body->name)
        check_manager(check, body->name);
}

void validate_promote_manager(struct check *check, const void *request)
{
    check_manager(check, ((const Operator__PromoteManagerRequest *)request)->name);
}

void validate_demote_manager(struct check *check, const void *request)
{
    check_manager(check, ((const Operator__DemoteManagerRequest *)request)->name);
}

/* ---- workers */

static void check_worker(struct check *check, const char *name)
{
    if (!name || !*name || strnlen(name, LIMIT_NAME_CHARS + 1) > LIMIT_NAME_CHARS)
        check_parameter(check, "Worker name is missing or invalid.");
}

void validate_list_workers(struct check *check, const void *request)
{
    (void)check;
    (void)request;
}

void validate_list_events(struct check *check, const void *request)
{
    const Operator__ListEventsRequest *body = request;

    check_range(check, "after", body->has_after, body->after, 0, INT64_MAX);
    check_range(check, "latest", body->has_latest, body->latest, 0, INT32_MAX);
    if (body->has_after && body->has_latest)
        check_parameter(check, "Specify either after or latest, not both.");
}

void validate_drain_worker(struct check *check, const void *request)
{
    const Operator__DrainWorkerRequest *body = request;

    check_worker(check, body->name);
    if (body->has_deadline_seconds &&
        (body->deadline_seconds < 1 || body->deadline_seconds > LIMIT_DRAIN_S))
        check_parameter(check, "The drain deadline must be from 1 second to 30 days.");
    if (body->has_reclaim && body->reclaim && !body->has_deadline_seconds)
        check_parameter(check, "Reclaiming a worker requires a deadline.");
}

void validate_activate_worker(struct check *check, const void *request)
{
    check_worker(check, ((const Operator__ActivateWorkerRequest *)request)->name);
}

void validate_remove_worker(struct check *check, const void *request)
{
    check_worker(check, ((const Operator__RemoveWorkerRequest *)request)->name);
}

/* ---- zones */

void validate_list_zones(struct check *check, const void *request)
{
    (void)check;
    (void)request;
}

void validate_set_zone(struct check *check, const void *request)
{
    const Operator__SetZoneRequest *body = request;

    if (!body->name || !*body->name || strnlen(body->name, LIMIT_NAME_CHARS + 1) > LIMIT_NAME_CHARS)
        check_parameter(check, "Zone name is missing or invalid.");
    if (!body->status ||
        (strcmp(body->status, "OPEN") != 0 && strcmp(body->status, "EVACUATING") != 0 &&
         strcmp(body->status, "FENCED") != 0))
        check_parameter(check, "Zone status must be OPEN, EVACUATING or FENCED.");
}

/* ---- tokens */

static void check_token(struct check *check, const char *role, bool has_ttl, int64_t ttl_s,
                        const char *id, const char *digest)
{
    if (!role || (strcmp(role, "manager") != 0 && strcmp(role, "worker") != 0))
        check_parameter(check, "Token role must be manager or worker.");
    if (has_ttl && (ttl_s < 1 || (uint64_t)ttl_s > LIMIT_JOIN_TOKEN_TTL_MS / 1000))
        check_parameter(check, "A token's lifetime must be from 1 second to 366 days.");
    if (!is_hex(id, ID_CHARS) || !is_hex(digest, DIGEST_CHARS))
        check_parameter(check, "The token's id or digest is missing.");
}

void validate_create_token(struct check *check, const void *request)
{
    const Operator__CreateTokenRequest *body = request;

    check_token(check, body->role, body->has_ttl_seconds, body->ttl_seconds, body->id,
                body->secret_digest);
}

void validate_rotate_token(struct check *check, const void *request)
{
    const Operator__RotateTokenRequest *body = request;

    check_token(check, body->role, body->has_ttl_seconds, body->ttl_seconds, body->id,
                body->secret_digest);
}

void validate_revoke_token(struct check *check, const void *request)
{
    if (!is_hex(((const Operator__RevokeTokenRequest *)request)->id, ID_CHARS))
        check_parameter(check, "Token id must be eight hex digits, as shown by `cais token list`.");
}

void validate_list_tokens(struct check *check, const void *request)
{
    (void)check;
    (void)request;
}

/* ---- access keys */

static bool is_key_id(const char *id)
{
    return id && strlen(id) == ACCESS_KEY_ID_CHARS &&
           strspn(id, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789") == ACCESS_KEY_ID_CHARS;
}

void validate_create_access_key(struct check *check, const void *request)
{
    const Operator__CreateAccessKeyRequest *body = request;

    if (!body->name || !name_is_valid(body->name))
        check_parameter(check, "An access key's name identifies its user, and must have only "
                               "letters, digits, - and _.");
    if (!is_key_id(body->id) || !body->secret || strlen(body->secret) != ACCESS_KEY_SECRET_CHARS)
        check_parameter(check, "The access key's id or secret is missing.");
}

void validate_delete_access_key(struct check *check, const void *request)
{
    if (!is_key_id(((const Operator__DeleteAccessKeyRequest *)request)->id))
        check_parameter(
            check,
            "Access key id must be twenty letters and digits, as shown by `cais keys list`.");
}

void validate_list_access_keys(struct check *check, const void *request)
{
    (void)check;
    (void)request;
}

void validate_list_backups(struct check *check, const void *request)
{
    (void)check;
    (void)request;
}

void validate_backup(struct check *check, const void *request)
{
    (void)check;
    (void)request;
}
