/* Validates AWS Identity and Access Management requests (iam.proto). */
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "proto/iam.pb-c.h"
#include "proto/limits/ecs.h"
#include "server/api/iam/api.h"
#include "server/api/iam/documents.h"
#include "server/api/iam/linked_roles.h"
#include "server/api/iam/names.h"
#include "server/api/iam/quotas.h"
#include "server/api/iam/request.h"
#include "server/api/kit/rules.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/policy/managed.h"
#include "server/policy/policy.h"
#include "server/policy/shared_issuers.h"

/* ---- paths */

static bool is_printable(const char *text)
{
    for (; *text; text++)
        if (*text < '!' || *text > '~')
            return false;
    return true;
}

static bool is_path_prefix(const char *text)
{
    return *text == '/' && is_printable(text);
}

static bool is_path(const char *text)
{
    return is_path_prefix(text) && text_ends_with(text, "/");
}

static void check_not_reserved(struct check *check, const char *path)
{
    if (path && text_starts_with(path, LINKED_ROLE_PATH))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                     "The path " LINKED_ROLE_PATH " is reserved for CreateServiceLinkedRole.");
}

/* ---- policies */

/* Accept an account's policy, or an AWS-managed policy that Cais has. */
static void check_policy_arn(struct check *check, const char *text)
{
    struct iam_arn parts;

    if (!iam_arn_parse(text, "policy", &parts)) {
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "ARN " QUOTED
                     " is not valid: a policy ARN must be arn:aws:iam::ACCOUNT:policy/NAME.",
                     text);
    } else if (is_aws_policy(text) && !managed_policy_find(text)) {
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                     "Policy %.200s does not exist or is not attachable. `aws iam list-policies "
                     "--scope AWS` lists those that Cais has.",
                     text);
    }
}

static bool is_version(const char *text)
{
    return version_number(text) != 0;
}

static void check_document(struct check *check, const char *member, const char *text,
                           enum policy_kind kind, size_t max_chars)
{
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;

    if (policy_parse(text_bytes(text), kind, &policy, &error) != 0)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY, "%s", error);
    else if (policy_chars(policy) > max_chars)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                     "Cannot exceed quota for %s: %zu characters, excluding whitespace.", member,
                     max_chars);
}

/* Iterate over a policy member that is either a single value or an array. Return NULL past the
 * end. */
static const json_t *item_of(const json_t *member, size_t index)
{
    if (json_is_array(member))
        return json_array_get(member, index);
    return index == 0 ? member : NULL;
}

static void check_trust_action(struct check *check, const char *action)
{
    static const char *const known[] = {
        "sts:AssumeRole", "sts:AssumeRoleWithSAML", "sts:AssumeRoleWithWebIdentity",
        "sts:SetContext", "sts:SetSourceIdentity",  "sts:TagSession",
    };

    if (!action || strpbrk(action, "*?"))
        return;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcasecmp(action, known[i]) == 0)
            return;
    check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY,
                 "AssumeRole policy may only specify STS AssumeRole actions, not " QUOTED ".",
                 action);
}

#define GITHUB "token.actions.githubusercontent.com"

/* Return whether a part of a document contains `text` anywhere. */
static bool mentions(const json_t *json, const char *text)
{
    scope(text_free) char *printed = json ? json_dumps(json, JSON_COMPACT) : NULL;

    return printed && strcasestr(printed, text);
}

/* AWS requires one of these two claims even if another one names the repository. */
static void check_github_claims(struct check *check, const json_t *statement)
{
    const json_t *condition = json_object_get(statement, "Condition");

    if (text_equals(json_string_value(json_object_get(statement, "Effect")), "Allow") &&
        mentions(json_object_get(statement, "Principal"), "/" GITHUB "\"") &&
        !mentions(condition, GITHUB ":sub\"") && !mentions(condition, GITHUB ":job_workflow_ref\""))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY,
                     "A statement that trusts GitHub must have a condition on " GITHUB
                     ":sub or :job_workflow_ref. Otherwise any repository could assume the role.");
}

static void check_shared_issuers(struct check *check, const char *text)
{
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;
    const struct shared_issuer *issuer =
        policy_parse(text_bytes(text), POLICY_TRUST, &policy, &error) == 0
            ? shared_issuer_unrestricted(policy)
            : NULL;

    if (issuer)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY,
                     "A statement that trusts %s must test %s with StringEquals or StringLike, and "
                     "each value must name your organization before any wildcard, as in "
                     "\"%sNAME\". Otherwise that issuer's other customers could assume the role.",
                     issuer->name, issuer->key, issuer->common_prefix);
}

/* Actions are checked here rather than in the parser, which must also accept stored policies. */
static void check_trust(struct check *check, const char *member, const char *text)
{
    const json_t *statement, *action;
    json_t *document;

    check_document(check, member, text, POLICY_TRUST, QUOTA_TRUST_CHARS);
    document = check->problem ? NULL : json_loads(text, 0, NULL);
    for (size_t i = 0; (statement = item_of(json_object_get(document, "Statement"), i)); i++) {
        check_github_claims(check, statement);
        for (size_t j = 0; (action = item_of(json_object_get(statement, "Action"), j)); j++)
            check_trust_action(check, json_string_value(action));
    }
    json_decref(document);
    if (!check->problem)
        check_shared_issuers(check, text);
}

static void check_new_trust(struct check *check, const char *text)
{
    check_trust(check, "AssumeRolePolicyDocument", text);
}

static void check_updated_trust(struct check *check, const char *text)
{
    check_trust(check, "PolicyDocument", text);
}

