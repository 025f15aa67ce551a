/* Renders the reads of users, groups, roles and access keys. Apply builds the responses to
 * changes. */
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/iam/api.h"
#include "server/api/iam/describe.h"
#include "server/api/iam/names.h"
#include "server/api/iam/quotas.h"
#include "server/api/iam/read.h"
#include "server/api/iam/request.h"
#include "server/api/operator/tables.h"
#include "server/api/text.h"
#include "server/base/text.h"

int read_identity(struct render *render, State__Identity **out)
{
    struct iam_subject subject = iam_subject(render->request);
    const char *name = subject.name ? subject.name : "";
    int r;

    if (!subject.name)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_VALIDATION, NO_USER);
    r = table_get(render->txn, &identity_table, identity_key(subject.kind, name), out);
    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, NO_IDENTITY,
                                 identity_kind_name(subject.kind), name)
                 : err_up(r);
}

/* ---- single identities */

/* Describe the operator, who is not in any table, consistently with GetCallerIdentity. */
static Iam__User *operator_new(const struct render *render)
{
    const struct caller *caller = render->caller;
    const char *account = render->settings->account;
    Iam__User *user = mem_new(Iam__User);

    iam__user__init(user);
    SET(user, create_date, 0); /* Unknown, but clients require it. */
    user->user_id = mem_string(*caller->key ? caller->key : account);
    user->arn = *caller->key ? mem_format("arn:aws:iam::%s:user/%s", account, caller->name)
                             : mem_format("arn:aws:iam::%s:root", account);
    if (*caller->key) {
        user->path = mem_string("/");
        user->user_name = mem_string(caller->name);
    }
    return user;
}

int render_get_user(struct render *render)
{
    Iam__GetUserResponse *response = render->response;
    scope(identity_record_free) State__Identity *record = NULL;
    bool is_named = iam_text(render->request, "user_name");
    int r = is_named ? read_identity(render, &record) : 0;

    if (!is_named && render->caller->kind == CALLER_ROLE)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_VALIDATION, NO_USER);
    if (r == 0)
        response->user = record ? describe_user(render->settings, record) : operator_new(render);
    return render_up(r);
}

int render_get_role(struct render *render)
{
    Iam__GetRoleResponse *response = render->response;
    scope(identity_record_free) State__Identity *record = NULL;
    int r = read_identity(render, &record);

    if (r != 0)
        return render_up(r);
    response->role = describe_role(render->settings, record);
    response->role->role_last_used =
        (Iam__RoleLastUsed *)message_new(&iam__role_last_used__descriptor);
    return 0;
}

/* ---- listings, in name order */

int iam_page_open(struct page *page, struct render *render)
{
    static const struct page_format format = {.by_request_type = true, .max_len = LIMIT_NAME_CHARS};
    const ProtobufCMessage *request = render->request;
    const ProtobufCFieldDescriptor *max_items =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "max_items");
    int32_t size = message_const_member(request, int32_t, max_items->offset);

    return page_open(page, render, &format, text_or(iam_text(request, "marker"), NULL),
                     size > 0 ? (size_t)size : IAM_PAGE);
}

void iam_page_end(struct page *page)
{
    char *marker = NULL;

    iam_set_bool(page->render->response, "is_truncated", page->more);
    (void)page_end(page, &marker);
    iam_set_text(page->render->response, "marker", marker);
}

static void add_identity(struct render *render, const State__Identity *record)
{
    if (record->kind == STATE__IDENTITY_KIND__IDENTITY_USER)
        iam_add(render->response, "users", describe_user(render->settings, record));
    else if (record->kind == STATE__IDENTITY_KIND__IDENTITY_GROUP)
        iam_add(render->response, "groups", describe_group(render->settings, record));
    else
        iam_add(render->response, "roles", describe_role(render->settings, record));
}

/* List only the members of `group`, unless it is NULL. */
static int list_kind(struct render *render, State__IdentityKind kind, const char *group)
{
    const char *prefix = text_or(iam_text(render->request, "path_prefix"), "");
    scope(scan_fini) struct scan scan = {0};
    const State__Identity *record;
    struct page page;
    int r = iam_page_open(&page, render);

    if (r != 0)
        return render_up(r);
    scan = scan_identities(render->txn, kind, page_after_text(&page));
    while (!page.more && scan_next(&scan, &record))
        if (text_starts_with(record->path, prefix) &&
            (!group || identity_is_member(record, group)) && page_accept_text(&page, record->name))
            add_identity(render, record);
    iam_page_end(&page);
    return err_up(scan.error);
}

int render_list_users(struct render *render)
{
    return render_up(list_kind(render, STATE__IDENTITY_KIND__IDENTITY_USER, NULL));
}

int render_list_groups(struct render *render)
{
    return render_up(list_kind(render, STATE__IDENTITY_KIND__IDENTITY_GROUP, NULL));
}

int render_list_roles(struct render *render)
{
    return render_up(list_kind(render, STATE__IDENTITY_KIND__IDENTITY_ROLE, NULL));
}

int render_get_group(struct render *render)
{
    Iam__GetGroupResponse *response = render->response;
    scope(identity_record_free) State__Identity *record = NULL;
    int r = read_identity(render, &record);

    if (r != 0)
        return render_up(r);
    response->group = describe_group(render->settings, record);
    return render_up(list_kind(render, STATE__IDENTITY_KIND__IDENTITY_USER, record->name));
}

