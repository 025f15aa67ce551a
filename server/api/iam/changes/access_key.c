/* Users' access keys. Keys created with `cais keys` have no user, and are not visible here. */
#include <errno.h>
#include <string.h>

#include "proto/codec/outline.h"
#include "server/api/iam/changes/apply.h"
#include "server/api/operator/tables.h"
#include "server/api/operator/tables_write.h"
#include "storage/record.h"

static inline void access_key_free(State__AccessKey *key)
{
    if (key)
        explicit_bzero(key->secret, strlen(key->secret));
    state__access_key__free_unpacked(key, NULL);
}

SCOPED(State__AccessKey *, access_key_free);

/* Find the user that a request names. The manager that received the request has already defaulted
 * it to the caller, if the caller is a user. */
static int find_user(struct apply *a, const void *request, State__Identity **out)
{
    const char *name = iam_text(request, "user_name");

    if (!name || !*name)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, NO_USER);
    return out_up(find_identity(a, request, out));
}

/* ---- a user's keys */

struct keys {
    const char *user;
    char **ids;
    size_t n_ids;
};

static void keys_fini(struct keys *keys)
{
    for (size_t i = 0; i < keys->n_ids; i++)
        free(keys->ids[i]);
    free(keys->ids);
}

/* There may be ten thousand keys, so they are not unpacked. */
static int each_key(void *context, struct txn *txn, struct bytes id, struct bytes value)
{
    enum { FIELD_USER = 60 }; /* In state.AccessKey. */
    struct keys *keys = context;
    struct outline_member field;

    (void)txn;
    while (outline_next(&value, &field))
        if (field.number == FIELD_USER && field.content.len == strlen(keys->user) &&
            strncasecmp(field.content.base, keys->user, field.content.len) == 0)
            ADD(keys, ids, mem_format("%.*s", (int)id.len, (const char *)id.base));
    return value.len > 0 ? err_new(-EUCLEAN) : WALK_CONTINUE;
}

static int keys_read(struct txn *txn, struct keys *keys)
{
    return err_up(record_walk(txn, TABLE_ACCESS_KEY, &(struct key){0}, 0, each_key, keys));
}

int count_keys(struct apply *a, const char *user, size_t *out)
{
    struct keys keys = {.user = user};
    int r = keys_read(a->txn, &keys);

    *out = keys.n_ids;
    keys_fini(&keys);
    return err_up(r);
}

static int store_key(struct apply *a, const State__AccessKey *key)
{
    int r = table_add_access_key(a->txn, key);

    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

static int rename_key(struct apply *a, const char *id, const char *user)
{
    scope(access_key_free) State__AccessKey *key = NULL;
    int r = table_access_key(a->txn, id, &key);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    text_set(&key->user, user);
    text_set(&key->name, user);
    return err_up(store_key(a, key));
}

int rename_in_keys(struct apply *a, const char *before, const char *new_name)
{
    struct keys keys = {.user = before};
    int r = keys_read(a->txn, &keys);

    for (size_t i = 0; i < keys.n_ids && r == 0; i++)
        r = rename_key(a, keys.ids[i], new_name);
    keys_fini(&keys);
    return err_up(r);
}

/* ---- changes */

static int set_key_response(struct apply *a, const State__AccessKey *key)
{
    Iam__CreateAccessKeyResponse response = IAM__CREATE_ACCESS_KEY_RESPONSE__INIT;
    Iam__AccessKey out = IAM__ACCESS_KEY__INIT;

    out.user_name = key->user;
    out.access_key_id = key->id;
    out.status = (char *)"Active";
    out.secret_access_key = key->secret;
    SET(&out, create_date, (int64_t)key->created_ms);
    response.access_key = &out;
    apply_answer(a, &response.base);
    return 0;
}

int change_create_key(struct apply *a, const char *id, const void *message)
{
    const Iam__CreateAccessKeyRequest *request = message;
    scope(identity_record_free) State__Identity *user = NULL;
    scope(access_key_free) State__AccessKey *existing = NULL;
    State__AccessKey key = STATE__ACCESS_KEY__INIT;
    size_t count;
    int r = find_user(a, request, &user);

    if (r == 0)
        r = count_keys(a, user->name, &count);
    if (r != 0)
        return out_up(r);
    if (count >= QUOTA_KEYS)
        return refuse_quota(a, "AccessKeysPerUser", QUOTA_KEYS);
    if (strlen(id) != ACCESS_KEY_ID_CHARS || !request->secret ||
        strlen(request->secret) != ACCESS_KEY_SECRET_CHARS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "An access key must have an id and a secret.");
    r = table_access_key(a->txn, id, &existing);
    if (r <= 0)
        return r < 0 ? err_up(r)
                     : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                                    "An access key with this id already exists. Try again.");
    key.id = (char *)id;
    key.secret = request->secret;
    key.name = key.user = user->name;
    key.created_ms = a->now_ms;
    set_key_response(a, &key);
    return err_up(store_key(a, &key));
}

/* Find the key that a request names. It must belong to the request's user. */
static int find_key(struct apply *a, const void *request, State__AccessKey **out)
{
    const char *id = iam_text(request, "access_key_id");
    scope(identity_record_free) State__Identity *user = NULL;
    scope(access_key_free) State__AccessKey *key = NULL;
    int r = find_user(a, request, &user);

    if (r == 0)
        r = table_access_key(a->txn, id ? id : "", &key);
    else
        return out_up(r);
    if (r < 0)
        return err_up(r);
    if (r > 0 || strcasecmp(key->user, user->name) != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "The Access Key with id %.128s cannot be found.", id ? id : "");
    *out = steal(key);
    return 0;
}

int change_update_key(struct apply *a, const char *id, const void *request)
{
    const char *status = iam_text(request, "status");
    scope(access_key_free) State__AccessKey *key = NULL;
    int r = find_key(a, request, &key);

    (void)id;
    if (r != 0)
        return out_up(r);
    key->inactive = !status || strcmp(status, "Active") != 0;
    return err_up(store_key(a, key));
}

int change_delete_key(struct apply *a, const char *id, const void *request)
{
    scope(access_key_free) State__AccessKey *key = NULL;
    int r = find_key(a, request, &key);

    (void)id;
    if (r != 0)
        return out_up(r);
    r = table_del_access_key(a->txn, key->id);
    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}
