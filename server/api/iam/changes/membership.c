/* Group membership, which is stored in the users' records. */
#include <string.h>

#include "server/api/iam/changes/apply.h"

static struct text_list groups_of(State__Identity *user)
{
    return (struct text_list){&user->groups, &user->n_groups};
}

static int find_group(struct apply *a, const char *name, State__Identity **out)
{
    int r = table_identity(a->txn, STATE__IDENTITY_KIND__IDENTITY_GROUP, name ? name : "", out);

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
    set_empty_response(a, request);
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
    set_empty_response(a, request);
    groups = groups_of(user);
    if (!text_find(&groups, group->name, &at))
        return 0;
    text_remove(&groups, at);
    return err_up(store_identity(a, user));
}

/* ---- members */

struct search {
    const char *group;
    char *user; /* Owned name of the first member found. */
};

static int match_member(void *context, const State__Identity *user)
{
    struct search *search = context;

    for (size_t i = 0; i < user->n_groups && !search->user; i++)
        if (strcasecmp(user->groups[i], search->group) == 0)
            search->user = mem_string(user->name);
    return search->user ? WALK_STOP : WALK_CONTINUE;
}

/* Find the group's first member after the user `after`. *out is NULL if there is none. The caller
 * frees *out. */
static int next_member(struct apply *a, const char *group, const char *after, char **out)
{
    struct search search = {.group = group};
    int r =
        table_identities(a->txn, STATE__IDENTITY_KIND__IDENTITY_USER, after, match_member, &search);

    *out = search.user;
    return err_up(r);
}

int has_members(struct apply *a, const char *group, bool *out)
{
    scope(text_free) char *user = NULL;
    int r = next_member(a, group, "", &user);

    *out = user != NULL;
    return err_up(r);
}

static int rename_group_of(struct apply *a, const char *user, const char *before,
                           const char *new_name)
{
    scope(identity_record_free) State__Identity *record = NULL;
    struct text_list groups;
    size_t at;
    int r = table_identity(a->txn, STATE__IDENTITY_KIND__IDENTITY_USER, user, &record);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    groups = groups_of(record);
    if (text_find(&groups, before, &at))
        text_remove(&groups, at);
    (void)text_find(&groups, new_name, &at);
    text_insert(&groups, at, new_name);
    return err_up(store_identity(a, record));
}

int rename_in_members(struct apply *a, const char *before, const char *new_name)
{
    scope(text_free) char *user = mem_string("");
    int r = 0;

    while (r == 0 && user) {
        char *next = NULL;

        r = next_member(a, before, user, &next);
        free(user);
        user = next;
        if (r == 0 && user)
            r = rename_group_of(a, user, before, new_name);
    }
    return err_up(r);
}
