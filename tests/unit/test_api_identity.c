/* Tests IAM's users, groups, roles and access keys as clients use them. */
#include "server/api/state/tables_check.h"
#include "server/api/state/tables_write.h"
#include "tests/unit/identity_steps.h"

/* ---- users */

static const struct step users[] = {
    {"CreateUser", "{'UserName':'ann','Path':'/sea/','Tags':[{'Key':'team','Value':'quay'}]}", NULL,
     "User.Arn", ACCOUNT "user/sea/ann"},
    {"CreateUser", "{'UserName':'bob'}", NULL, "User.Path", "/"},
    {"CreateUser", "{'UserName':'ANN'}", "EntityAlreadyExists", NULL,
     "User with name ann already exists."},
    {"GetUser", "{'UserName':'Ann'}", NULL, "User.UserName", "ann"},
    {"GetUser", "{'UserName':'ann'}", NULL, "User.Tags.0.Value", "quay"},
    {"GetUser", "{'UserName':'eve'}", "NoSuchEntity", NULL,
     "The user with name eve cannot be found."},
    {"ListUsers", "{}", NULL, "Users", "2"},
    {"ListUsers", "{}", NULL, "IsTruncated", "false"},
    {"ListUsers", "{'PathPrefix':'/sea/'}", NULL, "Users", "1"},
    {"ListUsers", "{'MaxItems':1}", NULL, "IsTruncated", "true"},
    {"TagUser", "{'UserName':'ann','Tags':[{'Key':'b','Value':'1'},{'Key':'a','Value':'2'}]}", NULL,
     NULL, NULL},
    {"ListUserTags", "{'UserName':'ann'}", NULL, "Tags.0.Key", "a"},
    {"UntagUser", "{'UserName':'ann','TagKeys':['a','team']}", NULL, NULL, NULL},
    {"ListUserTags", "{'UserName':'ann'}", NULL, "Tags", "1"},
    {"UpdateUser", "{'UserName':'ann','NewUserName':'BOB'}", "EntityAlreadyExists", NULL,
     "User with name bob"},
    {"UpdateUser", "{'UserName':'ann','NewUserName':'Anna','NewPath':'/'}", NULL, NULL, NULL},
    {"GetUser", "{'UserName':'anna'}", NULL, "User.Arn", ACCOUNT "user/Anna"},
    {"GetUser", "{'UserName':'ann'}", "NoSuchEntity", NULL, NULL},
    {"DeleteUser", "{'UserName':'anna'}", NULL, NULL, NULL},
    {"DeleteUser", "{'UserName':'anna'}", "NoSuchEntity", NULL, NULL},
    {"GetUser", "{}", NULL, "User.Arn", ACCOUNT "root"},
};

TEST(a_user_is_made_found_in_any_case_renamed_and_deleted)
{
    run_steps(users);
}

TEST(the_groups_of_a_user_are_listed_in_pages)
{
    static const struct step steps[] = {
        {"CreateUser", "{'UserName':'ann'}", NULL, NULL, NULL},
        {"CreateGroup", "{'GroupName':'a'}", NULL, NULL, NULL},
        {"CreateGroup", "{'GroupName':'b'}", NULL, NULL, NULL},
        {"AddUserToGroup", "{'UserName':'ann','GroupName':'b'}", NULL, NULL, NULL},
        {"AddUserToGroup", "{'UserName':'ann','GroupName':'a'}", NULL, NULL, NULL},
    };
    scope(text_free) char *next = NULL;
    json_t *first;
    int status;

    run_steps(steps);
    first = iam("ListGroupsForUser", "{'UserName':'ann','MaxItems':1}", &status);
    next = mem_format("{'UserName':'ann','Marker':'%s'}", text_at(first, "Marker"));
    json_decref(first);
    run_step(&(struct step){"ListGroupsForUser", next, NULL, "Groups.0.GroupName", "b"});
}

