/* Validates the operator's requests (operator.proto). */
#include "proto/limits/access.h"
#include "proto/limits/addresses.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/operator.pb-c.h"
#include "server/api/operator/addresses/api.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tokens.h"
#include "server/model/arn/arn.h"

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

#define HEX_DIGITS     "0123456789abcdef"
#define EXACTLY(chars) .required = true, .min = (chars), .max = (chars)
#define HEX(chars)     EXACTLY(chars), .charset = HEX_DIGITS
#define KEY_ID         EXACTLY(ACCESS_KEY_ID_CHARS), .charset = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define NO_TOKEN       .error = "The token's id or digest is missing."
#define NO_KEY         .error = "The access key's id or secret is missing."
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
    {"address", .only = "AddAddress RemoveAddress", .present = true,
     .valid = floating_address_is_valid,
     .error = "The address must be a unicast IPv4 address such as 192.168.1.100, and not a "
              "loopback, link-local or task address (10.64.0.0/10)."},
    {"router_id", .min = 1, .max = LIMIT_ROUTER_ID},
    {"after", .only = "ListEvents", .max = INT64_MAX},
    {"latest", .only = "ListEvents", .max = INT32_MAX},
    {.only = "ListEvents", .check = check_event_start},
    {"role", NEW_TOKEN, .required = true, .choices = CHOICES("manager", "worker"),
     .error = "Token role must be manager or worker."},
    {"ttl_seconds", NEW_TOKEN, .min = 1, .max = LIMIT_JOIN_TOKEN_TTL_MS / 1000,
     .error = "A token's lifetime must be from 1 second to 366 days."},
    {"max_joins", .only = "CreateToken", .min = 1, .max = TOKEN_JOINS_MAX},
    {"id", NEW_TOKEN, HEX(ID_CHARS), NO_TOKEN},
    {"secret_digest", NEW_TOKEN, HEX(DIGEST_CHARS), NO_TOKEN},
    {"id", .only = "RevokeToken", HEX(ID_CHARS),
     .error = "Token id must be eight hex digits, as shown by `cais token list`."},
    {"name", .only = "CreateAccessKey", .present = true, .valid = name_is_valid,
     .error = "An access key's name identifies its user, and must have 1 to 255 letters, digits, - "
              "and _."},
    {"id", .only = "CreateAccessKey", KEY_ID, NO_KEY},
    {"secret", .only = "CreateAccessKey", EXACTLY(ACCESS_KEY_SECRET_CHARS), NO_KEY},
    {"id", .only = "DeleteAccessKey", KEY_ID,
     .error = "Access key id must be twenty letters and digits, as shown by `cais keys list`."},
    {"task", .only = "FindTaskLogs", .required = true, .max = 32, .charset = HEX_DIGITS,
     .error = "task must be a task id, or a prefix of one."},
    {0},
};
