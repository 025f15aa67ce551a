/*
 * Fills an environment from a snapshot and validates it: the order of records as they arrive, and
 * at the end the reread tables against the sender's digest.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/snapshot_internal.h"

enum { COMMIT_BYTES = 4 << 20 }; /* Per transaction. */

struct snapshot_writer {
    struct env *env;
    bool map_grows;
    struct txn *txn;
    size_t written;     /* Bytes in the current transaction. */
    uint8_t stage;      /* The kind of the last chunk. */
    size_t table_count; /* Number of tables that the sender sent. */
    uint8_t table;
    size_t key_len;
    uint8_t key[KEY_MAX];
    struct snapshot_digest expected_digest; /* From the last chunk. */
    uint64_t expected_counts[TABLE_COUNT];
};

int snapshot_writer_open(const char *dir, size_t map_size, bool map_grows, struct keyring *keys,
                         struct snapshot_writer **out)
{
    scope(snapshot_writer_free) struct snapshot_writer *writer = mem_new(struct snapshot_writer);
    int r = env_open_filling(dir, map_size, table_names, TABLE_COUNT, keys, &writer->env);

    if (r < 0)
        return err_up(r);
    writer->map_grows = map_grows;
    *out = steal(writer);
    return 0;
}

bool snapshot_writer_map_is_full(const struct snapshot_writer *writer)
{
    return env_map_is_full(writer->env);
}

void snapshot_writer_free(struct snapshot_writer *writer)
{
    if (!writer)
        return;
    txn_abort(writer->txn);
    env_free(writer->env);
    free(writer);
}

/* Commit periodically to keep transactions small. Nothing is durable before the end. */
static int commit(struct snapshot_writer *writer)
{
    int r = writer->txn ? txn_commit(steal(writer->txn)) : 0;

    writer->written = 0;
    if (r < 0 || !writer->map_grows)
        return err_up(r);
    return err_up(env_grow_if_needed(writer->env));
}

int snapshot_head(struct bytes chunk, struct log_applied *out)
{
    const uint8_t *at = chunk.base;

    if (chunk.len < HEAD_BYTES || at[0] != CHUNK_HEAD || be32_get(at + 1) != SNAPSHOT_FORMAT ||
        be32_get(at + 5) != LOG_FORMAT || at[9] <= TABLE_LOG || at[9] > TABLE_COUNT)
        return SNAPSHOT_BAD;
    *out = (struct log_applied){be64_get(at + 10), be64_get(at + 18), be64_get(at + 26)};
    return 0;
}

static int write_head(struct snapshot_writer *writer, struct bytes chunk)
{
    struct log_head head = {0};

    if (writer->stage != 0 || snapshot_head(chunk, &head.applied) != 0)
        return SNAPSHOT_BAD;
    head.configuration =
        (struct bytes){(const uint8_t *)chunk.base + HEAD_BYTES, chunk.len - HEAD_BYTES};
    writer->table_count = ((const uint8_t *)chunk.base)[9];
    writer->written += chunk.len;
    return err_up(log_install(writer->txn, &head));
}

static bool is_next(const struct snapshot_writer *writer, uint8_t table, struct bytes key)
{
    size_t common = key.len < writer->key_len ? key.len : writer->key_len;
    int order;

    if (table >= TABLE_COUNT || table == TABLE_LOG || key.len == 0 || key.len > KEY_MAX ||
        (table == TABLE_META && !meta_is_state(key)) || table < writer->table)
        return false;
    if (table > writer->table)
        return true;
    order = memcmp(key.base, writer->key, common);
    return order > 0 || (order == 0 && key.len > writer->key_len);
}

static int put(struct txn *txn, enum table table, struct bytes key, struct bytes value)
{
    bool number = record_is_number(table, value);

    /* This table has other records too, so this may not be the last key. */
    if (table == TABLE_META)
        return err_up(number ? txn_put_plain(txn, table, key, value)
                             : txn_put(txn, table, key, value));
    return err_up(number ? txn_append_plain(txn, table, key, value)
                         : txn_append(txn, table, key, value));
}