/* Each key has 382 bytes, more than a marker holds, and only the last byte differs. */
TEST(pages_of_tags_continue_after_long_keys)
{
    char stem[127 * 3 + 1] = "", marker[500] = "";
    int status;

    for (size_t i = 0; i < sizeof stem - 1; i++)
        stem[i] = "\u6e2f"[i % 3];
    run_step(&(struct step){"CreateUser", "{'UserName':'ann'}", NULL, NULL, NULL});
    for (int i = 0; i < 4; i++) {
        scope(text_free) char *body =
            mem_format("{'UserName':'ann','Tags':[{'Key':'%s%d','Value':''}]}", stem, i);

        run_step(&(struct step){"TagUser", body, NULL, NULL, NULL});
    }
    for (int i = 0; i < 4; i++) {
        scope(text_free) char *key = mem_format("%s%d", stem, i);
        scope(text_free) char *untag = mem_format("{'UserName':'ann','TagKeys':['%s']}", key);
        scope(text_free) char *body =
            mem_format("{'UserName':'ann','MaxItems':1,'Marker':'%s'}", marker);
        json_t *page = iam("ListUserTags", body, &status);

        ck_assert_int_eq(status, 200);
        ck_assert_str_eq(json_string_value(at(page, "Tags.0.Key")), key);
        ck_assert_int_eq(json_is_true(at(page, "IsTruncated")), i < 3);
        if (i < 3)
            snprintf(marker, sizeof marker, "%s", json_string_value(at(page, "Marker")));
        json_decref(page);
        if (i == 0) /* A marker outlives its tag. */
            run_step(&(struct step){"UntagUser", untag, NULL, NULL, NULL});
    }
}

TEST(pages_of_users_follow_each_other)
{
    char marker[400] = "";
    int seen = 0, status;

    for (int i = 0; i < 5; i++) {
        char *body = mem_format("{'UserName':'user-%d'}", i);

        run_step(&(struct step){"CreateUser", body, NULL, NULL, NULL});
        free(body);
    }
    do {
        char *body = *marker ? mem_format("{'MaxItems':2,'Marker':'%s'}", marker)
                             : mem_string("{'MaxItems':2}");
        json_t *answer = iam("ListUsers", body, &status);
        char expected[16];

        snprintf(expected, sizeof expected, "user-%d", seen);
        ck_assert_str_eq(text_at(answer, "Users.0.UserName"), expected);
        seen += (int)count_at(answer, "Users");
        snprintf(marker, sizeof marker, "%s",
                 json_is_true(at(answer, "IsTruncated")) ? text_at(answer, "Marker") : "");
        json_decref(answer);
        free(body);
    } while (*marker);
    ck_assert_int_eq(seen, 5);
    run_step(&(struct step){"ListUsers", "{'Marker':'x'}", "ValidationException", NULL,
                            "Marker is not valid for this list."});
}

/* ---- groups */

static const struct step groups[] = {
    {"CreateUser", "{'UserName':'ann'}", NULL, NULL, NULL},
    {"CreateGroup", "{'GroupName':'crew','Path':'/sea/'}", NULL, "Group.Arn",
     ACCOUNT "group/sea/crew"},
    {"AddUserToGroup", "{'GroupName':'crew','UserName':'eve'}", "NoSuchEntity", NULL, "user"},
    {"AddUserToGroup", "{'GroupName':'none','UserName':'ann'}", "NoSuchEntity", NULL, "group"},
    {"AddUserToGroup", "{'GroupName':'Crew','UserName':'ann'}", NULL, NULL, NULL},
    {"AddUserToGroup", "{'GroupName':'crew','UserName':'ann'}", NULL, NULL, NULL},
    {"GetGroup", "{'GroupName':'crew'}", NULL, "Users.0.UserName", "ann"},
    {"ListGroupsForUser", "{'UserName':'ann'}", NULL, "Groups", "1"},
    {"DeleteGroup", "{'GroupName':'crew'}", "DeleteConflict", NULL, "remove users from group"},
    {"DeleteUser", "{'UserName':'ann'}", "DeleteConflict", NULL, "remove users from group"},
    {"UpdateGroup", "{'GroupName':'crew','NewGroupName':'hands'}", NULL, NULL, NULL},
    {"ListGroupsForUser", "{'UserName':'ann'}", NULL, "Groups.0.GroupName", "hands"},
    {"UpdateUser", "{'UserName':'ann','NewUserName':'anna'}", NULL, NULL, NULL},
    {"GetGroup", "{'GroupName':'hands'}", NULL, "Users.0.UserName", "anna"},
    {"ListGroups", "{'PathPrefix':'/sea/'}", NULL, "Groups", "1"},
    {"RemoveUserFromGroup", "{'GroupName':'hands','UserName':'anna'}", NULL, NULL, NULL},
    {"RemoveUserFromGroup", "{'GroupName':'hands','UserName':'anna'}", NULL, NULL, NULL},
    {"GetGroup", "{'GroupName':'hands'}", NULL, "Users", "0"},
    {"DeleteGroup", "{'GroupName':'hands'}", NULL, NULL, NULL},
};

