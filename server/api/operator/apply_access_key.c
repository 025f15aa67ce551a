/* Applies CreateAccessKey and DeleteAccessKey, for the keys that clients sign requests with. */
#include <string.h>

#include "proto/limits/access.h"
#include "proto/limits/names.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/api/state/apply_internal.h"

/* Only keys without a user count. Users' keys have their own quota. */
static int check_quota(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &access_key_table);
    State__AccessKey *key;
    size_t count = 0;

    while (scan_next(&scan, &key))
        count += !*key->user;
    if (scan.error == 0 && count >= LIMIT_ACCESS_KEYS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "The limit of %u access keys has been reached. Delete one first.",
                            LIMIT_ACCESS_KEYS);
    return err_up(scan.error);
}

int apply_create_access_key(struct apply *a, const void *message)
{
    const Command__CreateAccessKey *body = message;
    State__AccessKey key = STATE__ACCESS_KEY__INIT;
    int r;

    if (strlen(body->id) != ACCESS_KEY_ID_CHARS || strlen(body->secret) != ACCESS_KEY_SECRET_CHARS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "An access key must have an id and a secret.");
    r = table_has(a->txn, &access_key_table, key_text(body->id));
    if (r == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "An access key with this id already exists. Try again.");
    if (r > 0)
        r = check_quota(a);
    if (r != 0)
        return out_up(r);
    key.id = body->id;
    key.secret = body->secret;
    key.name = body->name;
    key.read_only = body->read_only;
    key.created_ms = a->now_ms;
    apply_result_name(a, key.id);
    r = table_put(a->txn, &access_key_table, &key);
    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

int apply_delete_access_key(struct apply *a, const void *message)
{
    const Command__DeleteAccessKey *body = message;
    int r = table_has(a->txn, &access_key_table, key_text(body->id));

    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "There is no access key %.64s.", body->id);
    if (r == 0)
        r = table_del_at(a->txn, &access_key_table, key_text(body->id));
    return r < 0 ? err_up(r) : err_up(identities_changed(a));
}

int access_keys_delete_all(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &access_key_table);
    State__AccessKey *key;

    while (scan_next(&scan, &key))
        scan.error = table_del_at(a->txn, &access_key_table, scan.key);
    return err_up(scan.error < 0 ? scan.error : identities_changed(a));
}
