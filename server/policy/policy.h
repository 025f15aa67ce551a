/*
 * IAM's policies: documents that say who may do what, and what follows from them for a request.
 *
 *     struct policy_question question = {
 *         .principal = {.arn = "arn:aws:iam::000000000000:user/ann"},
 *         .action = "ecs:RunTask",
 *         .resource = "arn:aws:ecs:us-east-1:000000000000:task-definition/web:3",
 *     };
 *     struct policy_named attached = {policy, "arn:aws:iam::aws:policy/AdministratorAccess"};
 *     struct policy_set set = {.identity = &attached, .identity_count = 1};
 *     struct policy_decision decision;
 *
 *     policy_decide(&set, &question, &decision);
 *     if (decision.verdict != POLICY_ALLOWED)
 *         policy_explain(&question, &decision, &message);
 *
 * A request that concerns several resources, or needs several actions, is several questions, and
 * each must be allowed. The operator may do everything and is asked about nothing.
 *
 * What is not understood in a document is refused when it is parsed: a condition is never skipped.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/bytes.h"
#include "proto/base/scope.h"

enum policy_kind {
    POLICY_IDENTITY, /* Of users, groups and roles; managed ones, boundaries, session policies. */
    POLICY_TRUST,    /* Of a role: who may assume it. */
    POLICY_RESOURCE, /* Of a queue or topic: who may use it. */
};

/* A parsed document. Immutable: any number of threads may decide with it. */
struct policy;

enum policy_outcome {
    POLICY_MALFORMED = 1,
};

/* Parse a document. Returns 0 and gives *out, or POLICY_MALFORMED and gives *out_why, a text for
 * the user that names what was refused and where it stands. It takes a hundred times as long as a
 * decision: keep what was parsed. */
int policy_parse(struct bytes text, enum policy_kind kind, struct policy **out, char **out_why);
void policy_free(struct policy *policy);

/* Tell each condition key that a document names, also as a variable; some may come often. */
typedef void policy_key_seen(void *context, const char *key);
void policy_each_key(const struct policy *policy, policy_key_seen *seen, void *context);

/* The first condition key of a served service that a document names and that no request has here;
 * NULL: there is none. Borrowed from the policy. New documents with one are refused. Stored ones
 * are still parsed, and such a condition holds in a Deny for all actions of the key's service. */
const char *policy_unsupported_key(const struct policy *policy, bool in_deny_only);

/* The first unique id that stands for a deleted user or role in a Principal, or NULL. Borrowed. */
const char *policy_deleted_principal(const struct policy *policy);

/* The number of characters without white space, which is what IAM's quotas count. */
size_t policy_chars(const struct policy *policy);

/* ---- a request, as policies see it. All is borrowed during the call. */

struct policy_principal {
    const char *arn;     /* arn:aws:iam::ACCOUNT:user/ANN or
                            arn:aws:sts::ACCOUNT:assumed-role/ROLE/SESSION. NULL: a service. */
    const char *role;    /* The ARN of a session's role; NULL for others. */
    const char *service; /* "ecs-tasks.amazonaws.com"; NULL for users and sessions. */
};                       /* All NULL: somebody unknown, who is among everybody. */

/* What is known of a request beside: aws:SourceIp, ecs:cluster, aws:RequestTag/team. Texts, also
 * numbers and "true"; times as ISO 8601 in UTC, binary values as base64. */
struct policy_key {
    const char *name; /* In any case. */
    const char *const *values;
    size_t count; /* 0 is as good as no such key. */
};

struct policy_question {
    struct policy_principal principal;
    const char *action;   /* "ecs:RunTask" */
    const char *resource; /* An ARN, or "*" for actions that concern none. */
    const struct policy_key *keys;
    size_t key_count;
    bool lenient; /* An unsupported key is just absent, in a Deny too: apply below level 3. */
};

/* ---- the policies that apply to it */

struct policy_named {
    const struct policy *policy;
    const char *name; /* Its name or ARN, for those who ask what decided. */
};

struct policy_set {
    const struct policy_named *identity; /* Of the user and of its groups, or of the role. */
    size_t identity_count;
    const struct policy_named *boundary; /* NULL: none. */
    const struct policy_named *session;  /* What was handed to AssumeRole. */
    size_t session_count;
    const struct policy_named *resource; /* Of the queue, topic or, for sts:AssumeRole, the role.
                                            NULL: it has none. */
};

/* ---- the answer */

enum policy_verdict {
    POLICY_ALLOWED,
    POLICY_DENIED,      /* By a statement that says Deny. */
    POLICY_NOT_ALLOWED, /* By any policy of the identity or the resource. */
    POLICY_NOT_ALLOWED_BY_BOUNDARY,
    POLICY_NOT_ALLOWED_BY_SESSION,
    POLICY_NOT_ALLOWED_BY_TRUST, /* The role's trust policy does not name the principal. */
};

enum policy_part {
    POLICY_OF_IDENTITY,
    POLICY_OF_BOUNDARY,
    POLICY_OF_SESSION,
    POLICY_OF_RESOURCE,
    POLICY_OF_TRUST,
    POLICY_PARTS,
};

struct policy_decision {
    enum policy_verdict verdict;
    enum policy_part part;         /* Of the set: where it was decided. */
    const struct policy_named *by; /* The policy that allowed or denied; else NULL. Borrowed from
                                      the set. */
    size_t statement;              /* Its statement, from 1; 0 if `by` is NULL. */
    const char *sid;               /* That statement's Sid, or NULL. Borrowed from the policy. */
    const char *unsupported_key;   /* Of a statement that denied, if it has one. Borrowed too. */
};

/* Decide. Allocates nothing. The same question to the same policies has the same answer. */
void policy_decide(const struct policy_set *set, const struct policy_question *question,
                   struct policy_decision *out);

/* Append why a request was not allowed, in the words of AWS's AccessDenied, with the policy and the
 * statement that denied it. */
void policy_explain(const struct policy_question *question, const struct policy_decision *decision,
                    struct buffer *out);

SCOPED(struct policy *, policy_free);
