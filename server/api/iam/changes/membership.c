/* Group membership, which is stored in the users' records. */
#include <string.h>

#include "server/api/iam/changes/apply.h"

static struct text_list groups_of(State__Identity *user)
{
    return (struct text_list){&user->groups, &user->n_groups};
}

static int find_group(struct apply *a, const char *name, State__Identity **out)
{
    int r = table_get(a->txn, &identity_table,
                      identity_key(STATE__IDENTITY_KIND__IDENTITY_GROUP, name ? name : ""), out);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, NO_IDENTITY,
                                "group", name ? name : "")
                 : err_up(r);
}

/* Find the user and the group of a request. */
static int find_both(struct apply *a, const void *request, State__Identity **out_user,
                     State__Identity **out_group)
{
    int r = find_group(a, iam_text(request, "group_name"), out_group);

    return r == 0 ? out_up(find_identity(a, request, out_user)) : out_up(r);
}

int change_join(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *user = NULL, *group = NULL;
    struct text_list groups;
    bool is_member;
    size_t at;
    int r = find_both(a, request, &user, &group);

    (void)id;
    if (r != 0)
        return out_up(r);
    groups = groups_of(user);
    is_member = text_find(&groups, group->name, &at);
    if (!is_member && user->n_groups >= QUOTA_MEMBERSHIPS)
        return refuse_quota(a, "GroupsPerUser", QUOTA_MEMBERSHIPS);
    if (is_member)
        return 0;
    text_insert(&groups, at, group->name);
    return err_up(store_identity(a, user));
}

int change_leave(struct apply *a, const char *id, const void *request)
{
    scope(identity_record_free) State__Identity *user = NULL, *group = NULL;
    struct text_list groups;
    size_t at;
    int r = find_both(a, request, &user, &group);

    (void)id;
    if (r != 0)
        return out_up(r);
    groups = groups_of(user);
    if (!text_find(&groups, group->name, &at))
        return 0;
    text_remove(&groups, at);
    return err_up(store_identity(a, user));
}

/* ---- members */

int has_members(struct apply *a, const char *group, bool *out)
{
    scope(scan_fini) struct scan scan =
        scan_identities(a->txn, STATE__IDENTITY_KIND__IDENTITY_USER, "");
    const State__Identity *user;

    *out = false;
    while (!*out && scan_next(&scan, &user))
        *out = identity_is_member(user, group);
    return err_up(scan.error);
}

int rename_in_members(struct apply *a, const char *before, const char *new_name)
{
    scope(scan_fini) struct scan scan =
        scan_identities(a->txn, STATE__IDENTITY_KIND__IDENTITY_USER, "");
    State__Identity *user;

    while (scan_next(&scan, &user)) {
        const struct text_list groups = groups_of(user);
        size_t at;

        if (!text_find(&groups, before, &at))
            continue;
        text_remove(&groups, at);
        (void)text_find(&groups, new_name, &at);
        text_insert(&groups, at, new_name);
        scan.error = store_identity(a, user);
    }
    return err_up(scan.error);
}
