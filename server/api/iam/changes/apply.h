/*
 * Helpers shared by the files that apply IAM changes: finding and storing a request's subject, and
 * the change handlers.
 */
#pragma once

#include "proto/iam.pb-c.h"
#include "server/api/iam/quotas.h"
#include "server/api/iam/request.h"
#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/apply_internal.h"

/* ---- lookups: each refuses if the resource does not exist; the caller frees the results */

int find_identity(struct apply *a, const void *request, State__Identity **out);
/* Like find_identity(), but also refuse a service-linked role, which only its service may
 * change. */
int find_modifiable_identity(struct apply *a, const void *request, State__Identity **out);
int find_managed_policy(struct apply *a, const char *arn, State__ManagedPolicy **out);
/* Get the canonical ARN of a policy that a request attaches. */
int find_attachable(struct apply *a, const char *arn, char **out_arn);

/* ---- storage: every record change goes through these, so that managers notice it
 * (COUNTER_IDENTITY) */

int store_identity(struct apply *a, const State__Identity *record);
int drop_identity(struct apply *a, const State__Identity *record);
int store_managed_policy(struct apply *a, const State__ManagedPolicy *record);
int drop_managed_policy(struct apply *a, const State__ManagedPolicy *record);

/* ---- checks */

/* Refuse because of a quota, as in "Cannot exceed quota for AccessKeysPerUser: 2". */
int refuse_quota(struct apply *a, const char *quota, size_t limit);

/* Refuse an invalid id or name. Validation has already checked them, but apply must tolerate any
 * command. */
int check_created(struct apply *a, const char *id, const char *name);

/* Return the request's path, or "/". The result is borrowed. */
const char *path_of(const void *request);

/* ---- sorted string lists in a record */

struct text_list {
    char ***texts; /* Both fields point into the record. */
    size_t *count;
};

/* Find a string, ignoring case. *out_at is its index, or the index at which to insert it. */
bool text_find(const struct text_list *list, const char *text, size_t *out_at);
/* Copies `text`. */
void text_insert(const struct text_list *list, size_t at, const char *text);
void text_remove(const struct text_list *list, size_t at);

/* ---- change handlers, ordered by file; `id` is the id for a new resource */

typedef int iam_change(struct apply *a, const char *id, const void *request);

/* identity.c */
iam_change change_create_identity, change_update_identity, change_delete_identity,
    change_identity_tags, change_update_role, change_role_description, change_trust,
    change_create_linked_role, change_delete_linked_role;
/* profiles/apply.c */
iam_change change_create_profile, change_delete_profile, change_add_profile_role,
    change_remove_profile_role, change_profile_tags;
/* membership.c */
iam_change change_join, change_leave;
/* access_key.c */
iam_change change_create_key, change_update_key, change_delete_key;
/* policy.c */
iam_change change_put_policy, change_delete_inline, change_attach, change_detach,
    change_put_boundary, change_delete_boundary;
/* managed.c */
iam_change change_create_policy, change_delete_policy, change_create_version, change_delete_version,
    change_default_version, change_policy_tags;

/* Propagate the new name of a user to its keys, or of a group to its members. */
int rename_in_keys(struct apply *a, const char *before, const char *new_name);
int rename_in_members(struct apply *a, const char *before, const char *new_name);
/* Count a user's access keys. */
int count_keys(struct apply *a, const char *user, size_t *out);
/* Set *out to whether the group has any members. */
int has_members(struct apply *a, const char *group, bool *out);
/* Rewrite the trust policies that name an identity, after a user's ARN changed or a user or role
 * was deleted (`after` is NULL). See trust.c. */
int trust_update_principals(struct apply *a, const State__Identity *before,
                            const State__Identity *after);
