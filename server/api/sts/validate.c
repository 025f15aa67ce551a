/* Validation of Security Token Service requests (sts.proto). */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/names.h"
#include "proto/sts.pb-c.h"
#include "server/api/sts/api.h"
#include "server/api/sts/jwt.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/policy/policy.h"

enum { /* Same as in AWS. */
       DURATION_MIN_S = 900,
       ROLE_DURATION_MAX_S = 12 * 60 * 60,
       USER_DURATION_MAX_S = 36 * 60 * 60,
       POLICY_CHARS = 2048,
       POLICY_ARNS = 10,
       EXTERNAL_ID_CHARS = 1224,
       ARN_CHARS = 2048,
};

static void check_role_arn(struct check *check, const char *arn)
{
    if (!arn || !*arn)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION, "RoleArn is missing.");
    else if (!text_starts_with(arn, "arn:"))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION, QUOTED " is invalid", arn);
}

static void check_session_name(struct check *check, const char *name)
{
    size_t len = name ? strlen(name) : 0, valid = 0;

    while (valid < len && (isalnum((unsigned char)name[valid]) || strchr("_+=,.@-", name[valid])))
        valid++;
    if (valid < len || len < 2 || len > LIMIT_SESSION_NAME_CHARS)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                     "RoleSessionName must have 2 to %u letters, digits and _+=,.@-",
                     LIMIT_SESSION_NAME_CHARS);
}

static void check_policy(struct check *check, const char *document)
{
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;

    if (policy_parse(text_bytes(document), POLICY_IDENTITY, &policy, &error))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "Policy: %s", error);
}

static void check_policy_arn(struct check *check, const void *message)
{
    const Sts__PolicyDescriptorType *policy = message;

    if (!policy->arn || !*policy->arn)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                     "PolicyArns: an arn is missing.");
}

const struct field_rule sts_rules[] = {
    {"role_arn", .text = check_role_arn},
    {"role_arn", .max = ARN_CHARS},
    {"role_session_name", .text = check_session_name},
    {"duration_seconds", .except = "GetSessionToken", .min = DURATION_MIN_S,
     .max = ROLE_DURATION_MAX_S},
    {"duration_seconds", .only = "GetSessionToken", .min = DURATION_MIN_S,
     .max = USER_DURATION_MAX_S},
    {"external_id", .max = EXTERNAL_ID_CHARS},
    {"policy_arns", .max = POLICY_ARNS, .check = check_policy_arn},
    {"web_identity_token", .required = true, .max = JWT_BYTES_MAX},
    {"tags", .tags = true},
    {"policy", .max = POLICY_CHARS, .optional = true, .text = check_policy},
    {0},
};
