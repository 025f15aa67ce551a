/*
 * IAM policies: parses the documents that say who may do what, and evaluates them for a request.
 *
 *     struct policy_request request = {
 *         .principal = {.arn = "arn:aws:iam::000000000000:user/ann"},
 *         .action = "ecs:RunTask",
 *         .resource = "arn:aws:ecs:us-east-1:000000000000:task-definition/web:3",
 *     };
 *     struct policy_named attached = {policy, "arn:aws:iam::aws:policy/AdministratorAccess"};
 *     struct policy_set set = {.identity = &attached, .identity_count = 1};
 *     struct policy_decision decision;
 *
 *     policy_decide(&set, &request, &decision);
 *     if (decision.verdict != POLICY_ALLOWED)
 *         policy_explain(&request, &decision, &message);
 *
 * An API call that affects several resources, or needs several actions, is several policy requests,
 * and each must be allowed. The operator may do everything and is never evaluated.
 *
 * Unrecognized syntax is refused, and unsupported keys fail closed: a condition is never skipped.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"

enum policy_kind {
    /* For users, groups and roles, including managed policies, boundaries and session policies. */
    POLICY_IDENTITY,
    POLICY_TRUST,    /* For a role: who may assume it. */
    POLICY_RESOURCE, /* For a queue or topic: who may use it. */
};

/* A parsed document. It is immutable, so any number of threads may evaluate it. */
struct policy;

enum policy_outcome {
    POLICY_MALFORMED = 1,
};

/* Parse a document. Return 0 and set *out, or return POLICY_MALFORMED and set *out_error to a
 * message for the user that says what was refused and where. The caller frees either. Parsing takes
 * a hundred times as long as a decision, so cache the result. */
int policy_parse(struct bytes text, enum policy_kind kind, struct policy **out, char **out_error);
/* Like policy_parse() with POLICY_RESOURCE, but a statement without a Resource applies to whatever
 * the policy is attached to, as in ECR. */
int policy_parse_attached(struct bytes text, struct policy **out, char **out_error);
void policy_free(struct policy *policy);

/* Call `seen` for each condition key that a document names, including in variables. Keys may
 * repeat. */
typedef void policy_key_seen(void *context, const char *key);
void policy_each_key(const struct policy *policy, policy_key_seen *seen, void *context);

/* Return the first unsupported condition key of a served service that the document names, or NULL.
 * Borrowed from the policy. For actions of the key's service, such a condition holds in a Deny and
 * fails in an Allow. */
const char *policy_unsupported_key(const struct policy *policy, bool in_deny_only);
/* Return NULL, or why a new policy must be refused: it has an unsupported key of a served service,
 * or any unsupported variable in Resource, which cannot fail closed. The caller frees the result.
 */
char *policy_refusal(const struct policy *policy);

/* Return whether a resource's policy allows something to everybody. */
bool policy_is_public(const struct policy *policy);

/* Return the first unique id in a Principal that stands for a deleted user or role, or NULL.
 * Borrowed. */
const char *policy_deleted_principal(const struct policy *policy);

/* Return the number of characters without white space, which is what IAM's quotas count. */
size_t policy_chars(const struct policy *policy);

/* ---- a request, as policies see it; everything is borrowed during the call */

struct policy_principal {
    /* arn:aws:iam::ACCOUNT:user/ANN or arn:aws:sts::ACCOUNT:assumed-role/ROLE/SESSION; NULL for a
     * service. */
    const char *arn;
    const char *role;    /* The ARN of a session's role; NULL for others. */
    const char *service; /* "ecs-tasks.amazonaws.com", an OIDC provider's ARN, or NULL. */
};                       /* All NULL means an anonymous caller, which "*" matches. */

/* A request's context key, such as aws:SourceIp, ecs:cluster or aws:RequestTag/team. All values are
 * strings, including numbers and "true"; times are ISO 8601 in UTC, and binary values are
 * base64. */
struct policy_key {
    const char *name; /* Case-insensitive. */
    const char *const *values;
    size_t count; /* 0 is the same as an absent key. */
};

struct policy_request {
    struct policy_principal principal;
    const char *action;   /* "ecs:RunTask" */
    const char *resource; /* An ARN, or "*" for actions without a resource. */
    const struct policy_key *keys;
    size_t key_count;
    /* Treat an unsupported key as absent, even in a Deny. Apply does so before
     * LEVEL_STRICT_POLICIES. */
    bool lenient;
    /* Keys that fail closed in this request, like unsupported ones. Ends with NULL; may be NULL. */
    const char *const *unknown_keys;
    bool has_unknown_tags; /* So do the keys of the resource's tags. */
};

/* ---- the policies that apply to a request */

struct policy_named {
    const struct policy *policy;
    const char *name; /* Its name or ARN, for reporting which policy decided. */
};

struct policy_set {
    /* The policies of the user and its groups, or of the role. */
    const struct policy_named *identity;
    size_t identity_count;
    const struct policy_named *boundary; /* May be NULL. */
    const struct policy_named *session;  /* The policies passed to AssumeRole. */
    size_t session_count;
    /* The policy of the queue, topic or (for sts:AssumeRole) role; or NULL. */
    const struct policy_named *resource;
};

/* ---- the decision */

enum policy_verdict {
    POLICY_ALLOWED,
    POLICY_DENIED,      /* By an explicit Deny statement. */
    POLICY_NOT_ALLOWED, /* No identity or resource policy allows it. */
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
    enum policy_part part; /* The part of the set that decided. */
    /* The policy that allowed or denied, or NULL. Borrowed from the set. */
    const struct policy_named *by;
    size_t statement; /* Its statement number, from 1; 0 if `by` is NULL. */
    const char *sid;  /* That statement's Sid, or NULL. Borrowed from the policy. */
    /* The denying statement's unsupported key, if any. Also borrowed. */
    const char *unsupported_key;
};

/* Evaluate a request. Allocates nothing, and is deterministic. */
void policy_decide(const struct policy_set *set, const struct policy_request *request,
                   struct policy_decision *out);

/* Append why a request was not allowed, in the wording of AWS's AccessDenied, with the policy and
 * statement that denied it. */
void policy_explain(const struct policy_request *request, const struct policy_decision *decision,
                    struct buffer *out);

SCOPED(struct policy *, policy_free);
