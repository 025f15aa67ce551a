/*
 * Reads a snapshot chunk by chunk from a long read of the state. A position holds everything that
 * the reader needs to continue: the digest so far and the last key read.
 */
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/snapshot_internal.h"

enum {
    /* Offset of the last key read, after the stage and the digest. */
    POSITION_KEY = 1 + SNAPSHOT_DIGEST_BYTES,
    STAGE_END = 255, /* Any other stage is a database's index plus one. */
};

_Static_assert((int)ENV_DATABASES_MAX < STAGE_END, "a database's stage must differ from the end");

struct snapshot_reader {
    struct long_read *long_read;
    struct log_applied applied;
};

int snapshot_reader_open(struct env *env, struct snapshot_reader **out)
{
    scope(snapshot_reader_free) struct snapshot_reader *reader = mem_new(struct snapshot_reader);
    struct txn *txn = NULL;
    int r = env_long_read(env, &reader->long_read);

    if (r == 0)
        r = long_read_enter(reader->long_read, &txn);
    if (r < 0)
        return err_up(r);
    r = log_applied_get(txn, &reader->applied);
    long_read_leave(reader->long_read);
    if (r < 0)
        return err_up(r);
    *out = steal(reader);
    return 0;
}

void snapshot_reader_free(struct snapshot_reader *reader)
{
    if (!reader)
        return;
    long_read_free(reader->long_read);
    free(reader);
}

uint64_t snapshot_reader_index(const struct snapshot_reader *reader)
{
    return reader->applied.index;
}

static void put_position(struct snapshot_position *out, unsigned stage,
                         const struct snapshot_digest *digest, struct bytes key)
{
    must(key.len <= KEY_MAX);
    out->at[0] = (uint8_t)stage;
    snapshot_digest_put(digest, out->at + 1);
    if (key.len > 0)
        memmove(out->at + POSITION_KEY, key.base, key.len);
    out->len = POSITION_KEY + key.len;
}

/* Count the databases in the snapshot, up to the last one that has a record. A newer program's
 * databases stay empty until all managers know them (proto/level/level.h), and an older program
 * refuses a snapshot that includes them. */
static int count_tables(struct txn *txn, uint64_t counts[TABLE_COUNT], uint8_t *out)
{
    int r = snapshot_counts(txn, counts);

    *out = TABLE_COUNT;
    while (*out > TABLE_LOG + 1 && counts[*out - 1] == 0)
        --*out;
    return err_up(r);
}

static int read_head(const struct snapshot_reader *reader, struct txn *txn, struct buffer *chunk,
                     struct snapshot_position *out_next)
{
    struct bytes configuration = {"", 0};
    struct snapshot_digest digest;
    uint64_t counts[TABLE_COUNT];
    uint8_t *at, table_count;
    int r = log_configuration_get(txn, &configuration); /* There may be none. */

    if (r >= 0)
        r = count_tables(txn, counts, &table_count);
    if (r < 0)
        return err_up(r);
    at = buffer_extend(chunk, HEAD_BYTES);
    at[0] = CHUNK_HEAD;
    be32_put(at + 1, SNAPSHOT_FORMAT);
    be32_put(at + 5, LOG_FORMAT);
    at[9] = table_count;
    be64_put(at + 10, reader->applied.index);
    be64_put(at + 18, reader->applied.term);
    be64_put(at + 26, reader->applied.configuration_index);
    buffer_append(chunk, configuration.base, configuration.len);
    snapshot_digest_begin(&digest, &reader->applied, configuration);
    put_position(out_next, TABLE_META + 1, &digest, (struct bytes){"", 0});
    return 0;
}

/* State while a chunk is being filled. */
struct chunk_builder {
    struct buffer *chunk;
    size_t full_at; /* The chunk is full at this length. */
    bool full;
    unsigned table;
    struct snapshot_digest digest;
    size_t key_len;
    uint8_t key[KEY_MAX];
};

static void add_record(struct chunk_builder *chunk_builder, struct bytes key, struct bytes value)
{
    uint8_t *at = buffer_extend(chunk_builder->chunk, RECORD_BYTES);

    at[0] = (uint8_t)chunk_builder->table;
    at[1] = (uint8_t)(key.len >> 8);
    at[2] = (uint8_t)key.len;
    be32_put(at + 3, (uint32_t)value.len);
    buffer_append(chunk_builder->chunk, key.base, key.len);
    buffer_append(chunk_builder->chunk, value.base, value.len);
    snapshot_digest_add(&chunk_builder->digest, chunk_builder->table, key, value);
    chunk_builder->key_len = key.len;
    memcpy(chunk_builder->key, key.base, key.len);
}

