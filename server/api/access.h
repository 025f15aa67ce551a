/*
 * What a call needs of its caller's policies: actions on resources, and the condition keys that
 * hold for them.
 *
 * Each operation's row has an `access` that says it. It reads the request, which is valid, and the
 * tables where the request does not name the resource itself. What exists is not its business: a
 * caller may be refused what is not there. Callers without policies, such as the operator, are not
 * asked, and cost nothing.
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

/* From this level on apply, too, decides with all condition keys and denies by unsupported ones,
 * and trust policies follow their users and roles. */
#define LEVEL_STRICT_POLICIES 3u

struct operation;

struct access_need {
    struct access_need *next;
    const char *action;   /* "ecs:UpdateService" */
    const char *resource; /* An ARN, or "*" */
    struct policy_key *keys;
    size_t key_count;
    const char *trust_policy;    /* A role's, which has to consent as well; or NULL. */
    const char *resource_policy; /* A topic's, which may allow or deny it; or NULL. */
    struct access_need *instead; /* An alternative: one has to be allowed, and none denied. */
};

struct access {
    const struct operation *operation;
    const ProtobufCMessage *request; /* NULL: it is no message, but: */
    const void *subject;             /* a struct that the operation's own `access` knows. */
    const State__Settings *settings;
    struct txn *txn;
    struct arena arena;              /* Of all that is said. */
    struct access_need request_keys; /* Each need begins with the keys of this one. */
    struct access_need *needs, *last;
    const char *created; /* The ARN of what is created, if the action is about something else. */
    char *const *wanted; /* The condition keys that the policies name; NULL: any may be. */
    size_t wanted_count;
    bool lacks_definition; /* The call starts a task definition that these tables do not have. */
};

/* Says what a call needs, by the functions below. Returns 0 or -errno. */
typedef int access_asker(struct access *access);

/* For operations that concern no resource in particular: their policies name "*". */
access_asker access_any;
/* For operations that everybody may call who has a valid key. */
access_asker access_free;

/* Find all that a call needs: what its operation says, with the condition keys and tags of its
 * request, and the right to tag what it creates (access_request.c). */
int access_ask(struct access *access);

/* Decide a need and its alternatives. question: who asks; gets the rest. Returns the one that
 * decided. */
const struct access_need *access_decide(const struct access_need *need,
                                        const struct policy_set *set,
                                        struct policy_question *question,
                                        struct policy_decision *out);

void access_fini(struct access *access);

/* "ecs:RunTask", of the operation that is called. */
const char *access_own_action(struct access *access);

/* The operation's own action on a resource, which stays valid as long as access does. Borrowed from
 * access, as all that these functions return. */
struct access_need *access_need(struct access *access, const char *resource);
/* Another action: "iam:PassRole". */
struct access_need *access_action(struct access *access, const char *action, const char *resource);
/* Add an alternative to a need, with the keys that it has now. */
struct access_need *access_instead(struct access *access, struct access_need *need,
                                   const char *action, const char *resource);

/* Whoever hands a role to a service needs iam:PassRole on it. role: its ARN or name; NULL and "":
 * none. */
int access_pass_role(struct access *access, const char *role, const char *service);
/* An action on the role that this ARN or name means; one that is not there stays as it is. */
int access_role(struct access *access, const char *action, const char *asked,
                struct access_need **out);

/* What a condition key has. Copies neither text: both have to outlive access. NULL: nothing. A key
 * that is named again has several values. */
void access_key(struct access *access, struct access_need *need, const char *name,
                const char *value);
/* The same for many values. Each call copies the list so far, so a long one is given at once. */
void access_key_values(struct access *access, struct access_need *need, const char *name,
                       const char *const *values, size_t count);

/* The resource has these tags: aws:ResourceTag/KEY, and the service's own key for the same. tags:
 * messages with a key and a value. Copies. */
void access_tags(struct access *access, struct access_need *need, size_t count, const void *tags);
#define ACCESS_TAGS(access, need, owner) access_tags(access, need, (owner)->n_tags, (owner)->tags)
/* False: no policy names a resource's tags, so they need not be looked up. */
bool access_wants_tags(const struct access *access);

/* Does a policy name this condition key, or one that begins so? What none names need not be found
 * out. */
bool access_wants(const struct access *access, const char *name);

/* A new text. */
const char *access_text(struct access *access, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* arn:aws:SERVICE:REGION:ACCOUNT: and this. */
const char *access_arn(struct access *access, const char *service, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* An ARN of the operation's service with this cluster's region and account: what a request names
 * is found whatever it says there, so policies must not see that. */
const char *access_own_arn(struct access *access, const char *arn);

/* A message's member of this name, if it is a text that is not empty; else NULL. */
const char *access_text_in(const ProtobufCMessage *message, const char *name);
/* The same, of the request. */
const char *access_member(const struct access *access, const char *name);
/* The texts of a repeated member; 0: it has none, or there is no such member. */
size_t access_members(const struct access *access, const char *name, char *const **out);

/* The values of the request at a path of members, as texts: "subnet_mappings.subnet_id". Lists on
 * the way are walked. Returns their number, 0 also if there is no such member. A NULL follows the
 * last one. */
size_t access_values(struct access *access, const char *path, const char *const **out);