TEST(a_group_has_members_whatever_they_are_called)
{
    run_steps(groups);
}

TEST(a_user_is_in_ten_groups_at_most)
{
    run_step(&(struct step){"CreateUser", "{'UserName':'ann'}", NULL, NULL, NULL});
    for (int i = 0; i <= 10; i++) {
        char *group = mem_format("{'GroupName':'g%d'}", i);
        char *join = mem_format("{'GroupName':'g%d','UserName':'ann'}", i);

        run_step(&(struct step){"CreateGroup", group, NULL, NULL, NULL});
        run_step(&(struct step){"AddUserToGroup", join, i < 10 ? NULL : "LimitExceeded", NULL,
                                i < 10 ? NULL : "GroupsPerUser: 10"});
        free(group);
        free(join);
    }
}

/* ---- roles */

static const struct step roles[] = {
    {"CreateRole", "{'RoleName':'web','AssumeRolePolicyDocument':'" TRUST "'}", NULL, "Role.Arn",
     ACCOUNT "role/web"},
    {"GetRole", "{'RoleName':'web'}", NULL, "Role.MaxSessionDuration", "3600"},
    {"GetRole", "{'RoleName':'web'}", NULL, "Role.AssumeRolePolicyDocument",
     "%7B%22Version%22%3A%222012-10-17%22%2C%22Statement%22%3A%5B%7B%22Effect%22%3A%22Allow%22%2C"
     "%22Principal%22%3A%7B%22Service%22%3A%22ecs-tasks.amazonaws.com%22%7D%2C%22Action%22%3A%22"
     "sts%3AAssumeRole%22%7D%5D%7D"},
    {"UpdateRole", "{'RoleName':'web','Description':'pages','MaxSessionDuration':7200}", NULL, NULL,
     NULL},
    {"GetRole", "{'RoleName':'web'}", NULL, "Role.MaxSessionDuration", "7200"},
    {"UpdateRoleDescription", "{'RoleName':'web','Description':'all pages'}", NULL,
     "Role.Description", "all pages"},
    {"UpdateAssumeRolePolicy", "{'RoleName':'web','PolicyDocument':'" ALLOW "'}",
     "MalformedPolicyDocument", NULL, ""},
    {"UpdateAssumeRolePolicy", "{'RoleName':'web','PolicyDocument':' " TRUST "'}", NULL, NULL,
     NULL},
    {"ListRoles", "{}", NULL, "Roles", "1"},
    {"TagRole", "{'RoleName':'web','Tags':[{'Key':'a','Value':'1'}]}", NULL, NULL, NULL},
    {"ListRoleTags", "{'RoleName':'web'}", NULL, "Tags.0.Value", "1"},
    {"UntagRole", "{'RoleName':'web','TagKeys':['a']}", NULL, NULL, NULL},
    {"ListInstanceProfilesForRole", "{'RoleName':'web'}", NULL, "InstanceProfiles", "0"},
    {"DeleteRole", "{'RoleName':'web'}", NULL, NULL, NULL},
    {"GetRole", "{'RoleName':'web'}", "NoSuchEntity", NULL, "The role with name web"},
};

TEST(a_trust_policy_controls_assuming_a_role)
{
    run_steps(roles);
}

#define LINKED "AWSServiceRoleForECS"

static const struct step linked[] = {
    {"CreateServiceLinkedRole", "{'AWSServiceName':'ecs.amazonaws.com'}", NULL, "Role.Arn",
     ACCOUNT "role/aws-service-role/ecs.amazonaws.com/" LINKED},
    {"CreateServiceLinkedRole", "{'AWSServiceName':'ecs.amazonaws.com'}", "InvalidInput", NULL,
     "has been taken in this account"},
    {"CreateServiceLinkedRole", "{'AWSServiceName':'rds.amazonaws.com'}", "InvalidInput", NULL,
     "only for ecs.amazonaws.com"},
    {"DeleteRole", "{'RoleName':'" LINKED "'}", "UnmodifiableEntity", NULL, "protected role"},
    {"AttachRolePolicy",
     "{'RoleName':'" LINKED "','PolicyArn':'arn:aws:iam::aws:policy/AdministratorAccess'}",
     "UnmodifiableEntity", NULL, "protected role"},
    {"DeleteServiceLinkedRole", "{'RoleName':'" LINKED "'}", NULL, NULL, NULL},
    {"GetServiceLinkedRoleDeletionStatus", "{'DeletionTaskId':'task/aws-service-role/x'}", NULL,
     "Status", "SUCCEEDED"},
    {"DeleteServiceLinkedRole", "{'RoleName':'" LINKED "'}", "NoSuchEntity", NULL, NULL},
};

