/*
 * Test snapshots: data survives a round trip, reading resumes from any position, and corruption is
 * detected.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/api/state/tables.h"
#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/rng.h"
#include "storage/log.h"
#include "storage/snapshot.h"
#include "tests/unit/cases.h"

enum { MAP = 64 << 20, CHUNK = 700, CHUNKS_MAX = 5 * TABLE_COUNT };

static char home[40], state[64], incoming[64];
static struct env *env;
static struct buffer chunks[CHUNKS_MAX];
static size_t chunk_count;

/* Write records of all sizes to every database; snapshots do not parse them. */
static void fill(void)
{
    static const uint8_t value[300];
    scope(txn_abort) struct txn *txn = NULL;
    struct log_head head = {.owner = 7, .vote = {9, 7}, .applied = {41, 3, 2}};
    struct rng rng;

    head.configuration = (struct bytes){"who", 3};
    rng_seed(&rng, 1);
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(log_install(txn, &head), 0);
    ck_assert_int_eq(
        txn_put(txn, TABLE_META, (struct bytes){"settings", 8}, (struct bytes){value, 9}), 0);
    for (size_t db = TABLE_LOG + 1; db < TABLE_COUNT; db++) {
        for (size_t i = 0; i < db % 5 * 10; i++) {
            uint64_t key = rng_next(&rng);

            ck_assert_int_eq(txn_put(txn, db, (struct bytes){&key, 1 + i % 8},
                                     (struct bytes){value, i * 11 % 300}),
                             0);
        }
    }
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

static void set_up(void)
{
    snprintf(home, sizeof home, "/dev/shm/snapshot-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(home));
    snprintf(state, sizeof state, "%s/state", home);
    snprintf(incoming, sizeof incoming, "%s/incoming", home);
    ck_assert_int_eq(mkdir(state, 0700), 0);
    ck_assert_int_eq(mkdir(incoming, 0700), 0);
    ck_assert_int_eq(env_open(state, MAP, table_names, TABLE_COUNT, &env), 0);
    fill();
    chunk_count = 0;
}

static void tear_down(void)
{
    for (size_t i = 0; i < chunk_count; i++)
        buffer_fini(&chunks[i]);
    env_free(env);
    ck_assert_int_eq(env_remove(state), 0);
    ck_assert_int_eq(env_remove(incoming), 0);
    ck_assert_int_eq(rmdir(home), 0);
}

static uint64_t hash_of(struct env *of)
{
    scope(txn_abort) struct txn *txn = NULL;
    uint64_t hash;

    ck_assert_int_eq(env_read(of, &txn), 0);
    ck_assert_int_eq(table_hash(txn, &hash), 0);
    return hash;
}

static void read_all(void)
{
    scope(snapshot_reader_free) struct snapshot_reader *reader = NULL;
    struct snapshot_position position = {0}, next = {0};
    scope(buffer_fini) struct buffer again = {0};
    bool last = false;

    ck_assert_int_eq(snapshot_reader_open(env, &reader), 0);
    ck_assert_uint_eq(snapshot_reader_index(reader), 41);
    while (!last) {
        struct buffer *chunk = &chunks[chunk_count];

        ck_assert_uint_lt(chunk_count, CHUNKS_MAX);
        ck_assert_int_eq(snapshot_read(reader, &position, CHUNK, chunk, &next, &last), 0);
        buffer_clear(&again); /* Reading the same position again gives the same chunk. */
        ck_assert_int_eq(snapshot_read(reader, &position, CHUNK, &again, &next, &last), 0);
        ck_assert_uint_eq(again.len, chunk->len);
        ck_assert_mem_eq(again.base, chunk->base, again.len);
        position = next;
        chunk_count++;
    }
    ck_assert_uint_gt(chunk_count, 20);
}

static int write_chunk(struct snapshot_writer *writer, size_t i)
{
    return snapshot_write(writer, (struct bytes){chunks[i].base, chunks[i].len},
                          crc32c(0, chunks[i].base, chunks[i].len));
}

static struct snapshot_writer *open_writer(void)
{
    struct snapshot_writer *writer = NULL;

    ck_assert_int_eq(env_remove(incoming), 0);
    ck_assert_int_eq(mkdir(incoming, 0700), 0);
    ck_assert_int_eq(snapshot_writer_open(incoming, MAP, false, NULL, &writer), 0);
    return writer;
}

TEST(an_image_is_the_state)
{
    scope(snapshot_writer_free) struct snapshot_writer *writer = open_writer();
    scope(env_free) struct env *restored = NULL;
    struct log_applied applied;
    struct bytes configuration;

    read_all();
    for (size_t i = 0; i < chunk_count; i++)
        ck_assert_int_eq(write_chunk(writer, i), 0);
    ck_assert_int_eq(snapshot_finish(writer, &restored), 0);
    ck_assert_uint_eq(hash_of(restored), hash_of(env));
    scope(txn_abort) struct txn *txn = NULL;
    ck_assert_int_eq(env_read(restored, &txn), 0);
    ck_assert_int_eq(log_applied_get(txn, &applied), 0);
    ck_assert_uint_eq(applied.index, 41);
    ck_assert_uint_eq(applied.term, 3);
    ck_assert_uint_eq(applied.configuration_index, 2);
    ck_assert_int_eq(log_configuration_get(txn, &configuration), 0);
    ck_assert_mem_eq(configuration.base, "who", 3);
}

/* Such databases came with a newer version, and must not be used until all managers run it. */
TEST(a_snapshot_omits_trailing_empty_databases_for_older_programs)
{
    scope(snapshot_writer_free) struct snapshot_writer *writer = open_writer();
    scope(env_free) struct env *restored = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    struct bytes key, last;

    ck_assert_int_eq(env_write(env, &txn), 0);
    for (size_t db = TABLE_COUNT - 3; db < TABLE_COUNT; db++)
        while (txn_bounds(txn, db, &key, &last) == 0)
            ck_assert_int_eq(txn_del(txn, db, key), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    read_all();
    ck_assert_uint_le(chunks[0].base[9], TABLE_COUNT - 3);
    for (size_t i = 0; i < chunk_count; i++)
        ck_assert_int_eq(write_chunk(writer, i), 0);
    ck_assert_int_eq(snapshot_finish(writer, &restored), 0);
    ck_assert_uint_eq(hash_of(restored), hash_of(env));
}

TEST(it_is_as_of_when_reading_began)
{
    scope(snapshot_reader_free) struct snapshot_reader *reader = NULL;
    struct snapshot_position position = {0}, next;
    scope(buffer_fini) struct buffer chunk = {0};
    scope(txn_abort) struct txn *txn = NULL;
    bool last;

    ck_assert_int_eq(snapshot_reader_open(env, &reader), 0);
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(log_applied_put(txn, &(struct log_applied){99, 9, 9}), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    ck_assert_int_eq(snapshot_read(reader, &position, CHUNK, &chunk, &next, &last), 0);
    ck_assert_uint_eq(chunk.base[17], 41);
    ck_assert_int_eq(env_grow(env, 2 * MAP), 0);
    ck_assert_int_eq(snapshot_read(reader, &next, CHUNK, &chunk, &position, &last), -ESTALE);
}

TEST(a_missing_or_repeated_chunk_is_detected)
{
    read_all();
    for (size_t at = 0; at < chunk_count; at += at < 3 || at + 4 > chunk_count ? 1 : 5) {
        scope(snapshot_writer_free) struct snapshot_writer *left_out = open_writer();
        struct env *restored = NULL;
        int r = 0;

        for (size_t i = 0; r == 0 && i < chunk_count; i++)
            r = i == at ? 0 : write_chunk(left_out, i);
        if (r == 0)
            r = snapshot_finish(left_out, &restored);
        ck_assert(r == SNAPSHOT_BAD || r == SNAPSHOT_MISMATCH);
        ck_assert_ptr_null(restored);
        snapshot_writer_free(steal(left_out));
        left_out = open_writer();
        r = 0;
        for (size_t i = 0; r == 0 && i <= at; i++)
            r = write_chunk(left_out, i);
        ck_assert_int_eq(r, 0);
        ck_assert_int_eq(write_chunk(left_out, at), SNAPSHOT_BAD);
    }
}

/* Write all chunks with valid checksums and finish the snapshot. */
static int write_all_chunks(void)
{
    scope(snapshot_writer_free) struct snapshot_writer *writer = open_writer();
    scope(env_free) struct env *restored = NULL;
    int r = 0;

    for (size_t i = 0; r == 0 && i < chunk_count; i++)
        r = write_chunk(writer, i);
    if (r == 0)
        r = snapshot_finish(writer, &restored);
    ck_assert(r == 0 || !restored);
    return r;
}

TEST(swapped_chunks_are_detected)
{
    read_all();
    for (size_t i = 0; i + 1 < chunk_count; i++) {
        struct buffer other = chunks[i];
        int r;

        chunks[i] = chunks[i + 1];
        chunks[i + 1] = other;
        r = write_all_chunks();
        ck_assert(r == SNAPSHOT_BAD || r == SNAPSHOT_MISMATCH);
        chunks[i + 1] = chunks[i];
        chunks[i] = other;
    }
    ck_assert_int_eq(write_all_chunks(), 0);
}

TEST(a_truncated_snapshot_is_detected)
{
    size_t all;

    read_all();
    all = chunk_count;
    for (chunk_count = 0; chunk_count < all; chunk_count++)
        ck_assert_int_eq(write_all_chunks(), SNAPSHOT_BAD);
}

/* Drop a record in a way that leaves every chunk well formed. */
TEST(a_chunk_without_its_last_record_is_detected)
{
    struct buffer *chunk;
    size_t at = 1, last = 1, len;

    read_all();
    chunk = &chunks[chunk_count / 2];
    while (at < chunk->len) {
        last = at;
        at += 7 + ((size_t)chunk->base[at + 1] << 8) + chunk->base[at + 2] +
              be32_get(chunk->base + at + 3);
    }
    ck_assert_uint_eq(at, chunk->len);
    ck_assert_uint_gt(last, 1);
    len = chunk->len;
    chunk->len = last;
    ck_assert_int_eq(write_all_chunks(), SNAPSHOT_MISMATCH);
    chunk->len = len;
    chunk->base[len - 1] ^= 1; /* A byte of the last record's value. */
    ck_assert_int_eq(write_all_chunks(), SNAPSHOT_MISMATCH);
}

TEST(every_byte_of_the_end_counts)
{
    struct buffer *end;

    read_all();
    end = &chunks[chunk_count - 1];
    for (size_t i = 1; i < end->len; i++) {
        end->base[i] ^= 0x40;
        ck_assert_int_eq(write_all_chunks(), SNAPSHOT_MISMATCH);
        end->base[i] ^= 0x40;
    }
    ck_assert_int_eq(write_all_chunks(), 0);
    end->len--;
    ck_assert_int_eq(write_all_chunks(), SNAPSHOT_BAD);
}

TEST(a_changed_header_byte_is_detected)
{
    struct buffer *head = &chunks[0];

    read_all();
    for (size_t i = 10; i < head->len; i++) { /* Skip the version bytes. */
        head->base[i] ^= 1;
        ck_assert_int_eq(write_all_chunks(), SNAPSHOT_MISMATCH);
        head->base[i] ^= 1;
    }
}

TEST(any_bytes_end_in_a_result)
{
    struct rng rng;

    rng_seed(&rng, 5);
    read_all();
    for (int round = 0; round < 40; round++) {
        scope(snapshot_writer_free) struct snapshot_writer *writer = open_writer();
        size_t bad = rng_next(&rng) % chunk_count;
        struct buffer *chunk = &chunks[bad];
        size_t at = rng_next(&rng) % chunk->len;
        uint8_t before = chunk->base[at];
        uint32_t crc = crc32c(0, chunk->base, chunk->len);
        struct env *restored = NULL;
        int r = 0;

        for (size_t i = 0; i < bad; i++)
            ck_assert_int_eq(write_chunk(writer, i), 0);
        chunk->base[at] = (uint8_t)(before + 1 + rng_next(&rng) % 255);
        ck_assert_int_eq(snapshot_write(writer, (struct bytes){chunk->base, chunk->len}, crc),
                         SNAPSHOT_BAD);
        for (size_t i = bad; r == 0 && i < chunk_count; i++)
            r = write_chunk(writer, i); /* With a valid checksum. */
        chunk->base[at] = before;
        if (r == 0)
            r = snapshot_finish(writer, &restored);
        ck_assert(r == SNAPSHOT_BAD || r == SNAPSHOT_MISMATCH);
        ck_assert_ptr_null(restored);
    }
}

TEST(a_position_that_is_none_is_refused)
{
    scope(snapshot_reader_free) struct snapshot_reader *reader = NULL;
    struct snapshot_position position = {.len = 13, .at = {200}}, next;
    scope(buffer_fini) struct buffer chunk = {0};
    bool last;

    ck_assert_int_eq(snapshot_reader_open(env, &reader), 0);
    ck_assert_int_eq(snapshot_read(reader, &position, CHUNK, &chunk, &next, &last), SNAPSHOT_BAD);
    position = (struct snapshot_position){.len = 5, .at = {1}};
    ck_assert_int_eq(snapshot_read(reader, &position, CHUNK, &chunk, &next, &last), SNAPSHOT_BAD);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
