/* Validates the operator's requests (operator.proto). */
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/limits/access.h"
#include "proto/limits/addresses.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/operator.pb-c.h"
#include "server/api/operator/addresses/api.h"
#include "server/api/operator/api.h"

enum { ID_CHARS = 8, DIGEST_CHARS = 64 };

static void check_reclaim(struct check *check, const void *request)
{
    const Operator__DrainWorkerRequest *body = request;

    if (body->has_reclaim && body->reclaim && !body->has_deadline_seconds)
        check_parameter(check, "Reclaiming a worker requires a deadline.");
}

static void check_event_start(struct check *check, const void *request)
{
    const Operator__ListEventsRequest *body = request;

    if (body->has_after && body->has_latest)
        check_parameter(check, "Specify either after or latest, not both.");
}

/* ---- tokens */

static bool is_hex(const char *text, size_t len)
{
    return text && strlen(text) == len && strspn(text, "0123456789abcdef") == len;
}

#define NO_TOKEN "The token's id or digest is missing."

static void check_new_token_id(struct check *check, const char *id)
{
    if (!is_hex(id, ID_CHARS))
        check_parameter(check, NO_TOKEN);
}

static void check_digest(struct check *check, const char *digest)
{
    if (!is_hex(digest, DIGEST_CHARS))
        check_parameter(check, NO_TOKEN);
}

static void check_token_id(struct check *check, const char *id)
{
    if (!is_hex(id, ID_CHARS))
        check_parameter(check, "Token id must be eight hex digits, as shown by `cais token list`.");
}

/* ---- access keys */

static bool is_key_id(const char *id)
{
    return id && strlen(id) == ACCESS_KEY_ID_CHARS &&
           strspn(id, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789") == ACCESS_KEY_ID_CHARS;
}

static void check_new_key(struct check *check, const void *request)
{
    const Operator__CreateAccessKeyRequest *body = request;

    if (!body->name || !name_is_valid(body->name))
        check_parameter(check, "An access key's name identifies its user, and must have only "
                               "letters, digits, - and _.");
    if (!is_key_id(body->id) || !body->secret || strlen(body->secret) != ACCESS_KEY_SECRET_CHARS)
        check_parameter(check, "The access key's id or secret is missing.");
}

static void check_key_id(struct check *check, const char *id)
{
    if (!is_key_id(id))
        check_parameter(
            check,
            "Access key id must be twenty letters and digits, as shown by `cais keys list`.");
}

/* ---- floating addresses */

static void check_address(struct check *check, const char *address)
{
    if (!floating_address_is_valid(address))
        check_parameter(check, "The address must be a unicast IPv4 address such as 192.168.1.100, "
                               "and not a loopback, link-local or task address (10.64.0.0/10).");
}

#define NAME(what)                                                                                 \
    "name", .min = 1, .max = LIMIT_NAME_CHARS, .error = what " name is missing or invalid."
#define NEW_TOKEN .only = "CreateToken RotateToken"

const struct field_rule operator_rules[] = {
    {NAME("Manager"), .only = "RemoveManager PromoteManager DemoteManager", .required = true},
    {NAME("Manager"), .only = "TransferLeadership"},
    {NAME("Worker"), .only = "DrainWorker ActivateWorker RemoveWorker", .required = true},
    {"deadline_seconds", .min = 1, .max = LIMIT_DRAIN_S,
     .error = "The drain deadline must be from 1 second to 30 days."},
    {.only = "DrainWorker", .check = check_reclaim},
    {NAME("Zone"), .only = "SetZone", .required = true},
    {"status", .only = "SetZone", .required = true,
     .choices = CHOICES("OPEN", "EVACUATING", "FENCED"),
     .error = "Zone status must be OPEN, EVACUATING or FENCED."},
    {NAME("Volume"), .only = "RemoveVolume", .required = true},
    {"cluster", .only = "RemoveVolume", .max = LIMIT_NAME_CHARS},
    {"worker", .only = "RemoveVolume", .max = LIMIT_NAME_CHARS},
    {"address", .only = "AddAddress RemoveAddress", .text = check_address},
    {"router_id", .min = 1, .max = LIMIT_ROUTER_ID},
    {"after", .only = "ListEvents", .max = INT64_MAX},
    {"latest", .only = "ListEvents", .max = INT32_MAX},
    {.only = "ListEvents", .check = check_event_start},
    {"role", NEW_TOKEN, .required = true, .choices = CHOICES("manager", "worker"),
     .error = "Token role must be manager or worker."},
    {"ttl_seconds", NEW_TOKEN, .min = 1, .max = LIMIT_JOIN_TOKEN_TTL_MS / 1000,
     .error = "A token's lifetime must be from 1 second to 366 days."},
    {"id", NEW_TOKEN, .text = check_new_token_id},
    {"secret_digest", NEW_TOKEN, .text = check_digest},
    {"id", .only = "RevokeToken", .text = check_token_id},
    {.only = "CreateAccessKey", .check = check_new_key},
    {"id", .only = "DeleteAccessKey", .text = check_key_id},
    {0},
};
