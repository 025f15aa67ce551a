/* Validates AWS Identity and Access Management requests (iam.proto). A member name has the same
 * format in every request, so one walk over the members validates any of them. */
#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/iam.pb-c.h"
#include "proto/limits/ecs.h"
#include "server/api/iam/api.h"
#include "server/api/iam/documents.h"
#include "server/api/iam/linked_roles.h"
#include "server/api/iam/names.h"
#include "server/api/iam/quotas.h"
#include "server/api/iam/request.h"
#include "server/api/kit/rules.h"
#include "server/policy/managed.h"
#include "server/policy/policy.h"

#define check_valid(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

/* A string member. */
struct member {
    const char *name; /* As clients write it, such as "UserName". */
    const char *text; /* Never NULL. */
    const ProtobufCMessage *request;
    size_t max_chars; /* Maximum length. */
};

typedef void check_member(struct check *check, const struct member *member);

/* ---- names and paths */

static void check_length_of(struct check *check, const struct member *member)
{
    if (!*member->text || strlen(member->text) > member->max_chars)
        check_valid(check, "%s must have 1 to %zu characters.", member->name, member->max_chars);
}

static void check_iam_name(struct check *check, const struct member *member)
{
    check_length_of(check, member);
    for (const char *at = member->text; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr("_+=,.@-", *at))
            check_valid(check,
                        "The specified value for %s is invalid: '" QUOTED "'. It must contain only "
                        "alphanumeric characters and/or the following: +=,.@_-",
                        member->name, member->text);
}

static bool is_printable(const char *text)
{
    for (; *text; text++)
        if (*text < '!' || *text > '~')
            return false;
    return true;
}

static void check_path(struct check *check, const struct member *member)
{
    size_t len = strlen(member->text);

    check_length_of(check, member);
    if (len == 0 || member->text[0] != '/' || member->text[len - 1] != '/' ||
        !is_printable(member->text))
        check_valid(check,
                    "The specified value for %s is invalid: '" QUOTED "'. It must begin and end "
                    "with / and contain only alphanumeric characters and punctuation.",
                    member->name, member->text);
    if (text_starts_with(member->text, LINKED_ROLE_PATH))
        check_valid(check,
                    "The path " LINKED_ROLE_PATH " is reserved for CreateServiceLinkedRole.");
}

static void check_path_prefix(struct check *check, const struct member *member)
{
    check_length_of(check, member);
    if (member->text[0] != '/' || !is_printable(member->text))
        check_valid(check, "%s must begin with / and contain no spaces: '" QUOTED "'.",
                    member->name, member->text);
}

/* ---- policies */

/* Accept an account's policy, or an AWS-managed policy that Cais has. */
static void check_policy_arn(struct check *check, const struct member *member)
{
    struct iam_arn parts;

    check_length_of(check, member);
    if (!iam_arn_parse(member->text, "policy", &parts)) {
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "ARN " QUOTED
                     " is not valid: a policy ARN must be arn:aws:iam::ACCOUNT:policy/NAME.",
                     member->text);
    } else if (is_aws_policy(member->text) && !managed_policy_find(member->text)) {
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                     "Policy %.200s does not exist or is not attachable. `aws iam list-policies "
                     "--scope AWS` lists those that Cais has.",
                     member->text);
    }
}

static void check_version_id(struct check *check, const struct member *member)
{
    if (version_number(member->text) == 0)
        check_valid(check, "%s '" QUOTED "' is not valid: versions are v1, v2 and so on.",
                    member->name, member->text);
}

static void check_document_of(struct check *check, const struct member *member,
                              enum policy_kind kind)
{
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;

    if (policy_parse(text_bytes(member->text), kind, &policy, &error) != 0)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY, "%s", error);
    else if (policy_chars(policy) > member->max_chars)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                     "Cannot exceed quota for %s: %zu characters, excluding whitespace.",
                     member->name, member->max_chars);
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

/* Anybody can get a token from GitHub, so AWS refuses a statement that accepts all of them. */
static void check_shared_issuer(struct check *check, const json_t *statement)
{
    const json_t *condition = json_object_get(statement, "Condition");

    if (text_equals(json_string_value(json_object_get(statement, "Effect")), "Allow") &&
        mentions(json_object_get(statement, "Principal"), "/" GITHUB "\"") &&
        !mentions(condition, GITHUB ":sub\"") && !mentions(condition, GITHUB ":job_workflow_ref\""))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY,
                     "A statement that trusts GitHub must have a condition on " GITHUB
                     ":sub or :job_workflow_ref. Otherwise any repository could assume the role.");
}

