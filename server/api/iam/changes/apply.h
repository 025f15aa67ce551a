/*
 * What the files that apply IAM's changes share: how to find and keep what a request is about, and
 * the changes that each of them makes.
 */
#pragma once

#include "proto/iam.pb-c.h"
#include "server/api/iam/quotas.h"
#include "server/api/iam/request.h"
#include "server/api/iam/tables_write.h"
#include "server/api/state/apply_internal.h"

/* ---- what a request is about: they refuse if it is not there. Give. */

int find_identity(struct apply *a, const void *request, State__Identity **out);
/* The same, but refuses a service-linked role: its service looks after it. */
int find_own_identity(struct apply *a, const void *request, State__Identity **out);
int find_managed_policy(struct apply *a, const char *arn, State__ManagedPolicy **out);
/* The ARN of a policy that a request attaches, as the policy itself has it. */
int find_attachable(struct apply *a, const char *arn, char **out_arn);

/* ---- storing: each change of a record goes this way, so that managers see that something has
 * changed (COUNTER_IDENTITY) */

int keep_identity(struct apply *a, const State__Identity *record);
int drop_identity(struct apply *a, const State__Identity *record);
int keep_managed_policy(struct apply *a, const State__ManagedPolicy *record);
int drop_managed_policy(struct apply *a, const State__ManagedPolicy *record);

/* ---- answers */

/* Answer a request whose response has no members. */
void answer_done(struct apply *a, const void *request);
/* Refuse for a quota: "Cannot exceed quota for AccessKeysPerUser: 2". */
int refuse_quota(struct apply *a, const char *quota, size_t most);

/* Refuse an id or name that is none. Validators have seen to that, but apply bears any command. */
int check_created(struct apply *a, const char *id, const char *name);

/* The path that a request asks for, or "/". Borrowed. */
const char *path_of(const void *request);

/* ---- texts of a record, sorted */

struct text_list {
    char ***texts; /* In the record, as is their count. */
    size_t *count;
};

/* The position of a text, or that which it would have, regardless of case. */
bool text_find(const struct text_list *list, const char *text, size_t *out_at);
/* Copies. */
void text_insert(const struct text_list *list, size_t at, const char *text);
void text_remove(const struct text_list *list, size_t at);

/* ---- changes, by the files that have them. id: of what is created. */

typedef int iam_change(struct apply *a, const char *id, const void *request);

/* identity.c */
iam_change change_create_identity, change_update_identity, change_delete_identity, change_tag,
    change_untag, change_update_role, change_describe_role, change_trust, change_create_linked_role,
    change_delete_linked_role;
/* membership.c */
iam_change change_join, change_leave;
/* access_key.c */
iam_change change_create_key, change_update_key, change_delete_key;
/* policy.c */
iam_change change_put_policy, change_delete_inline, change_attach, change_detach,
    change_put_boundary, change_delete_boundary;
/* managed.c */
iam_change change_create_policy, change_delete_policy, change_create_version, change_delete_version,
    change_default_version, change_tag_policy, change_untag_policy;

/* A user or group has another name from now on: tell its keys, or its members. */
int rename_in_keys(struct apply *a, const char *before, const char *now);
int rename_in_members(struct apply *a, const char *before, const char *now);
/* How many keys a user has. */
int count_keys(struct apply *a, const char *user, size_t *out);
/* Has the group a member? */
int has_members(struct apply *a, const char *group, bool *out);
/* A user has another ARN from now on, or a user or role was deleted (now NULL): rewrite the trust
 * policies that name it (trust.c). */
int trust_follow(struct apply *a, const State__Identity *before, const State__Identity *now);