TEST(a_service_linked_role_is_made_once_and_stays_as_it_is)
{
    run_steps(linked);
}

/* ---- access keys */

/* Create an access key and return its id. The caller frees the result. */
static char *make_key(const char *user)
{
    char *body = mem_format("{'UserName':'%s'}", user), *id;
    int status;
    json_t *answer = iam("CreateAccessKey", body, &status);

    ck_assert_int_eq(status, 200);
    ck_assert_uint_eq(strlen(text_at(answer, "AccessKey.SecretAccessKey")), 40);
    id = mem_string(text_at(answer, "AccessKey.AccessKeyId"));
    ck_assert_uint_eq(strlen(id), 20);
    ck_assert_int_eq(strncmp(id, "AKIA", 4), 0);
    json_decref(answer);
    free(body);
    return id;
}

/* Send a request that contains an access key id. */
static void call_with_key(const char *operation, const char *id, const char *more,
                          const char *refusal)
{
    char *body = mem_format("{'AccessKeyId':'%s'%s}", id, more);

    run_step(&(struct step){operation, body, refusal, NULL, NULL});
    free(body);
}

TEST(a_user_has_two_keys_that_can_be_put_aside)
{
    char *first, *second;

    run_step(&(struct step){"CreateUser", "{'UserName':'ann'}", NULL, NULL, NULL});
    run_step(&(struct step){"CreateUser", "{'UserName':'bob'}", NULL, NULL, NULL});
    first = make_key("ann");
    second = make_key("Ann");
    run_step(&(struct step){"CreateAccessKey", "{'UserName':'ann'}", "LimitExceeded", NULL,
                            "AccessKeysPerUser: 2"});
    run_step(
        &(struct step){"ListAccessKeys", "{'UserName':'ann'}", NULL, "AccessKeyMetadata", "2"});
    run_step(
        &(struct step){"ListAccessKeys", "{'UserName':'bob'}", NULL, "AccessKeyMetadata", "0"});
    call_with_key("UpdateAccessKey", first, ",'UserName':'bob','Status':'Inactive'",
                  "NoSuchEntity");
    call_with_key("UpdateAccessKey", first, ",'UserName':'ann','Status':'Inactive'", NULL);
    call_with_key("DeleteAccessKey", second, ",'UserName':'ann'", NULL);
    run_step(&(struct step){"ListAccessKeys", "{'UserName':'ann'}", NULL,
                            "AccessKeyMetadata.0.Status", "Inactive"});
    call_with_key("GetAccessKeyLastUsed", first, "", NULL);
    call_with_key("GetAccessKeyLastUsed", second, "", "AccessDenied");
    run_step(&(struct step){"DeleteUser", "{'UserName':'ann'}", "DeleteConflict", NULL,
                            "delete access keys"});
    run_step(
        &(struct step){"UpdateUser", "{'UserName':'ann','NewUserName':'anna'}", NULL, NULL, NULL});
    run_step(&(struct step){"ListAccessKeys", "{'UserName':'anna'}", NULL,
                            "AccessKeyMetadata.0.UserName", "anna"});
    run_step(&(struct step){"CreateAccessKey", "{}", "ValidationException", NULL,
                            "Must specify userName"});
    free(first);
    free(second);
}

/* ---- requests that clients send before deleting a user */

static const struct step others[] = {
    {"CreateUser", "{'UserName':'ann'}", NULL, NULL, NULL},
    {"ListMFADevices", "{'UserName':'ann'}", NULL, "MFADevices", "0"},
    {"ListVirtualMFADevices", "{'AssignmentStatus':'Assigned'}", NULL, "VirtualMFADevices", "0"},
    {"ListSSHPublicKeys", "{'UserName':'ann'}", NULL, "SSHPublicKeys", "0"},
    {"ListSigningCertificates", "{'UserName':'ann'}", NULL, "Certificates", "0"},
    {"ListServiceSpecificCredentials", "{'UserName':'ann','ServiceName':'x'}", NULL,
     "ServiceSpecificCredentials", "0"},
    {"ListMFADevices", "{'UserName':'eve'}", "NoSuchEntity", NULL, "eve"},
    {"GetLoginProfile", "{'UserName':'ann'}", "NoSuchEntity", NULL, "Login Profile"},
    {"DeleteLoginProfile", "{'UserName':'ann'}", "NoSuchEntity", NULL, "Login Profile"},
    {"CreateLoginProfile", "{'UserName':'ann'}", "UnknownOperationException", NULL,
     "iam:CreateLoginProfile"},
};