static int write_record(struct snapshot_writer *writer, uint8_t table, struct bytes key,
                        struct bytes value)
{
    if (!is_next(writer, table, key))
        return SNAPSHOT_BAD;
    writer->table = table;
    writer->key_len = key.len;
    memcpy(writer->key, key.base, key.len);
    writer->written += key.len + value.len;
    return err_up(put(writer->txn, table, key, value));
}

static int write_records(struct snapshot_writer *writer, struct bytes chunk)
{
    const uint8_t *at = (const uint8_t *)chunk.base + 1;
    size_t left = chunk.len - 1;
    int r = writer->stage == 0 ? SNAPSHOT_BAD : 0;

    while (r == 0 && left > 0) {
        size_t key_len, value_len;

        if (left < RECORD_BYTES)
            return SNAPSHOT_BAD;
        key_len = (size_t)at[1] << 8 | at[2];
        value_len = be32_get(at + 3);
        left -= RECORD_BYTES;
        if (key_len > left || value_len > left - key_len)
            return SNAPSHOT_BAD;
        r = write_record(writer, at[0], (struct bytes){at + RECORD_BYTES, key_len},
                         (struct bytes){at + RECORD_BYTES + key_len, value_len});
        at += RECORD_BYTES + key_len + value_len;
        left -= key_len + value_len;
    }
    return r;
}

static int read_end_chunk(struct snapshot_writer *writer, struct bytes chunk)
{
    const uint8_t *at = chunk.base;

    if (writer->stage == 0 || chunk.len != END_BYTES + 8 * writer->table_count)
        return SNAPSHOT_BAD;
    snapshot_digest_get(at + 1, &writer->expected_digest);
    at += END_BYTES;
    for (size_t table = 0; table < writer->table_count; table++)
        writer->expected_counts[table] = be64_get(at + 8 * table);
    return 0;
}

static int write_chunk(struct snapshot_writer *writer, struct bytes chunk)
{
    switch (*(const uint8_t *)chunk.base) {
    case CHUNK_HEAD:
        return write_head(writer, chunk);
    case CHUNK_RECORDS:
        return write_records(writer, chunk);
    case CHUNK_END:
        return read_end_chunk(writer, chunk);
    default:
        return SNAPSHOT_BAD;
    }
}

int snapshot_write(struct snapshot_writer *writer, struct bytes chunk, uint32_t crc)
{
    int r = 0;

    if (writer->stage == CHUNK_END || chunk.len == 0 || chunk.len > SNAPSHOT_CHUNK_MAX ||
        crc32c(0, chunk.base, chunk.len) != crc)
        return SNAPSHOT_BAD;
    if (!writer->txn)
        r = env_write(writer->env, &writer->txn);
    if (r < 0)
        return err_up(r);
    r = write_chunk(writer, chunk);
    if (r > 0)
        return SNAPSHOT_BAD;
    if (r < 0)
        return err_up(r);
    writer->stage = *(const uint8_t *)chunk.base;
    return writer->written >= COMMIT_BYTES ? err_up(commit(writer)) : 0;
}

int snapshot_flush(struct snapshot_writer *writer)
{
    return err_up(commit(writer));
}

/* Check that the tables hold what the sender read. */
static int compare(struct snapshot_writer *writer)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct snapshot_digest digest;
    uint64_t counts[TABLE_COUNT];
    int r = env_read(writer->env, &txn);

    if (r == 0)
        r = snapshot_counts(txn, counts);
    if (r < 0)
        return err_up(r);
    if (memcmp(counts, writer->expected_counts, sizeof counts) != 0)
        return SNAPSHOT_MISMATCH;
    r = snapshot_digest_of(txn, &digest);
    if (r < 0)
        return err_up(r);
    return memcmp(&digest, &writer->expected_digest, sizeof digest) == 0 ? 0 : SNAPSHOT_MISMATCH;
}

int snapshot_finish(struct snapshot_writer *writer, struct env **out_env)
{
    int r;

    if (writer->stage != CHUNK_END)
        return SNAPSHOT_BAD;
    r = commit(writer);
    if (r == 0)
        r = compare(writer);
    if (r == 0)
        r = env_finish_filling(writer->env);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    *out_env = steal(writer->env);
    return 0;
}