int render_list_groups_for_user(struct render *render)
{
    scope(identity_record_free) State__Identity *user = NULL;
    struct page page;
    int r = read_identity(render, &user);

    if (r == 0)
        r = iam_page_open(&page, render);
    if (r != 0)
        return render_up(r);
    if (user->n_groups > 0)
        qsort(user->groups, user->n_groups, sizeof *user->groups, text_compare_indirect);
    for (size_t i = 0; i < user->n_groups; i++) {
        scope(identity_record_free) State__Identity *group = NULL;

        if (page_accept_sorted(&page, user->groups[i]))
            r = table_get(render->txn, &identity_table,
                          identity_key(STATE__IDENTITY_KIND__IDENTITY_GROUP, user->groups[i]),
                          &group);
        if (r < 0)
            return err_up(r);
        if (group)
            iam_add(render->response, "groups", describe_group(render->settings, group));
    }
    iam_page_end(&page);
    return 0;
}

/* ---- tags */

static int by_key(const void *one, const void *other)
{
    return strcmp((*(Secrets__Tag *const *)one)->key, (*(Secrets__Tag *const *)other)->key);
}

/* A key that is too long for a marker becomes its start, a NUL and its digest. If that tag is
 * deleted between two pages, others with the same start may be repeated, but none is skipped. */
static struct key tag_position(const char *key)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    struct key position = {0};

    if (strlen(key) <= LIMIT_NAME_CHARS)
        return key_text(key);
    SHA256((const uint8_t *)key, strlen(key), digest);
    key_add(&position, key, LIMIT_NAME_CHARS - 1 - sizeof digest);
    key_add_byte(&position, 0);
    key_add(&position, digest, sizeof digest);
    return position;
}

int render_tags(struct render *render, Secrets__Tag **tags, size_t count)
{
    struct page page;
    int r = iam_page_open(&page, render);
    const char *after = page_after_text(&page);

    if (r != 0)
        return render_up(r);
    if (count > 0)
        qsort(tags, count, sizeof *tags, by_key);
    for (size_t i = 0; i < count; i++) {
        struct key position = tag_position(tags[i]->key);

        if (position.len == page.after.len && memcmp(position.at, page.after.at, position.len) == 0)
            after = tags[i]->key;
    }
    for (size_t i = 0; i < count; i++)
        if (strcmp(tags[i]->key, after) > 0 && page_accept(&page, tag_position(tags[i]->key)))
            iam_add(render->response, "tags", message_copy(&tags[i]->base));
    iam_page_end(&page);
    return 0;
}

int render_identity_tags(struct render *render)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = read_identity(render, &record);

    return r == 0 ? render_up(render_tags(render, record->tags, record->n_tags)) : render_up(r);
}

/* ---- access keys */

struct keys {
    const char *user;
    Iam__ListAccessKeysResponse *response;
};

static int list_key(void *context, const State__AccessKey *key)
{
    const struct keys *keys = context;
    Iam__AccessKeyMetadata *out;

    if (strcasecmp(key->user, keys->user) != 0)
        return WALK_CONTINUE;
    out = mem_new(Iam__AccessKeyMetadata);
    iam__access_key_metadata__init(out);
    out->user_name = mem_string(key->user);
    out->access_key_id = mem_string(key->id);
    out->status = mem_string(key->inactive ? "Inactive" : "Active");
    SET(out, create_date, (int64_t)key->created_ms);
    iam_add(keys->response, "access_key_metadata", out);
    return WALK_CONTINUE;
}

int render_list_user_keys(struct render *render)
{
    scope(identity_record_free) State__Identity *user = NULL;
    struct keys keys = {.response = render->response};
    int r = read_identity(render, &user);

    if (r != 0)
        return render_up(r);
    keys.user = user->name;
    /* A user's keys always fit on one page. */
    iam_set_bool(render->response, "is_truncated", false);
    return err_up(table_access_keys(render->txn, list_key, &keys));
}

/* Key use is not recorded, because that would change the replicated state. Every key is reported as
 * never used. */
int render_key_last_used(struct render *render)
{
    const Iam__GetAccessKeyLastUsedRequest *request = render->request;
    Iam__GetAccessKeyLastUsedResponse *response = render->response;
    State__AccessKey *key = NULL;
    int r = table_access_key(render->txn, request->access_key_id, &key);

    if (r < 0)
        return err_up(r);
    if (key && *key->user)
        response->user_name = mem_string(key->user);
    state__access_key__free_unpacked(key, NULL);
    if (!response->user_name)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED, /* As in IAM. */
                             "The Access Key with id %.128s cannot be found.",
                             request->access_key_id);
    response->access_key_last_used = mem_new(Iam__AccessKeyLastUsed);
    iam__access_key_last_used__init(response->access_key_last_used);
    response->access_key_last_used->service_name = mem_string("N/A");
    response->access_key_last_used->region = mem_string("N/A");
    return 0;
}

/* ---- resources that Cais does not have, but that clients list before deleting a user or role */

int render_none(struct render *render)
{
    scope(identity_record_free) State__Identity *record = NULL;
    int r = iam_subject(render->request).name ? read_identity(render, &record) : 0;

    if (r == 0)
        iam_set_bool(render->response, "is_truncated", false);
    return render_up(r);
}

int render_no_login(struct render *render)
{
    const char *name = iam_text(render->request, "user_name");

    return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                         "Login Profile for User %.128s cannot be found: Cais has no passwords.",
                         name ? name : "");
}

int render_linked_role_status(struct render *render)
{
    iam_set_text(render->response, "status", mem_string("SUCCEEDED"));
    return 0;
}
