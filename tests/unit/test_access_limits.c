/* Tests the limits of sessions, that a policy which cannot be read allows nothing, and the rights
 * on resources that a request does not name. */
#include "server/api/iam/quotas.h"
#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/sts/session.h"
#include "server/system/random_bytes.h"
#include "tests/unit/access_world.h"

#define ROLE         "'role_name':'web'"
#define ASSUME(more) "{'role_arn':'" IAM_ARN "role/web','role_session_name':'eve'" more "}"

static struct login session;

static void set_up(void)
{
    open_empty_access();
    eve_may(ALLOW_ALL);
    call_ok_as(&eve, "iam:CreateRole",
               "{" ROLE ",'assume_role_policy_document':'$trust','max_session_duration':7200,"
               "'tags':[{'key':'env','value':'dev'}]}");
    call_ok_as(&eve, "iam:PutRolePolicy",
               "{" ROLE ",'policy_name':'p','policy_document':'$allow'}");
}

static void begin_session(const char *operation, const char *request)
{
    scope(json_decref) json_t *response = call_as(&eve, operation, request);

    read_login(at(response, "Credentials"), &session);
}

/* ---- sessions */

TEST(an_expired_session_is_refused)
{
    State__Settings settings = current_settings();
    Sts__Session expired = STS__SESSION__INIT;
    struct session_credentials issued;

    expired.key = eve.key;
    SET(&expired, expires_ms, 1);
    ck_assert_int_eq(session_issue(&settings, &expired, random_bytes, &issued), 0);
    strcpy(session.key, issued.key);
    strcpy(session.secret, issued.secret);
    strcpy(session.token, issued.token);
    session_credentials_fini(&issued);
    refused_as(&session, "ecs:ListClusters", NULL, "token included in the request is expired");
}

TEST(a_session_ends_with_its_access_key)
{
    scope(text_free) char *key = mem_format("{'user_name':'eve','access_key_id':'%s'}", eve.key);

    begin_session("sts:GetSessionToken", NULL);
    call_ok_as(&session, "ecs:ListClusters", NULL);
    call_ok_as(&administrator, "iam:DeleteAccessKey", key);
    refused_as(&session, "ecs:ListClusters", NULL, "there is no session with the access key");
}

TEST(a_session_allows_nothing_once_its_policy_is_deleted)
{
    static const char request[] = ASSUME(",'policy_arns':[{'arn':'" IAM_ARN "policy/p'}]");

    refused_as(&eve, "sts:AssumeRole", request, "policy/p does not exist");
    call_ok_as(&eve, "iam:CreatePolicy", "{'policy_name':'p','policy_document':'$allow'}");
    begin_session("sts:AssumeRole", request);
    call_ok_as(&session, "ecs:ListClusters", NULL);
    call_ok_as(&eve, "iam:DeletePolicy", "{'policy_arn':'" IAM_ARN "policy/p'}");
    refused_as(&session, "ecs:ListClusters", NULL, "A policy of this session was deleted");
}

TEST(a_role_assumes_a_role_for_an_hour_at_most)
{
    begin_session("sts:AssumeRole", ASSUME(",'duration_seconds':7200"));
    call_ok_as(&session, "sts:AssumeRole", ASSUME(",'duration_seconds':3600"));
    refused_as(&session, "sts:AssumeRole", ASSUME(",'duration_seconds':3601"), "role chaining");
}

/* The name becomes part of an ARN, which policies match. */
TEST(a_session_name_has_no_slash)
{
    refused_as(&eve, "sts:AssumeRole",
               "{'role_arn':'" IAM_ARN "role/web','role_session_name':'eve/ann'}",
               "RoleSessionName must have");
}

TEST(a_session_tag_replaces_the_tag_of_its_role)
{
    set_document("dev", "{'Effect':'Allow','Action':'*','Resource':'*',"
                        "'Condition':{'StringEquals':{'aws:PrincipalTag/env':'dev'}}}");
    begin_session("sts:AssumeRole", ASSUME(",'policy':'$dev','tags':[{'key':'a','value':'b'}]"));
    call_ok_as(&session, "ecs:ListClusters", NULL);
    begin_session("sts:AssumeRole", ASSUME(",'policy':'$dev','tags':[{'key':'ENV','value':'b'}]"));
    refused_as(&session, "ecs:ListClusters", NULL, "not authorized");
}

/* ---- stored records that the API would not accept */

enum damage { INLINE_POLICY, BOUNDARY, TRUST_POLICY };

