/*
 * Builds IAM's descriptions of users, groups, roles and policies.
 */
#pragma once

#include "proto/iam.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/policy/managed.h"

/* The caller frees each result. */
Iam__User *describe_user(const State__Settings *settings, const State__Identity *record);
Iam__Group *describe_group(const State__Settings *settings, const State__Identity *record);
Iam__Role *describe_role(const State__Settings *settings, const State__Identity *record);
/* The usage counts are left at 0. */
Iam__Policy *describe_policy(const State__Settings *settings, const State__ManagedPolicy *record);
Iam__Policy *describe_aws_policy(const struct managed_policy *policy);
Iam__PolicyVersion *describe_version(const State__ManagedPolicy *record,
                                     const State__PolicyVersion *version);
