/* Generates access keys, on the manager that receives the operator's request. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/names.h"
#include "proto/operator.pb-c.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/api/render.h"

#define ID_PREFIX "CAIS"

/* AWS's format, which clients check: ids have 80 random bits, and secrets have 240. */
static const char id_alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
static const char secret_alphabet[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* Generate `count` random characters from `alphabet`, whose length must be a power of two. */
static int put_random(random_source *random_fill, char *out, size_t count, const char *alphabet)
{
    uint8_t bytes[ACCESS_KEY_SECRET_CHARS];
    int r = random_fill(bytes, count);

    if (r < 0)
        return err_up(r);
    for (size_t i = 0; i < count; i++)
        out[i] = alphabet[bytes[i] % strlen(alphabet)];
    explicit_bzero(bytes, sizeof bytes);
    return 0;
}

int access_key_secret(random_source *random_fill, char out[ACCESS_KEY_SECRET_CHARS + 1])
{
    out[ACCESS_KEY_SECRET_CHARS] = '\0';
    return err_up(put_random(random_fill, out, ACCESS_KEY_SECRET_CHARS, secret_alphabet));
}

int prepare_create_access_key(ProtobufCMessage *request, random_source *random_fill, char *secret)
{
    Operator__CreateAccessKeyRequest *body = (Operator__CreateAccessKeyRequest *)request;
    char id_text[ACCESS_KEY_ID_CHARS + 1] = ID_PREFIX;
    char secret_text[ACCESS_KEY_SECRET_CHARS + 1] = "";
    const size_t prefix = strlen(ID_PREFIX);
    int r;

    (void)secret; /* Only used for tokens. */
    r = put_random(random_fill, id_text + prefix, ACCESS_KEY_ID_CHARS - prefix, id_alphabet);
    if (r == 0)
        r = access_key_secret(random_fill, secret_text);
    if (r < 0)
        return err_up(r);
    free(body->id);
    free(body->secret);
    body->id = mem_string(id_text);
    body->secret = mem_string(secret_text);
    explicit_bzero(secret_text, sizeof secret_text);
    return 0;
}

static Operator__AccessKey *describe(const State__AccessKey *key)
{
    Operator__AccessKey *out = mem_new(Operator__AccessKey);

    operator__access_key__init(out);
    out->id = mem_string(key->id);
    out->name = mem_string(key->name);
    out->has_read_only = true;
    out->read_only = key->read_only;
    SET_TIME(out, created_at, key->created_ms);
    if (*key->user)
        out->user = mem_string(key->user);
    if (key->inactive)
        SET(out, inactive, true);
    return out;
}

int render_create_access_key(struct render *render)
{
    Operator__CreateAccessKeyResponse *response = render->response;
    State__AccessKey *key;
    int r = table_access_key(render->txn, render->result->name, &key);

    if (r != 0)
        return r > 0 ? render_gone(render) : err_up(r);
    response->key = describe(key);
    response->secret = mem_string(key->secret);
    state__access_key__free_unpacked(key, NULL);
    return 0;
}

int render_list_access_keys(struct render *render)
{
    Operator__ListAccessKeysResponse *response = render->response;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &access_key_table);
    State__AccessKey *key;

    while (scan_next(&scan, &key))
        ADD(response, keys, describe(key));
    return err_up(scan.error);
}
