/* Requests of AWS's Security Token Service (sts.proto). */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/limits/names.h"
#include "proto/sts.pb-c.h"
#include "server/api/sts/api.h"
#include "server/api/validate_check.h"
#include "server/policy/policy.h"

enum { /* As in AWS. */
       SHORTEST_S = 900,
       LONGEST_ROLE_S = 12 * 60 * 60,
       LONGEST_USER_S = 36 * 60 * 60,
       POLICY_CHARS = 2048,
       POLICY_ARNS = 10,
       EXTERNAL_ID_CHARS = 1224,
       ARN_CHARS = 2048,
};

void validate_get_caller_identity(struct check *check, const void *request)
{
    (void)check, (void)request; /* It has no members. */
}

void validate_get_session_token(struct check *check, const void *request)
{
    const Sts__GetSessionTokenRequest *asked = request;

    check_range(check, "DurationSeconds", asked->has_duration_seconds, asked->duration_seconds,
                SHORTEST_S, LONGEST_USER_S);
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
    scope(text_free) char *why = NULL;

    if (!document)
        return;
    check_length(check, "Policy", document, POLICY_CHARS);
    if (policy_parse((struct bytes){document, strlen(document)}, POLICY_IDENTITY, &policy, &why))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "Policy: %s", why);
}

void validate_assume_role(struct check *check, const void *request)
{
    const Sts__AssumeRoleRequest *asked = request;

    if (!asked->role_arn || !*asked->role_arn)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION, "RoleArn is missing.");
    else if (strncmp(asked->role_arn, "arn:", strlen("arn:")) != 0)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION, QUOTED " is invalid",
                     asked->role_arn);
    check_length(check, "RoleArn", asked->role_arn, ARN_CHARS);
    if (!is_session_name(asked->role_session_name))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                     "RoleSessionName must have 2 to %u letters, digits and _+=,.@-",
                     LIMIT_SESSION_NAME_CHARS);
    check_range(check, "DurationSeconds", asked->has_duration_seconds, asked->duration_seconds,
                SHORTEST_S, LONGEST_ROLE_S);
    check_length(check, "ExternalId", asked->external_id, EXTERNAL_ID_CHARS);
    check_count(check, "PolicyArns", asked->n_policy_arns, POLICY_ARNS);
    for (size_t i = 0; i < asked->n_policy_arns; i++)
        if (!asked->policy_arns[i]->arn || !*asked->policy_arns[i]->arn)
            check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                         "PolicyArns.%zu.arn is missing.", i + 1);
    check_plain_tags(check, asked->n_tags, asked->tags);
    check_policy(check, asked->policy);
}
