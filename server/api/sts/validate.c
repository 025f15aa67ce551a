/* Validation of Security Token Service requests (sts.proto). */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/limits/names.h"
#include "proto/sts.pb-c.h"
#include "server/api/sts/api.h"
#include "server/api/validate_check.h"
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

void validate_get_caller_identity(struct check *check, const void *request)
{
    (void)check, (void)request; /* The request has no members. */
}

void validate_get_session_token(struct check *check, const void *request)
{
    const Sts__GetSessionTokenRequest *body = request;

    check_range(check, "DurationSeconds", body->has_duration_seconds, body->duration_seconds,
                DURATION_MIN_S, USER_DURATION_MAX_S);
}

/* [\w+=,.@-]{2,64} */
static bool is_session_name(const char *name)
{
    size_t len = name ? strlen(name) : 0;

    for (size_t i = 0; i < len; i++)
        if (!isalnum((unsigned char)name[i]) && !strchr("_+=,.@-", name[i]))
            return false;
    return len >= 2 && len <= LIMIT_SESSION_NAME_CHARS;
}

static void check_policy(struct check *check, const char *document)
{
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;

    if (!document)
        return;
    check_length(check, "Policy", document, POLICY_CHARS);
    if (policy_parse((struct bytes){document, strlen(document)}, POLICY_IDENTITY, &policy, &error))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "Policy: %s", error);
}

void validate_assume_role(struct check *check, const void *request)
{
    const Sts__AssumeRoleRequest *body = request;

    if (!body->role_arn || !*body->role_arn)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION, "RoleArn is missing.");
    else if (strncmp(body->role_arn, "arn:", strlen("arn:")) != 0)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION, QUOTED " is invalid",
                     body->role_arn);
    check_length(check, "RoleArn", body->role_arn, ARN_CHARS);
    if (!is_session_name(body->role_session_name))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                     "RoleSessionName must have 2 to %u letters, digits and _+=,.@-",
                     LIMIT_SESSION_NAME_CHARS);
    check_range(check, "DurationSeconds", body->has_duration_seconds, body->duration_seconds,
                DURATION_MIN_S, ROLE_DURATION_MAX_S);
    check_length(check, "ExternalId", body->external_id, EXTERNAL_ID_CHARS);
    check_count(check, "PolicyArns", body->n_policy_arns, POLICY_ARNS);
    for (size_t i = 0; i < body->n_policy_arns; i++)
        if (!body->policy_arns[i]->arn || !*body->policy_arns[i]->arn)
            check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                         "PolicyArns.%zu.arn is missing.", i + 1);
    check_plain_tags(check, body->n_tags, body->tags);
    check_policy(check, body->policy);
}