static bool is_after(const struct chunk_builder *chunk_builder, struct bytes key)
{
    return key.len != chunk_builder->key_len || memcmp(key.base, chunk_builder->key, key.len) != 0;
}

static int read_table(struct chunk_builder *chunk_builder, struct txn *txn)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open(txn, chunk_builder->table, &cursor);

    if (r < 0)
        return err_up(r);
    r = cursor_seek(cursor, (struct bytes){chunk_builder->key, chunk_builder->key_len}, &key,
                    &value);
    for (; r == 0; r = cursor_next(cursor, &key, &value)) {
        if (key.len > KEY_MAX || !is_after(chunk_builder, key) ||
            (chunk_builder->table == TABLE_META && !meta_is_state(key)))
            continue;
        if (chunk_builder->chunk->len >= chunk_builder->full_at) {
            chunk_builder->full = true;
            return 0;
        }
        add_record(chunk_builder, key, value);
    }
    return r == ENV_ABSENT ? 0 : err_up(r);
}

static int read_records(struct chunk_builder *chunk_builder, struct txn *txn)
{
    for (; chunk_builder->table < TABLE_COUNT; chunk_builder->table++, chunk_builder->key_len = 0) {
        int r = chunk_builder->table == TABLE_LOG ? 0 : read_table(chunk_builder, txn);

        if (r < 0)
            return err_up(r);
        if (chunk_builder->full)
            return 0;
    }
    return 0;
}

static int read_records_chunk(const struct snapshot_position *position, struct txn *txn,
                              size_t max_bytes, struct buffer *chunk,
                              struct snapshot_position *out_next)
{
    struct chunk_builder chunk_builder = {
        .chunk = chunk,
        .full_at = chunk->len + max_bytes,
        .table = position->at[0] - 1u,
        .key_len = position->len - POSITION_KEY,
    };
    int r;

    memcpy(chunk_builder.key, position->at + POSITION_KEY, chunk_builder.key_len);
    snapshot_digest_get(position->at + 1, &chunk_builder.digest);
    *buffer_extend(chunk, 1) = CHUNK_RECORDS;
    r = read_records(&chunk_builder, txn);
    if (r < 0)
        return err_up(r);
    put_position(out_next, chunk_builder.full ? chunk_builder.table + 1 : STAGE_END,
                 &chunk_builder.digest, (struct bytes){chunk_builder.key, chunk_builder.key_len});
    return 0;
}

/* The last chunk has LMDB's own counts, which the records read must match. */
static int read_end(const struct snapshot_position *position, struct txn *txn, struct buffer *chunk)
{
    uint64_t counts[TABLE_COUNT];
    uint8_t *at, table_count;
    int r = count_tables(txn, counts, &table_count);

    if (r < 0)
        return err_up(r);
    at = buffer_extend(chunk, END_BYTES + 8 * (size_t)table_count);
    at[0] = CHUNK_END;
    memcpy(at + 1, position->at + 1, SNAPSHOT_DIGEST_BYTES);
    at += END_BYTES;
    for (size_t table = 0; table < table_count; table++)
        be64_put(at + 8 * table, counts[table]);
    return 0;
}

static bool is_valid_position(const struct snapshot_position *position)
{
    return position->len >= POSITION_KEY && position->len <= POSITION_KEY + KEY_MAX &&
           (position->at[0] == STAGE_END ||
            (position->at[0] >= 1 && position->at[0] <= TABLE_COUNT));
}

int snapshot_read(struct snapshot_reader *reader, const struct snapshot_position *position,
                  size_t max_bytes, struct buffer *chunk, struct snapshot_position *out_next,
                  bool *out_last)
{
    struct txn *txn;
    int r;

    if (position->len > 0 && !is_valid_position(position))
        return SNAPSHOT_BAD;
    *out_last = position->len > 0 && position->at[0] == STAGE_END;
    r = long_read_enter(reader->long_read, &txn);
    if (r < 0)
        return err_up(r);
    if (*out_last)
        r = read_end(position, txn, chunk);
    else
        r = position->len == 0 ? read_head(reader, txn, chunk, out_next)
                               : read_records_chunk(position, txn, max_bytes, chunk, out_next);
    long_read_leave(reader->long_read);
    return err_up(r);
}
