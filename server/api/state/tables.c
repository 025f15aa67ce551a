#include "server/api/state/tables.h"

#include "server/api/state/tables_write.h"
#include "server/base/err.h"
#include "storage/record.h"

static void meta_key(struct key *key, const char *name)
{
    key->len = 0;
    key_add_text(key, name);
}

int table_settings(struct txn *txn, State__Settings **out)
{
    struct key key;
    int r;

    meta_key(&key, meta_state_names[META_SETTINGS]);
    r = record_get(txn, TABLE_META, &key, &state__settings__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_put_settings(struct txn *txn, const State__Settings *settings)
{
    struct key key;

    meta_key(&key, meta_state_names[META_SETTINGS]);
    txn_set_urgent(txn); /* Other writes to TABLE_META may have their commit deferred. */
    return err_up(record_put(txn, TABLE_META, &key, &settings->base));
}

int table_counter(struct txn *txn, enum counter counter, uint64_t *out)
{
    struct key key;
    int r;

    meta_key(&key, meta_state_names[META_LAST_CLUSTER + counter]);
    r = record_get_seq(txn, TABLE_META, &key, out);
    if (r != TABLE_ABSENT)
        return err_up(r);
    *out = 0;
    return 0;
}

int table_identity_version(struct txn *txn, uint64_t *out)
{
    return err_up(table_counter(txn, COUNTER_IDENTITY, out));
}

int table_put_counter(struct txn *txn, enum counter counter, uint64_t last)
{
    struct key key;

    meta_key(&key, meta_state_names[META_LAST_CLUSTER + counter]);
    return err_up(record_put_seq(txn, TABLE_META, &key, last));
}

/* ---- the hash */

/* Multiply and fold, eight bytes at a time. The hash is order-sensitive and fast enough for a test
 * with a million tasks. It is not cryptographic. */
static uint64_t hash_word(uint64_t hash, uint64_t word)
{
    hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 29;
}

static uint64_t hash_bytes(uint64_t hash, struct bytes bytes)
{
    const uint8_t *at = bytes.base;
    size_t left = bytes.len;
    uint8_t tail[8] = {0};

    hash = hash_word(hash, bytes.len);
    for (; left >= 8; at += 8, left -= 8)
        hash = hash_word(hash, be64_get(at));
    if (left == 0)
        return hash;
    memcpy(tail, at, left);
    return hash_word(hash, be64_get(tail));
}

static int hash_record(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    uint64_t *hash = context;

    (void)txn;
    *hash = hash_bytes(hash_bytes(*hash, key), value);
    return 0;
}

static int hash_meta(struct txn *txn, const char *name, uint64_t *hash)
{
    struct key key;
    struct bytes value = {"", 0};
    int r;

    meta_key(&key, name);
    r = txn_get(txn, TABLE_META, key_bytes(&key), &value);
    if (r < 0)
        return err_up(r);
    return hash_record(hash, txn, key_bytes(&key), value);
}

int table_hash(struct txn *txn, uint64_t *out)
{
    uint64_t hash = 0;
    struct key first = {0};
    int r = 0;

    for (size_t i = 0; i < META_STATE_COUNT && r == 0; i++)
        r = hash_meta(txn, meta_state_names[i], &hash);
    for (size_t i = TABLE_LOG + 1; i < TABLE_COUNT && r == 0; i++) {
        hash = hash_word(hash, i);
        r = record_walk(txn, (enum table)i, &first, 0, hash_record, &hash);
    }
    if (r < 0)
        return err_up(r);
    *out = hash;
    return 0;
}
