/*
 * Determines what a call requires of its caller's policies: actions on resources, and the condition
 * keys that apply to them.
 *
 * Each operation's row has an `access` function for this. It reads the validated request, and the
 * tables if the request does not name the resource itself. It does not check that resources exist,
 * so a caller may be denied access to one that does not. Callers without policies, such as the
 * operator, are not checked and cost nothing.
 *
 *     int access_update_service(struct access *access)
 *     {
 *         const char *cluster = access_cluster(access);
 *         struct access_need *need = access_need(access, access_arn(access, "ecs", "service/%s/%s",
 *                                                                   cluster, ...));
 *
 *         access_key(access, need, "ecs:cluster", ...);
 *         return 0;
 *     }
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>

#include "proto/codec/arena.h"
#include "proto/state.pb-c.h"
#include "server/policy/policy.h"
#include "storage/env/env.h"

struct operation;

struct access_need {
    struct access_need *next;
    const char *action;   /* "ecs:UpdateService" */
    const char *resource; /* An ARN, or "*" */
    struct policy_key *keys;
    size_t key_count;
    const char *trust_policy;    /* A role's trust policy, which must also allow it; or NULL. */
    const char *resource_policy; /* A topic's policy, which may allow or deny it; or NULL. */
    bool has_unknown_tags;       /* The resource may be created later, with any tags. */
    /* The next alternative. One alternative must be allowed, and none denied. */
    struct access_need *alternative;
};

struct access {
    const struct operation *operation;
    const ProtobufCMessage *request; /* NULL if the call is not a message; see `subject`. */
    /* Without a request: a struct that the operation's `access` function understands. */
    const void *subject;
    const State__Settings *settings;
    struct txn *txn;
    struct arena arena;              /* Holds all needs, keys and strings. */
    struct access_need request_keys; /* Each need starts with a copy of these keys. */
    struct access_need *needs, *last;
    /* ARN of the resource being created, if the action refers to another resource. */
    const char *created;
    char *const *wanted; /* The condition keys that the policies use; NULL: any key may be used. */
    size_t wanted_count;
    bool is_definition_missing; /* The call starts a task definition that is not in these tables. */
    /* A rule or schedule makes the call. The task's code is from whoever stored the target, who was
     * checked then (ecs/task_rights.h). */
    bool is_invocation;
    uint64_t now_ms; /* For the policies of the roles that a call passes; 0: unknown. */
};

/* A condition key that is simply a request member, as in AWS's service authorization reference. It
 * must also be listed in server/policy/keys.c. */
struct member_key {
    const char *key;
    const char *operations; /* Names without the API's prefix, separated by spaces. */
    const char *path;       /* A member path for access_values(). */
    /* The default if the request has no value; NULL: the key is then missing. */
    const char *default_value;
};

/* The action that a request needs if it tags the resource that it creates. */
struct tagging {
    const char *action;
    const char *operation; /* Without the API's prefix; NULL: all operations. */
    const char *key;       /* Condition key that gets the creating operation's name; NULL: none. */
};

/* Declares what a call needs, using the functions below. Returns 0 or -errno. */
typedef int access_collector(struct access *access);
/* The same for the use of one thing, whoever uses it. `access` may lack an operation and a request.
 */
typedef int use_collector(struct access *access, const void *subject);

/* For operations without a specific resource: their policies use "*". */
access_collector access_any;
/* For operations that anyone with a valid key may call. */
access_collector access_unrestricted;

/* Collect everything that a call needs: what its operation declares, with the request's condition
 * keys and tags, permission to tag what it creates, and what optional services add (hooks.h). */
int access_collect(struct access *access);

/* Evaluate a need and its alternatives, and return the one that decided. The caller sets the
 * principal in `question`; this function fills in the rest. */
const struct access_need *access_decide(const struct access_need *need,
                                        const struct policy_set *set,
                                        struct policy_request *question,
                                        struct policy_decision *out);

void access_fini(struct access *access);

/* Return the action of the called operation, such as "ecs:RunTask". */
const char *access_own_action(struct access *access);

/* Require the operation's own action on a resource. `resource` must live as long as `access`. The
 * result, like all results of these functions, is owned by `access`. */
struct access_need *access_need(struct access *access, const char *resource);
/* Require another action, such as "iam:PassRole". */
struct access_need *access_action(struct access *access, const char *action, const char *resource);
/* Add an alternative to a need, with a copy of the need's current keys. */
struct access_need *access_add_alternative(struct access *access, struct access_need *need,
                                           const char *action, const char *resource);

/* Let the resource's own policy allow or deny a need. Copies `document`; "" means no policy. */
void access_resource_policy(struct access *access, struct access_need *need, const char *document);

/* Require iam:PassRole for a role that is passed to a service. `role` is an ARN or name; NULL and
 * "" mean no role. */
int access_pass_role(struct access *access, const char *role, const char *service);
/* Require an action on the role with this ARN or name. If there is no such role, the string is used
 * unchanged. */
int access_role(struct access *access, const char *action, const char *role_name,
                struct access_need **out);

/* Add a value to a condition key; repeated calls add more values. Neither string is copied, so both
 * must outlive `access`. A NULL value is ignored. */
void access_key(struct access *access, struct access_need *need, const char *name,
                const char *value);
/* Add several values. Each call copies the list so far, so pass a long list in one call. */
void access_key_values(struct access *access, struct access_need *need, const char *name,
                       const char *const *values, size_t count);

/* Add the resource's tags as aws:ResourceTag/KEY and as the service's equivalent key. `tags` is an
 * array of messages with a key and a value, which are copied. */
void access_tags(struct access *access, struct access_need *need, size_t count, const void *tags);
#define ACCESS_TAGS(access, need, owner) access_tags(access, need, (owner)->n_tags, (owner)->tags)
/* Return whether any policy uses resource tags. If not, they need not be looked up. */
bool access_wants_tags(const struct access *access);

/* Return whether a policy uses this condition key, or one with this prefix. Unused keys need not be
 * computed. */
bool access_wants(const struct access *access, const char *name);

/* Format a string that is owned by `access`. */
const char *access_text(struct access *access, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Format an ARN: arn:aws:SERVICE:REGION:ACCOUNT: followed by `format`. */
const char *access_arn(struct access *access, const char *service, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Rewrite an ARN of the operation's service with this cluster's region and account. Resource lookup
 * ignores those parts, so policies must not see the request's values. */
const char *access_own_arn(struct access *access, const char *arn);

/* Return a message's field with this name if it is a non-empty string, otherwise NULL. */
const char *access_text_in(const ProtobufCMessage *message, const char *name);
/* Like access_text_in(), for the request. */
const char *access_member(const struct access *access, const char *name);
/* Get the strings of a repeated request member. Returns their number, or 0 if there is no such
 * member. */
size_t access_members(const struct access *access, const char *name, char *const **out);

/* Get the request's values at a member path, such as "subnet_mappings.subnet_id", as a
 * NULL-terminated array of strings. Lists along the path are expanded. Returns the number of
 * values, or 0 if there is no such member. */
size_t access_values(struct access *access, const char *path, const char *const **out);
/* Return a field that is not repeated as a string, or NULL if it or `message` is missing. */
const char *access_value_in(struct access *access, const ProtobufCMessage *message,
                            const char *name);

/* Give all later needs the keys aws:CurrentTime and aws:EpochTime. */
void access_put_time(struct access *access, uint64_t now_ms);
