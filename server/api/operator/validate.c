/* The operator's requests (operator.proto). */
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
        check_parameter(check, "The name of a manager is missing, or is none.");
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
        check_parameter(check, "The name of a worker is missing, or is none.");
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
        check_parameter(check, "Give either after or latest, not both.");
}

void validate_drain_worker(struct check *check, const void *request)
{
    const Operator__DrainWorkerRequest *body = request;

    check_worker(check, body->name);
    if (body->has_deadline_seconds &&
        (body->deadline_seconds < 1 || body->deadline_seconds > LIMIT_DRAIN_S))
        check_parameter(check, "A worker is given 1 second to 30 days to drain.");
    if (body->has_reclaim && body->reclaim && !body->has_deadline_seconds)
        check_parameter(check, "A worker is reclaimed with notice.");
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
        check_parameter(check, "The name of a zone is missing, or is none.");
    if (!body->status ||
        (strcmp(body->status, "OPEN") != 0 && strcmp(body->status, "EVACUATING") != 0 &&
         strcmp(body->status, "FENCED") != 0))
        check_parameter(check, "The status of a zone is OPEN, EVACUATING or FENCED.");
}

/* ---- tokens */

static void check_token(struct check *check, const char *role, bool has_ttl, int64_t ttl_s,
                        const char *id, const char *digest)
{
    if (!role || (strcmp(role, "manager") != 0 && strcmp(role, "worker") != 0))
        check_parameter(check, "The role of a token is manager or worker.");
    if (has_ttl && (ttl_s < 1 || (uint64_t)ttl_s > LIMIT_JOIN_TOKEN_TTL_MS / 1000))
        check_parameter(check, "A token lives for 1 second to 366 days.");
    if (!is_hex(id, ID_CHARS) || !is_hex(digest, DIGEST_CHARS))
        check_parameter(check, "The id or the digest of a token is missing.");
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
        check_parameter(check,
                        "The id of a token is eight hex digits, as `cais token list` shows.");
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
        check_parameter(check, "The name of an access key is letters, digits, - and _: who signs "
                               "with it.");
    if (!is_key_id(body->id) || !body->secret || strlen(body->secret) != ACCESS_KEY_SECRET_CHARS)
        check_parameter(check, "The id or the secret of an access key is missing.");
}

void validate_delete_access_key(struct check *check, const void *request)
{
    if (!is_key_id(((const Operator__DeleteAccessKeyRequest *)request)->id))
        check_parameter(check, "The id of an access key is twenty letters and digits, as `cais "
                               "keys list` shows.");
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
