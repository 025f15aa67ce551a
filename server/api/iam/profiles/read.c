/* Finds and describes instance profiles. */
#include "server/api/iam/read.h"

#include "server/api/iam/describe.h"
#include "server/api/iam/profiles/profiles.h"
#include "server/api/iam/request.h"
#include "server/api/text.h"
#include "server/base/text.h"

#define EC2_PRINCIPAL "ec2.amazonaws.com"
#define PROFILE_ARN   "arn:aws:iam::%s:instance-profile%s%s"

static struct key profile_key(const char *name)
{
    return key_with_lowercase((struct key){0}, name);
}

static struct key key_of(const void *record)
{
    return profile_key(((const Fleet__InstanceProfile *)record)->name);
}

static int find(struct txn *txn, const char *name, void *out)
{
    return table_get(txn, &instance_profile_table, profile_key(name), out);
}

const struct record_table instance_profile_table = {
    TABLE_INSTANCE_PROFILE, &fleet__instance_profile__descriptor, .key_of = key_of,
    .quota = {1000, "instance profiles", "LimitExceeded"}};

const struct api_resource instance_profile_kind = {
    .table = &instance_profile_table,
    .find = find,
    .not_found = COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
    .not_found_text = "Instance Profile {id} cannot be found.",
    .tag_id = "instance_profile_name",
    .too_many_tags = "LimitExceeded",
};

int role_is_in_profile(struct txn *txn, const char *role, bool *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &instance_profile_table);
    const Fleet__InstanceProfile *profile;

    *out = false;
    while (!*out && scan_next(&scan, &profile))
        *out = text_equals(profile->role, role);
    return err_up(scan.error);
}

int access_profile(struct access *access)
{
    const char *name = access_member(access, "instance_profile_name");
    const char *path = text_or(access_member(access, "path"), "/");
    scope(profile_free) Fleet__InstanceProfile *profile = NULL;
    struct access_need *need;
    int r = find(access->txn, name, &profile);

    if (r < 0)
        return err_up(r);
    need = access_need(access,
                       access_text(access, PROFILE_ARN, access->settings->account,
                                   profile ? profile->path : path, profile ? profile->name : name));
    if (profile)
        ACCESS_TAGS(access, need, profile);
    if (access->request->descriptor != &iam__add_role_to_instance_profile_request__descriptor)
        return 0;
    return err_up(access_pass_role(access, access_member(access, "role_name"), EC2_PRINCIPAL));
}

int access_pass_profile(struct access *access, const char *id)
{
    scope(profile_free) Fleet__InstanceProfile *profile = NULL;
    const char *slash = id ? strrchr(id, '/') : NULL;
    int r = id ? find(access->txn, slash ? slash + 1 : id, &profile) : TABLE_ABSENT;

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    return err_up(access_pass_role(access, profile->role, EC2_PRINCIPAL));
}

int access_pass_ec2_profile(struct access *access, const Ec2__InstanceProfileSpecification *profile)
{
    int r;

    if (!profile)
        return 0;
    r = access_pass_profile(access, profile->arn);
    return err_up(r < 0 ? r : access_pass_profile(access, profile->name));
}

/* ---- responses */

Iam__InstanceProfile *describe_profile(const State__Settings *settings,
                                       const Fleet__InstanceProfile *profile)
{
    Iam__InstanceProfile *view = mem_new(Iam__InstanceProfile);

    iam__instance_profile__init(view);
    view->instance_profile_name = mem_string(profile->name);
    view->instance_profile_id = mem_string(profile->id);
    view->path = mem_string(profile->path);
    view->arn = mem_format(PROFILE_ARN, settings->account, profile->path, profile->name);
    SET(view, create_date, (int64_t)profile->created_ms);
    for (size_t i = 0; i < profile->n_tags; i++)
        iam_add(view, "tags", message_copy(&profile->tags[i]->base));
    return view;
}

static int add_role(struct render *render, const char *name, Iam__InstanceProfile *view)
{
    scope(identity_record_free) State__Identity *role = NULL;
    int r = table_get(render->txn, &identity_table,
                      identity_key(STATE__IDENTITY_KIND__IDENTITY_ROLE, name), &role);

    if (r == 0)
        iam_add(view, "roles", describe_role(render->settings, role));
    return r < 0 ? err_up(r) : 0;
}

int render_get_profile(struct render *render)
{
    const Iam__GetInstanceProfileRequest *request = render->request;
    Iam__GetInstanceProfileResponse *response = render->response;
    scope(profile_free) Fleet__InstanceProfile *profile = NULL;
    int r = render_find(render, &instance_profile_kind, request->instance_profile_name, &profile);

    if (r != 0)
        return render_up(r);
    response->instance_profile = describe_profile(render->settings, profile);
    return err_up(add_role(render, profile->role, response->instance_profile));
}

int render_list_profiles(struct render *render)
{
    const char *prefix = text_or(iam_text(render->request, "path_prefix"), "");
    scope(scan_fini) struct scan scan = scan_all(render->txn, &instance_profile_table);
    scope(identity_record_free) State__Identity *role = NULL;
    const Fleet__InstanceProfile *profile;
    struct page page;
    int r = iam_text(render->request, "role_name") ? read_identity(render, &role) : 0;

    if (r == 0)
        r = iam_page_open(&page, render);
    if (r != 0)
        return render_up(r);
    scan.key = profile_key(page_after_text(&page));
    while (!page.more && scan_next(&scan, &profile)) {
        Iam__InstanceProfile *view;

        if (!text_starts_with(profile->path, prefix) ||
            (role && !text_equals(profile->role, role->name)) ||
            !page_accept_text(&page, profile->name))
            continue;
        view = describe_profile(render->settings, profile);
        iam_add(render->response, "instance_profiles", view);
        scan.error = add_role(render, profile->role, view);
    }
    iam_page_end(&page);
    return err_up(scan.error);
}

int render_profile_tags(struct render *render)
{
    const Iam__ListInstanceProfileTagsRequest *request = render->request;
    scope(profile_free) Fleet__InstanceProfile *profile = NULL;
    int r = render_find(render, &instance_profile_kind, request->instance_profile_name, &profile);

    return render_up(r != 0 ? r : render_tags(render, profile->tags, profile->n_tags));
}