static void damage_role(enum damage damage)
{
    scope(identity_record_free) State__Identity *role = NULL;
    struct txn *txn;

    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_identity_by_arn(txn, IAM_ARN "role/web", &role), 0);
    if (damage == BOUNDARY)
        role->boundary = mem_string(IAM_ARN "policy/gone");
    else
        *(damage == TRUST_POLICY ? role->trust_policy : role->policies[0]->document) = '!';
    ck_assert_int_eq(table_put(txn, &identity_table, role), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
}

TEST(a_policy_that_cannot_be_read_allows_nothing, .rows = 3)
{
    static const char *const errors[] = {
        [INLINE_POLICY] = "cannot parse, so nothing is allowed. p: ",
        [BOUNDARY] = "it is the permissions boundary, and is gone",
        [TRUST_POLICY] = "The trust policy of " IAM_ARN "role/web cannot be parsed",
    };

    call_ok_as(&eve, "iam:AttachRolePolicy",
               "{" ROLE ",'policy_arn':'arn:aws:iam::aws:policy/AdministratorAccess'}");
    begin_session("sts:AssumeRole", ASSUME(""));
    damage_role((enum damage)_i);
    refused_as(&session, "sts:AssumeRole", ASSUME(""), errors[_i]);
}

TEST(the_oldest_deleted_role_is_forgotten_at_the_quota)
{
    State__Identity former = STATE__IDENTITY__INIT;
    char name[16];
    struct txn *txn;

    former.kind = STATE__IDENTITY_KIND__IDENTITY_FORMER_ROLE;
    former.name = name;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    for (unsigned i = 0; i < QUOTA_FORMER_ROLES; i++) {
        snprintf(name, sizeof name, "r%u", i);
        former.created_ms = i == 77 ? 1 : 2;
        ck_assert_int_eq(table_put(txn, &identity_table, &former), 0);
    }
    ck_assert_int_eq(txn_commit(txn), 0);
    call_ok_as(&eve, "iam:DeleteRolePolicy", "{" ROLE ",'policy_name':'p'}");
    call_ok_as(&eve, "iam:DeleteRole", "{" ROLE "}");
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    for (int i = 0; i < 3; i++) {
        scope(identity_record_free) State__Identity *found = NULL;
        const struct key key = identity_key(former.kind, (const char *[]){"r77", "r0", "web"}[i]);

        ck_assert_int_eq(table_get(txn, &identity_table, key, &found), i ? 0 : TABLE_ABSENT);
    }
    txn_abort(txn);
}

/* ---- resources that a request does not name, or spells differently */

static const struct fixture implied_fixtures[] = {
    {"sqs:CreateQueue", .request = "{'queue_name':'dead'}"},
    {"sqs:CreateQueue",
     .request = "{'queue_name':'jobs','attributes':{'RedrivePolicy':'$redrive'}}"},
    {"events:CreateConnection",
     "{'name':'key','authorization_type':'API_KEY','auth_parameters':{"
     "'api_key_auth_parameters':{'api_key_name':'a','api_key_value':'b'}}}",
     "connection", "ConnectionArn"},
    {"events:CreateApiDestination",
     .request = "{'name':'hook','connection_arn':'$connection','http_method':'POST',"
                "'invocation_endpoint':'https://a.test'}"},
};

static const struct {
    const char *operation, *request, *denied;
} implied[] = {
    {"sqs:StartMessageMoveTask", "{'source_arn':'" AWS("sqs") "dead'}", AWS("sqs") "jobs"},
    {"events:UpdateApiDestination", "{'name':'hook','invocation_endpoint':'https://b.test'}",
     AWS("events") "connection/key"},
    {"ssm:GetParametersByPath", "{'path':'/app/'}", AWS("ssm") "parameter/app"},
};

TEST(a_deny_covers_what_a_request_implies)
{
    scope(text_free) char *redrive =
        double_quoted("{'deadLetterTargetArn':'" AWS("sqs") "dead','maxReceiveCount':1}");

    json_object_set_new(variables, "redrive", json_string(redrive));
    for (size_t i = 0; i < ROWS(implied_fixtures); i++)
        add_fixture(&implied_fixtures[i]);
    for (size_t i = 0; i < ROWS(implied); i++) {
        eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'*','Resource':'%s'}", implied[i].denied);
        refused_as(&eve, implied[i].operation, implied[i].request, "explicit deny");
    }
}

SUITE(.set_up = set_up, .tear_down = close_access);