static void check_permissions_policy(struct check *check, const char *text)
{
    struct iam_subject holder = iam_subject(check->request);

    check_document(check, "PolicyDocument", text, POLICY_IDENTITY,
                   holder.name ? inline_quota(holder.kind) : QUOTA_POLICY_CHARS);
}

/* ---- other members */

static void check_service_name(struct check *check, const char *text)
{
    scope(buffer_fini) struct buffer known = {0};

    for (size_t i = 0; linked_role_service(i); i++)
        buffer_append_format(&known, "%s%s", i > 0 ? ", " : "", linked_role_service(i));
    if (!linked_role_of(text))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "Cais has no service-linked role for '" QUOTED "', only for %s.", text,
                     buffer_text(&known));
}

/* Tag keys are case-insensitive for users and roles, and case-sensitive for policies. */
static void check_key_case(struct check *check, const void *earlier, const void *element)
{
    const Secrets__Tag *a = earlier, *b = element;

    if (iam_subject(check->request).name && strcasecmp(a->key, b->key) == 0)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "Duplicate tag keys found. Please note that Tag keys are case insensitive.");
}

/* ---- the rows, in the order of the requests' fields */

#define PRESENT       .present = true, .missing = "{name} is missing."
#define LENGTH(chars) .min = 1, .max = (chars), .error = "{name} must have 1 to {max} characters."
#define AT_MOST(chars)                                                                             \
    .max = (chars), .in_chars = true, .error = "{name} must have at most {max} characters."
#define INVALID "The specified value for {name} is invalid: '{value}'. It must "
#define NAME                                                                                       \
    .charset = ALPHANUMERIC "_+=,.@-",                                                             \
    .error = INVALID "contain only alphanumeric characters and/or the following: +=,.@_-"
#define PATH                                                                                       \
    .valid = is_path, .text = check_not_reserved,                                                  \
    .error =                                                                                       \
        INVALID "begin and end with / and contain only alphanumeric characters and punctuation."
#define POLICY_ARN LENGTH(IAM_ARN_CHARS), .optional = true, .text = check_policy_arn
#define DEFAULT_TO_CALLER                                                                          \
    "GetUser CreateAccessKey UpdateAccessKey DeleteAccessKey ListAccessKeys ListMFADevices "       \
    "ListSigningCertificates ListSSHPublicKeys ListServiceSpecificCredentials GetLoginProfile "    \
    "DeleteLoginProfile"

static const struct field_rule path_rules[] = {{"path", LENGTH(512)}, {"path", PATH}, {0}};

const struct field_rule identity_rules[] = {
    {.only = "CreateUser CreateGroup CreateRole", .rules = path_rules},
    {"instance_profile_name", PRESENT, LENGTH(128)},
    {"instance_profile_name", NAME},
    {"group_name", PRESENT, LENGTH(128)},
    {"group_name", NAME},
    {"user_name", .except = DEFAULT_TO_CALLER, PRESENT},
    {"user_name", LENGTH(64)},
    {"user_name", NAME},
    {"role_name", PRESENT, LENGTH(64)},
    {"role_name", NAME},
    {"policy_name", PRESENT, LENGTH(128)},
    {"policy_name", NAME},
    {.only = "CreatePolicy CreateInstanceProfile", .rules = path_rules},
    {"new_path", LENGTH(512)},
    {"new_path", PATH},
    {"new_user_name", LENGTH(64)},
    {"new_user_name", NAME},
    {"new_group_name", LENGTH(128)},
    {"new_group_name", NAME},

    {"policy_arn", PRESENT, POLICY_ARN},
    {"assume_role_policy_document", PRESENT, .text = check_new_trust},
    {"policy_document", .only = "UpdateAssumeRolePolicy", PRESENT, .text = check_updated_trust},
    {"policy_document", .except = "UpdateAssumeRolePolicy", PRESENT,
     .text = check_permissions_policy},
    {"version_id", PRESENT, .valid = is_version,
     .error = "VersionId '{value}' is not valid: versions are v1, v2 and so on."},
    {"aws_service_name", PRESENT, .text = check_service_name},
    {"description", AT_MOST(1000)},
    {"max_session_duration", .min = SESSION_MIN_S, .max = SESSION_MAX_S},
    {"permissions_boundary", .except = "CreateUser CreateRole", PRESENT},
    {"permissions_boundary", POLICY_ARN},
    {"tags", .tags = true, .pair = check_key_case},
    {"tag_keys", .required = true, .max = LIMIT_TAGS,
     .error = "TagKeys must have 1 to {max} items."},
    {"access_key_id", PRESENT, LENGTH(128)},
    {"access_key_id", NAME},
    {"status", PRESENT, .choices = CHOICES("Active", "Inactive")},
    {"deletion_task_id", PRESENT, AT_MOST(1000)},

    {"scope", .choices = CHOICES("All", "AWS", "Local")},
    {"entity_filter",
     .choices = CHOICES("User", "Role", "Group", "LocalManagedPolicy", "AWSManagedPolicy")},
    {"path_prefix", LENGTH(512)},
    {"path_prefix", .valid = is_path_prefix,
     .error = "PathPrefix must begin with / and contain no spaces: '{value}'."},
    {"policy_usage_filter", .choices = CHOICES("PermissionsPolicy", "PermissionsBoundary")},
    {"assignment_status", .choices = CHOICES("Assigned", "Unassigned", "Any")},
    {"service_name", AT_MOST(200)},
    {"marker", AT_MOST(1000)},
    {"max_items", .min = 1, .max = IAM_PAGE_MAX},
    {0},
};
