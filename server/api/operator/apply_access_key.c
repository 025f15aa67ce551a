/* Applies CreateAccessKey and DeleteAccessKey, for the keys that clients sign requests with. */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/access.h"
#include "proto/limits/names.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/api/operator/tables_write.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"

/* Count the keys without a user. Users' keys have their own quota. */
static int count_one(void *context, const State__AccessKey *key)
{
    *(size_t *)context += !*key->user;
    return 0;
}

static int key_exists(struct apply *a, const char *id)
{
    State__AccessKey *existing;
    int r = table_access_key(a->txn, id, &existing);

    if (r == 0)
        state__access_key__free_unpacked(existing, NULL);
    return r < 0 ? err_up(r) : r == 0;
}

static int check_quota(struct apply *a)
{
    size_t count = 0;
    int r = table_access_keys(a->txn, count_one, &count);

    if (r == 0 && count >= LIMIT_ACCESS_KEYS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "The limit of %u access keys has been reached. Delete one first.",
                            LIMIT_ACCESS_KEYS);
    return err_up(r);
}

int apply_create_access_key(struct apply *a, const void *message)
{
    const Command__CreateAccessKey *body = message;
    State__AccessKey key = STATE__ACCESS_KEY__INIT;
    int r;

    if (strlen(body->id) != ACCESS_KEY_ID_CHARS || strlen(body->secret) != ACCESS_KEY_SECRET_CHARS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "An access key must have an id and a secret.");
    r = key_exists(a, body->id);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "An access key with this id already exists. Try again.");
    if (r == 0)
        r = check_quota(a);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    key.id = body->id;
    key.secret = body->secret;
    key.name = body->name;
    key.read_only = body->read_only;
    key.created_ms = a->now_ms;
    apply_result_name(a, key.id);
    r = table_add_access_key(a->txn, &key);
    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

int apply_delete_access_key(struct apply *a, const void *message)
{
    const Command__DeleteAccessKey *body = message;
    int r = key_exists(a, body->id);

    if (r == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "There is no access key %.64s.", body->id);
    if (r > 0)
        r = table_del_access_key(a->txn, body->id);
    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

/* ---- deleting all keys */

static int copy_first_id(void *context, const State__AccessKey *key)
{
    *(char **)context = mem_string(key->id);
    return 1;
}

int access_keys_delete_all(struct apply *a)
{
    char *id;
    int r = 0;

    do {
        id = NULL;
        r = table_access_keys(a->txn, copy_first_id, &id);
        if (r == 0 && id)
            r = table_del_access_key(a->txn, id);
        free(id);
    } while (r == 0 && id);
    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}