/* Actions are checked here rather than in the parser, which must also accept stored policies. */
static void check_trust(struct check *check, const struct member *member)
{
    const json_t *statement, *action;
    json_t *document;

    check_document_of(check, member, POLICY_TRUST);
    document = check->problem ? NULL : json_loads(member->text, 0, NULL);
    for (size_t i = 0; (statement = item_of(json_object_get(document, "Statement"), i)); i++) {
        check_shared_issuer(check, statement);
        for (size_t j = 0; (action = item_of(json_object_get(statement, "Action"), j)); j++)
            check_trust_action(check, json_string_value(action));
    }
    json_decref(document);
}

static void check_document(struct check *check, const struct member *member)
{
    const ProtobufCMessageDescriptor *type = member->request->descriptor;
    struct member sized = *member;

    if (type == &iam__update_assume_role_policy_request__descriptor) {
        sized.max_chars = QUOTA_TRUST_CHARS;
        check_trust(check, &sized);
        return;
    }
    if (type != &iam__create_policy_request__descriptor &&
        type != &iam__create_policy_version_request__descriptor)
        sized.max_chars = inline_quota(iam_subject(member->request).kind);
    check_document_of(check, &sized, POLICY_IDENTITY);
}

/* ---- other members */

static void check_any(struct check *check, const struct member *member)
{
    size_t count = 0;

    for (const char *at = member->text; *at; at++)
        count += (*at & 0xc0) != 0x80;
    if (count > member->max_chars)
        check_valid(check, "%s must have at most %zu characters.", member->name, member->max_chars);
}

static void check_one_of(struct check *check, const struct member *member,
                         const char *const *choices)
{
    if (!text_in_list(member->text, choices))
        check_valid(check, "%s cannot have the value '" QUOTED "'.", member->name, member->text);
}

static void check_status(struct check *check, const struct member *member)
{
    check_one_of(check, member, CHOICES("Active", "Inactive"));
}

static void check_scope(struct check *check, const struct member *member)
{
    check_one_of(check, member, CHOICES("All", "AWS", "Local"));
}

static void check_usage(struct check *check, const struct member *member)
{
    check_one_of(check, member, CHOICES("PermissionsPolicy", "PermissionsBoundary"));
}

static void check_entity(struct check *check, const struct member *member)
{
    check_one_of(check, member,
                 CHOICES("User", "Role", "Group", "LocalManagedPolicy", "AWSManagedPolicy"));
}

static void check_assignment(struct check *check, const struct member *member)
{
    check_one_of(check, member, CHOICES("Assigned", "Unassigned", "Any"));
}

static void check_service_name(struct check *check, const struct member *member)
{
    scope(buffer_fini) struct buffer known = {0};

    for (size_t i = 0; linked_role_service(i); i++)
        buffer_append_format(&known, "%s%s", i > 0 ? ", " : "", linked_role_service(i));
    if (!linked_role_of(member->text))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "Cais has no service-linked role for '" QUOTED "', only for %s.", member->text,
                     buffer_text(&known));
}

/* ---- whole requests */

static const struct {
    const char *member;
    check_member *check;
    size_t max_chars;
    bool is_optional;
} formats[] = {
    {"user_name", check_iam_name, 64, false},
    {"group_name", check_iam_name, 128, false},
    {"role_name", check_iam_name, 64, false},
    {"policy_name", check_iam_name, 128, false},
    {"instance_profile_name", check_iam_name, 128, false},
    {"new_user_name", check_iam_name, 64, true},
    {"new_group_name", check_iam_name, 128, true},
    {"path", check_path, 512, true},
    {"new_path", check_path, 512, true},
    {"path_prefix", check_path_prefix, 512, true},
    {"policy_arn", check_policy_arn, IAM_ARN_CHARS, false},
    {"permissions_boundary", check_policy_arn, IAM_ARN_CHARS, false},
    {"policy_document", check_document, QUOTA_POLICY_CHARS, false},
    {"assume_role_policy_document", check_trust, QUOTA_TRUST_CHARS, false},
    {"version_id", check_version_id, 0, false},
    {"description", check_any, 1000, true},
    {"access_key_id", check_iam_name, 128, false},
    {"status", check_status, 0, false},
    {"scope", check_scope, 0, true},
    {"policy_usage_filter", check_usage, 0, true},
    {"entity_filter", check_entity, 0, true},
    {"assignment_status", check_assignment, 0, true},
    {"service_name", check_any, 200, true},
    {"aws_service_name", check_service_name, 0, false},
    {"deletion_task_id", check_any, 1000, false},
    {"marker", check_any, 1000, true},
};

