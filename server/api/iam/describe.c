#include "server/api/iam/describe.h"

#include "proto/codec/message.h"
#include "server/api/iam/documents.h"
#include "server/api/iam/names.h"
#include "server/api/render.h"

/* ---- users, groups and roles */

static Iam__AttachedPermissionsBoundary *boundary_of(const State__Identity *record)
{
    Iam__AttachedPermissionsBoundary *boundary;

    if (!*record->boundary)
        return NULL;
    boundary = mem_new(Iam__AttachedPermissionsBoundary);
    iam__attached_permissions_boundary__init(boundary);
    boundary->permissions_boundary_type = mem_string("Policy");
    boundary->permissions_boundary_arn = mem_string(record->boundary);
    return boundary;
}

#define ADD_TAGS(to, record)                                                                       \
    for (size_t i = 0; i < (record)->n_tags; i++)                                                  \
    ADD(to, tags, (Secrets__Tag *)message_copy(&(record)->tags[i]->base))

Iam__User *describe_user(const State__Settings *settings, const State__Identity *record)
{
    Iam__User *user = mem_new(Iam__User);

    iam__user__init(user);
    user->path = mem_string(record->path);
    user->user_name = mem_string(record->name);
    user->user_id = mem_string(record->id);
    user->arn = identity_arn(settings, record);
    SET(user, create_date, (int64_t)record->created_ms);
    user->permissions_boundary = boundary_of(record);
    ADD_TAGS(user, record);
    return user;
}

Iam__Group *describe_group(const State__Settings *settings, const State__Identity *record)
{
    Iam__Group *group = mem_new(Iam__Group);

    iam__group__init(group);
    group->path = mem_string(record->path);
    group->group_name = mem_string(record->name);
    group->group_id = mem_string(record->id);
    group->arn = identity_arn(settings, record);
    SET(group, create_date, (int64_t)record->created_ms);
    return group;
}

Iam__Role *describe_role(const State__Settings *settings, const State__Identity *record)
{
    Iam__Role *role = mem_new(Iam__Role);

    iam__role__init(role);
    role->path = mem_string(record->path);
    role->role_name = mem_string(record->name);
    role->role_id = mem_string(record->id);
    role->arn = identity_arn(settings, record);
    SET(role, create_date, (int64_t)record->created_ms);
    role->assume_role_policy_document = document_encoded(record->trust_policy);
    role->description = *record->description ? mem_string(record->description) : NULL;
    SET(role, max_session_duration, (int32_t)record->session_s);
    role->permissions_boundary = boundary_of(record);
    ADD_TAGS(role, record);
    return role;
}

/* ---- managed policies */

static Iam__Policy *policy_new(const char *name, const char *path, const char *description)
{
    Iam__Policy *policy = mem_new(Iam__Policy);

    iam__policy__init(policy);
    policy->policy_name = mem_string(name);
    policy->path = mem_string(path);
    policy->description = *description ? mem_string(description) : NULL;
    SET(policy, is_attachable, true);
    SET(policy, attachment_count, 0);
    SET(policy, permissions_boundary_usage_count, 0);
    return policy;
}

Iam__Policy *describe_policy(const State__Settings *settings, const State__ManagedPolicy *record)
{
    Iam__Policy *policy = policy_new(record->name, record->path, record->description);

    policy->policy_id = mem_string(record->id);
    policy->arn = managed_policy_arn(settings, record);
    policy->default_version_id = mem_format("v%u", record->default_version);
    SET(policy, create_date, (int64_t)record->created_ms);
    SET(policy, update_date, (int64_t)record->updated_ms);
    ADD_TAGS(policy, record);
    return policy;
}

Iam__Policy *describe_aws_policy(const struct managed_policy *aws)
{
    Iam__Policy *policy = policy_new(aws->name, aws->path, aws->description);

    policy->arn = mem_string(aws->arn);
    policy->default_version_id = mem_string("v1");
    return policy;
}

Iam__PolicyVersion *describe_version(const State__ManagedPolicy *record,
                                     const State__PolicyVersion *version)
{
    Iam__PolicyVersion *out = mem_new(Iam__PolicyVersion);

    iam__policy_version__init(out);
    out->document = document_encoded(version->document);
    out->version_id = mem_format("v%u", version->number);
    SET(out, is_default_version, version->number == record->default_version);
    SET(out, create_date, (int64_t)version->created_ms);
    return out;
}
