#include "storage/env/env_value.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/env/decrypt_cache.h"
#include "storage/env/env_checksum.h"

enum { KEY_MAX_BYTES = 511 }; /* LMDB's limit. */

static const struct bytes journal_aad = {"journal", 7};

/* A decrypted value that outlives the next read. */
struct retained_value {
    struct retained_value *next;
    struct buffer value;
};

/* A value's associated data: its database number and key. */
struct aad {
    uint8_t at[1 + KEY_MAX_BYTES];
};

static struct bytes aad_of(struct aad *aad, size_t db, struct bytes key)
{
    must(key.len <= KEY_MAX_BYTES);
    aad->at[0] = (uint8_t)db;
    memcpy(aad->at + 1, key.base, key.len);
    return (struct bytes){aad->at, 1 + key.len};
}

static bool is_sealed(const struct env *env, struct bytes value, bool plain)
{
    return env->keys && value.len > 0 && !plain;
}

size_t value_size(const struct env *env, struct bytes value, bool plain)
{
    must_imply(plain, value.len <= VALUE_PLAIN_MAX);
    return value.len + ENV_CHECKSUM_BYTES + (is_sealed(env, value, plain) ? SEAL_BYTES : 0);
}

void value_write(struct env *env, size_t db, struct bytes key, struct bytes value, bool plain,
                 uint8_t *to)
{
    struct aad aad;

    if (!is_sealed(env, value, plain)) {
        env_checksum_put(to, db, key, value);
        return;
    }
    sealer_seal(env->sealer, aad_of(&aad, db, key), value, to);
    decrypt_cache_put(sealer_cache(env->sealer), (struct bytes){aad.at, 1 + key.len},
                      (struct bytes){to, value.len + SEAL_BYTES}, value);
    env_checksum_append(to, value.len + SEAL_BYTES, db, key);
}

static int unseal(struct sealer *sealer, struct bytes aad, struct bytes sealed, struct buffer *out)
{
    int r;

    if (sealed.len < SEAL_BYTES)
        return err_new(-EUCLEAN);
    if (decrypt_cache_find(sealer_cache(sealer), aad, sealed, out))
        return 0;
    r = sealer_unseal_to(sealer, aad, sealed, out);
    if (r == 0)
        decrypt_cache_put(sealer_cache(sealer), aad, sealed, (struct bytes){out->base, out->len});
    return err_up(r);
}

void value_begin(struct txn *txn, bool writes)
{
    if (txn->env->keys)
        txn->sealer = writes ? txn->env->sealer : keyring_borrow_sealer(txn->env->keys);
}

int value_read(struct txn *txn, size_t db, struct bytes key, struct bytes stored,
               struct buffer *scratch, struct bytes *out)
{
    struct bytes value = {0};
    struct aad aad;
    int r = env_checksum_verify(db, key, stored, &value);

    if (r == 0 && txn->sealer && value.len > VALUE_PLAIN_MAX) {
        buffer_clear(scratch);
        r = unseal(txn->sealer, aad_of(&aad, db, key), value, scratch);
        value = (struct bytes){scratch->base, scratch->len};
    }
    if (r < 0)
        return err_up(r);
    *out = value;
    return 0;
}

int value_read_retained(struct txn *txn, size_t db, struct bytes key, struct bytes stored,
                        struct bytes *out)
{
    struct buffer scratch = {0};
    struct retained_value *retained_value;
    int r = value_read(txn, db, key, stored, &scratch, out);

    if (!scratch.base)
        return err_up(r);
    retained_value = mem_new(struct retained_value);
    *retained_value = (struct retained_value){txn->retained, scratch};
    txn->retained = retained_value;
    return err_up(r);
}

void value_free_retained(struct txn *txn)
{
    while (txn->retained) {
        struct retained_value *retained_value = txn->retained;

        txn->retained = retained_value->next;
        buffer_fini(&retained_value->value);
        free(retained_value);
    }
}

void value_end(struct txn *txn)
{
    value_free_retained(txn);
    buffer_fini(&txn->peeked);
    if (txn->sealer && txn->sealer != txn->env->sealer)
        keyring_return_sealer(txn->sealer);
    txn->sealer = NULL;
}

struct bytes value_seal_batch(struct env *env, struct bytes ops, struct buffer *scratch)
{
    if (!env->keys)
        return ops;
    buffer_clear(scratch);
    sealer_seal_to(env->sealer, journal_aad, ops, scratch);
    return (struct bytes){scratch->base, scratch->len};
}

int value_unseal_batch(const struct env *env, struct bytes batch, struct buffer *scratch,
                       struct bytes *out)
{
    struct sealer *sealer;
    int r;

    *out = batch;
    if (!env->keys)
        return 0;
    sealer = keyring_borrow_sealer(env->keys);
    buffer_clear(scratch);
    r = sealer_unseal_to(sealer, journal_aad, batch, scratch);
    keyring_return_sealer(sealer);
    *out = (struct bytes){scratch->base, scratch->len};
    return err_up(r);
}