/* Return whether a normally required member is optional in this request type: the user name of
 * requests that default to the caller, and the boundary of a new user or role. */
static bool is_optional(const ProtobufCMessageDescriptor *type, const char *member)
{
    static const ProtobufCMessageDescriptor *const types[] = {
        &iam__create_user_request__descriptor,
        &iam__create_role_request__descriptor,
        &iam__get_user_request__descriptor,
        &iam__create_access_key_request__descriptor,
        &iam__update_access_key_request__descriptor,
        &iam__delete_access_key_request__descriptor,
        &iam__list_access_keys_request__descriptor,
        &iam__list_mfa_devices_request__descriptor,
        &iam__list_signing_certificates_request__descriptor,
        &iam__list_ssh_public_keys_request__descriptor,
        &iam__list_service_specific_credentials_request__descriptor,
        &iam__get_login_profile_request__descriptor,
        &iam__delete_login_profile_request__descriptor,
    };

    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (types[i] == type)
            return strcmp(member, i < 2 ? "permissions_boundary" : "user_name") == 0;
    return false;
}

static void check_text(struct check *check, const ProtobufCMessage *request,
                       const ProtobufCFieldDescriptor *field)
{
    scope(buffer_fini) struct buffer name = {0};
    struct member member = {.text = message_const_member(request, char *, field->offset),
                            .request = request};
    size_t at = 0;

    while (at < sizeof formats / sizeof *formats && strcmp(formats[at].member, field->name) != 0)
        at++;
    if (at == sizeof formats / sizeof *formats)
        return; /* The secret of a new key, which does not come from the client. */
    json_name_append(request->descriptor, field->name, &name);
    member.name = buffer_text(&name);
    member.max_chars = formats[at].max_chars;
    if (member.text)
        formats[at].check(check, &member);
    else if (!formats[at].is_optional && !is_optional(request->descriptor, field->name))
        check_valid(check, "%s is missing.", member.name);
}

static void check_number(struct check *check, const ProtobufCMessage *request,
                         const ProtobufCFieldDescriptor *field)
{
    bool has = message_const_member(request, protobuf_c_boolean, field->quantifier_offset);
    int32_t value = message_const_member(request, int32_t, field->offset);

    if (strcmp(field->name, "max_items") == 0)
        check_range(check, "MaxItems", has, value, 1, IAM_PAGE_MAX);
    else
        check_range(check, "MaxSessionDuration", has, value, SESSION_MIN_S, SESSION_MAX_S);
}

/* Tag keys are case-insensitive for users and roles, and case-sensitive for policies. */
static void check_iam_tags(struct check *check, const ProtobufCMessage *request)
{
    size_t count;
    Secrets__Tag *const *tags = iam_tags(request, &count);

    check_plain_tags(check, count, tags);
    for (size_t i = 0; iam_subject(request).name && i < count && !check->problem; i++)
        for (size_t other = 0; other < i; other++)
            if (strcasecmp(tags[i]->key, tags[other]->key) == 0)
                check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                             "Duplicate tag keys found. Please note that Tag keys are case "
                             "insensitive.");
}

/* Check a request's tags or tag keys. */
static void check_list(struct check *check, const ProtobufCMessage *request,
                       const ProtobufCFieldDescriptor *field)
{
    size_t count = message_const_member(request, size_t, field->quantifier_offset);

    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        check_iam_tags(check, request);
    else if (count == 0 || count > LIMIT_TAGS)
        check_valid(check, "TagKeys must have 1 to %u items.", LIMIT_TAGS);
}

void validate_iam(struct check *check, const void *message)
{
    const ProtobufCMessage *request = message;
    const ProtobufCMessageDescriptor *type = request->descriptor;

    for (unsigned i = 0; i < type->n_fields && !check->problem; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];

        if (field->label == PROTOBUF_C_LABEL_REPEATED)
            check_list(check, request, field);
        else if (field->type == PROTOBUF_C_TYPE_STRING)
            check_text(check, request, field);
        else if (field->type == PROTOBUF_C_TYPE_INT32)
            check_number(check, request, field);
    }
}
