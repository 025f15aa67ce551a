/*
 * ARNs of users, groups, roles and managed policies: arn:aws:iam::ACCOUNT:role/PATH/NAME. They have
 * no region.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/state.pb-c.h"

/* The caller frees each result. */
char *identity_arn(const State__Settings *settings, const State__Identity *record);
char *managed_policy_arn(const State__Settings *settings, const State__ManagedPolicy *record);

/* The parts of such an ARN, borrowed from it. */
struct iam_arn {
    const char *path; /* Starts at the first slash: "/" or "/division/". */
    size_t path_len;
    const char *name;
};

/* Parse an ARN whose `kind` is "user", "group", "role" or "policy". Return false for any other
 * string and for NULL. The account is ignored, and the path and name are not validated. */
bool iam_arn_parse(const char *arn, const char *kind, struct iam_arn *out);

/* Rewrite a policy ARN to this cluster's account, as records store it, because files written for
 * AWS have another account. Any other string is copied unchanged, and NULL becomes "". The caller
 * frees the result. */
char *policy_arn_in_account(const State__Settings *settings, const char *arn);

/* Return whether this is the ARN of an AWS-managed policy. Those are not in any table. */
bool is_aws_policy(const char *arn);

/* Return the static string "user", "group" or "role". */
const char *identity_kind_name(State__IdentityKind kind);