TEST(users_have_no_passwords_and_devices)
{
    run_steps(others);
}

/* ---- refusals */

static const struct step refusals[] = {
    {"CreateUser", "{}", "ValidationException", NULL, "UserName is missing."},
    {"CreateUser", "{'UserName':'a b'}", "ValidationException", NULL, "alphanumeric characters"},
    {"CreateUser", "{'UserName':'a','Path':'sea'}", "ValidationException", NULL, "begin and end"},
    {"CreateUser", "{'UserName':'a','PermissionsBoundary':'x'}", "InvalidInput", NULL,
     "ARN x is not valid"},
    {"PutRolePermissionsBoundary", "{'RoleName':'a'}", "ValidationException", NULL,
     "PermissionsBoundary is missing."},
    {"CreateRole", "{'RoleName':'a'}", "ValidationException", NULL,
     "AssumeRolePolicyDocument is missing."},
    {"CreateRole",
     "{'RoleName':'a','AssumeRolePolicyDocument':'" TRUST "','Path':'/aws-service-role/x/'}",
     "ValidationException", NULL, "CreateServiceLinkedRole"},
    {"CreateRole",
     "{'RoleName':'a','AssumeRolePolicyDocument':'" TRUST "','MaxSessionDuration':60}",
     "ValidationException", NULL, "MaxSessionDuration"},
    {"UpdateAccessKey", "{'AccessKeyId':'AKIAX','Status':'Expired'}", "ValidationException", NULL,
     "Status cannot have the value 'Expired'"},
    {"ListUsers", "{'MaxItems':0}", "ValidationException", NULL, "MaxItems"},
    {"UntagUser", "{'UserName':'a'}", "ValidationException", NULL, "TagKeys"},
};

TEST(invalid_identity_requests_are_refused_with_a_reason, .rows = ROWS(refusals))
{
    run_step(&refusals[_i]);
}

/* ---- the change counter, for caches of identity records */

static uint64_t change_count(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(text_free) char *difference = NULL;
    uint64_t count = 0;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_counter(txn, COUNTER_IDENTITY, &count), 0);
    ck_assert_int_eq(tables_check(txn, &difference), 0);
    ck_assert_msg(!difference, "%s", difference ? difference : "");
    return count;
}

TEST(each_change_is_counted_from_the_second_level_on)
{
    static const struct step counted[] = {
        {"CreateUser", "{'UserName':'ann'}", NULL, NULL, NULL},
        {"CreateAccessKey", "{'UserName':'ann'}", NULL, NULL, NULL},
        {"PutUserPolicy", "{'UserName':'ann','PolicyName':'p','PolicyDocument':'" ALLOW "'}", NULL,
         NULL, NULL},
        {"CreatePolicy", "{'PolicyName':'p','PolicyDocument':'" ALLOW "'}", NULL, NULL, NULL},
        {"UpdateUser", "{'UserName':'ann','NewUserName':'anna'}", NULL, NULL, NULL},
    };
    uint64_t before;

    world_reopen_at(1, world_open);
    run_step(&(struct step){"CreateUser", "{'UserName':'old'}", NULL, NULL, NULL});
    ck_assert_uint_eq(change_count(), 0);
    world_upgrade();
    for (size_t i = 0; i < sizeof counted / sizeof *counted; i++) {
        before = change_count();
        run_step(&counted[i]);
        ck_assert_uint_gt(change_count(), before);
    }
    before = change_count();
    run_step(&(struct step){"GetUser", "{'UserName':'anna'}", NULL, NULL, NULL});
    run_step(
        &(struct step){"CreateUser", "{'UserName':'anna'}", "EntityAlreadyExists", NULL, NULL});
    ck_assert_uint_eq(change_count(), before);
}

SUITE(.set_up = world_open, .tear_down = world_close);
