#include "storage/snapshot_digest.h"

#include <string.h>

#include "server/base/endian.h"
#include "server/base/err.h"

/* Multiply and fold, in two independent ways. */
static void add_word(struct snapshot_digest *digest, uint64_t word)
{
    uint64_t a = (digest->words[0] ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    uint64_t b = (digest->words[1] + word) * UINT64_C(0xc2b2ae3d27d4eb4f);

    digest->words[0] = a ^ a >> 29;
    digest->words[1] = (b << 31 | b >> 33) + UINT64_C(0x165667b19e3779f9);
}

static void add_bytes(struct snapshot_digest *digest, struct bytes bytes)
{
    const uint8_t *at = bytes.base;
    size_t left = bytes.len;
    uint8_t tail[8] = {0};

    for (; left >= 8; at += 8, left -= 8)
        add_word(digest, be64_get(at));
    if (left == 0)
        return;
    memcpy(tail, at, left);
    add_word(digest, be64_get(tail));
}

void snapshot_digest_begin(struct snapshot_digest *digest, const struct log_applied *applied,
                           struct bytes configuration)
{
    *digest = (struct snapshot_digest){0};
    add_word(digest, applied->index);
    add_word(digest, applied->term);
    add_word(digest, applied->configuration_index);
    add_word(digest, configuration.len);
    add_bytes(digest, configuration);
}

void snapshot_digest_add(struct snapshot_digest *digest, unsigned table, struct bytes key,
                         struct bytes value)
{
    add_word(digest, (uint64_t)table << 56 | (uint64_t)key.len << 40 | value.len);
    add_bytes(digest, key);
    add_bytes(digest, value);
}

void snapshot_digest_put(const struct snapshot_digest *digest, uint8_t out[SNAPSHOT_DIGEST_BYTES])
{
    be64_put(out, digest->words[0]);
    be64_put(out + 8, digest->words[1]);
}

void snapshot_digest_get(const uint8_t in[SNAPSHOT_DIGEST_BYTES], struct snapshot_digest *out)
{
    *out = (struct snapshot_digest){{be64_get(in), be64_get(in + 8)}};
}

/* ---- the digest of a state */

static int walk(struct txn *txn, unsigned table, struct snapshot_digest *digest, uint64_t *count)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open(txn, table, &cursor);

    if (r < 0)
        return err_up(r);
    r = cursor_seek(cursor, (struct bytes){0}, &key, &value);
    for (; r == 0; r = cursor_next(cursor, &key, &value)) {
        if (table == TABLE_META && !meta_is_state(key))
            continue;
        if (digest)
            snapshot_digest_add(digest, table, key, value);
        ++*count;
    }
    return r == ENV_ABSENT ? 0 : err_up(r);
}

int snapshot_counts(struct txn *txn, uint64_t out[TABLE_COUNT])
{
    int r;

    memset(out, 0, TABLE_COUNT * sizeof *out);
    r = walk(txn, TABLE_META, NULL, &out[TABLE_META]);
    for (unsigned table = TABLE_LOG + 1; r == 0 && table < TABLE_COUNT; table++) {
        size_t count = 0;

        r = txn_count(txn, table, &count);
        out[table] = count;
    }
    return err_up(r);
}

int snapshot_digest_of(struct txn *txn, struct snapshot_digest *out)
{
    struct bytes configuration = {"", 0};
    struct log_applied applied;
    uint64_t count = 0;
    int r = log_applied_get(txn, &applied);

    if (r == 0)
        r = log_configuration_get(txn, &configuration);
    if (r < 0)
        return err_up(r);
    snapshot_digest_begin(out, &applied, configuration);
    r = 0;
    for (unsigned table = 0; r == 0 && table < TABLE_COUNT; table++)
        r = table == TABLE_LOG ? 0 : walk(txn, table, out, &count);
    return err_up(r);
}
