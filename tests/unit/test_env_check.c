/*
 * Tests for byte-level corruption of stored data: a read returns the original record or an error.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/api/state/verify.h"
#include "server/base/endian.h"
#include "server/base/mem.h"
#include "storage/env/env.h"
#include "storage/env/env_checksum.h"
#include "storage/verify_records.h"
#include "tests/unit/cases.h"

enum { MAP = 4 << 20, RECORDS = 40, PAGE = 4096 };

static char dir[40];
static struct env *env;

static struct bytes text(const char *s)
{
    return (struct bytes){s, strlen(s)};
}

static void open_env(void)
{
    ck_assert_int_eq(env_open(dir, MAP, table_names, TABLE_COUNT, &env), 0);
}

static struct bytes name_of(char out[24], int number)
{
    snprintf(out, 24, "record-%02d", number);
    return text(out);
}

static void set_up(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    char name[24];

    strcpy(dir, "/dev/shm/check-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    open_env();
    ck_assert_int_eq(env_write(env, &txn), 0);
    for (int i = 0; i < RECORDS; i++) {
        struct bytes key = name_of(name, i);

        ck_assert_int_eq(txn_put(txn, TABLE_CLUSTER, key, key), 0);
        ck_assert_int_eq(txn_put(txn, TABLE_CLUSTER_NAME, key, (struct bytes){"", 0}), 0);
    }
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

static void tear_down(void)
{
    env_free(env);
    env = NULL;
    ck_assert_int_eq(env_remove(dir), 0);
}

/* Find the offsets of `what` in the data file. Return how many were found. */
static size_t find(const char *what, off_t out[], size_t max_count)
{
    char *path = mem_format("%s/data.mdb", dir);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat stat;
    size_t count = 0;
    char *all;

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(fstat(fd, &stat), 0);
    all = mem_zeroed(1, (size_t)stat.st_size);
    ck_assert_int_eq(read(fd, all, (size_t)stat.st_size), stat.st_size);
    for (off_t at = 0; at + (off_t)strlen(what) <= stat.st_size && count < max_count; at++)
        if (memcmp(all + at, what, strlen(what)) == 0)
            out[count++] = at;
    close(fd);
    free(all);
    free(path);
    return count;
}

/* Flip a bit in the data file, which must be closed. */
static void flip_bit(off_t at, unsigned bit)
{
    char *path = mem_format("%s/data.mdb", dir);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    uint8_t byte;

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(pread(fd, &byte, 1, at), 1);
    byte ^= (uint8_t)(1u << bit);
    ck_assert_int_eq(pwrite(fd, &byte, 1, at), 1);
    close(fd);
    free(path);
}

/* Read `name` from a database and return the result code. */
static int read_one(size_t db, const char *name)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct bytes value;
    int r;

    ck_assert_int_eq(env_read(env, &txn), 0);
    r = txn_get(txn, db, text(name), &value);
    if (r == 0 && db == TABLE_CLUSTER)
        ck_assert_mem_eq(value.base, name, value.len);
    return r;
}

static int walk(size_t db)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r;

    ck_assert_int_eq(env_read(env, &txn), 0);
    ck_assert_int_eq(cursor_open(txn, db, &cursor), 0);
    r = cursor_seek(cursor, (struct bytes){0}, &key, &value);
    while (r == 0)
        r = cursor_next(cursor, &key, &value);
    return r;
}

static char *verify(size_t batch_size)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct verify_records at = {0};
    char *problem = NULL;

    ck_assert_int_eq(env_read(env, &txn), 0);
    while (at.table < TABLE_COUNT && !problem)
        ck_assert_int_eq(verify_records(&at, txn, batch_size, &problem), 0);
    return problem;
}

TEST(an_intact_environment_passes_verification_in_any_batch_size)
{
    ck_assert_int_eq(read_one(TABLE_CLUSTER, "record-07"), 0);
    ck_assert_int_eq(read_one(TABLE_CLUSTER, "record-"), ENV_ABSENT);
    ck_assert_int_eq(read_one(TABLE_CLUSTER, "z"), ENV_ABSENT);
    ck_assert_int_eq(read_one(TABLE_SERVICE, "record-07"), ENV_ABSENT);
    ck_assert_int_eq(walk(TABLE_CLUSTER), ENV_ABSENT);
    for (size_t most = 1; most < 3 * RECORDS; most++)
        ck_assert_ptr_null(verify(most));
}

/* Keys, values and checksums: flip bits at every place where the name occurs. */
TEST(a_record_with_any_bit_flipped_is_detected)
{
    off_t places[8];
    size_t count = find("record-17", places, 8);

    ck_assert_uint_ge(count, 3); /* Two keys and a value, and possibly stale copies. */
    env_free(env);
    for (size_t i = 0; i < count; i++) {
        for (off_t at = places[i]; at < places[i] + 9; at++) {
            int a, b;

            flip_bit(at, (unsigned)at % 7);
            open_env();
            a = read_one(TABLE_CLUSTER, "record-17");
            b = read_one(TABLE_CLUSTER_NAME, "record-17");
            /* It must never be reported as absent. */
            ck_assert_msg(a == 0 || a == -EUCLEAN, "%d", a);
            ck_assert_msg(b == 0 || b == -EUCLEAN, "%d", b);
            if (a < 0 || b < 0) {
                char *problem = verify(7);

                ck_assert_int_eq(walk(a < 0 ? TABLE_CLUSTER : TABLE_CLUSTER_NAME), -EUCLEAN);
                ck_assert_ptr_nonnull(problem);
                ck_assert_ptr_nonnull(
                    strstr(problem, a < 0 ? "database cluster:" : "cluster_name"));
                free(problem);
            }
            env_free(env);
            flip_bit(at, (unsigned)at % 7);
        }
    }
    open_env();
    ck_assert_ptr_null(verify(7));
}

/* This includes the first and last entries, which define the log's bounds. */
TEST(a_damaged_entry_is_named_wherever_it_is)
{
    char name[24];
    scope(txn_abort) struct txn *txn = NULL;

    ck_assert_int_eq(env_write(env, &txn), 0);
    for (uint64_t i = 5; i < 8; i++) {
        snprintf(name, sizeof name, "payload-%d", (int)i);
        ck_assert_int_eq(log_append(txn, i, &(struct log_entry){1, 2, text(name)}), 0);
    }
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    env_free(env);
    for (uint64_t i = 5; i < 8; i++) {
        struct storage_report report;
        uint64_t damaged = 0;
        off_t place;

        snprintf(name, sizeof name, "payload-%d", (int)i);
        ck_assert_uint_eq(find(name, &place, 1), 1);
        flip_bit(place, 3);
        open_env();
        ck_assert_int_eq(env_read(env, &txn), 0);
        ck_assert_int_eq(log_verify(txn, &damaged), -EUCLEAN);
        ck_assert_uint_eq(damaged, i);
        ck_assert_int_eq(storage_verify(txn, &report), 0);
        ck_assert_uint_eq(report.damaged_entry, i);
        storage_report_fini(&report);
        txn_abort(steal(txn));
        env_free(env);
        flip_bit(place, 3);
    }
    open_env();
}

/* A page whose header understates its record count loses records without damaging any. */
/* Change a page's record count by `records`. Each record adds two to the `lower` field of the page
 * header. */
static void adjust_record_count(off_t page, int records)
{
    enum { LOWER_AT = 12 };
    char *path = mem_format("%s/data.mdb", dir);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    uint16_t lower;

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(pread(fd, &lower, sizeof lower, page + LOWER_AT), sizeof lower);
    lower = (uint16_t)(lower + 2 * records);
    ck_assert_int_eq(pwrite(fd, &lower, sizeof lower, page + LOWER_AT), sizeof lower);
    close(fd);
    free(path);
}

TEST(unreachable_records_are_detected)
{
    off_t places[8];
    size_t count = find("record-39", places, 8), reported = 0;

    env_free(env);
    for (size_t i = 0; i < count; i++) {
        off_t page = places[i] / PAGE * PAGE;
        char *problem;

        adjust_record_count(page, -1);
        open_env();
        problem = verify(1000);
        reported += problem != NULL;
        free(problem);
        env_free(env);
        adjust_record_count(page, 1);
    }
    ck_assert_uint_ge(reported, 1);
    open_env();
}

/* Zero all but the two meta pages of the open environment, and begin a read. */
static struct txn *read_zeroed_pages(void)
{
    char *path = mem_format("%s/data.mdb", dir);
    struct txn *txn;

    ck_assert_int_eq(truncate(path, (off_t)2 * PAGE), 0);
    ck_assert_int_eq(truncate(path, MAP), 0);
    free(path);
    ck_assert_int_eq(env_read(env, &txn), 0);
    return txn;
}

TEST(a_lookup_reports_zeroed_pages_as_corruption)
{
    scope(txn_abort) struct txn *txn = read_zeroed_pages();
    struct bytes value;

    ck_assert_int_eq(txn_get(txn, TABLE_CLUSTER, text("record-00"), &value), -EUCLEAN);
}

TEST(a_count_reports_zeroed_pages_as_corruption)
{
    scope(txn_abort) struct txn *txn = read_zeroed_pages();
    size_t count;

    ck_assert_int_eq(txn_count(txn, TABLE_CLUSTER, &count), -EUCLEAN);
}

TEST(bounds_report_zeroed_pages_as_corruption)
{
    scope(txn_abort) struct txn *txn = read_zeroed_pages();
    struct bytes first, last;

    ck_assert_int_eq(txn_bounds(txn, TABLE_CLUSTER, &first, &last), -EUCLEAN);
}

TEST(a_record_under_another_key_or_in_another_database_is_none)
{
    uint8_t stored[16];
    struct bytes value;

    env_checksum_put(stored, 3, text("a"), text("value"));
    ck_assert_int_eq(env_checksum_verify(3, text("a"), (struct bytes){stored, 9}, &value), 0);
    ck_assert_uint_eq(value.len, 5);
    ck_assert_int_eq(env_checksum_verify(4, text("a"), (struct bytes){stored, 9}, &value),
                     -EUCLEAN);
    ck_assert_int_eq(env_checksum_verify(3, text("b"), (struct bytes){stored, 9}, &value),
                     -EUCLEAN);
    ck_assert_int_eq(env_checksum_verify(3, text("a"), (struct bytes){stored, 8}, &value),
                     -EUCLEAN);
    ck_assert_int_eq(env_checksum_verify(3, text("a"), (struct bytes){stored, 3}, &value),
                     -EUCLEAN);
}

/* Create a database with plain LMDB, in the format used before checksums. */
static void make_unchecked(void)
{
    MDB_env *mdb;
    MDB_txn *txn;
    MDB_dbi dbi;
    MDB_val key = {1, "a"}, value = {3, "old"};

    ck_assert_int_eq(mdb_env_create(&mdb), 0);
    ck_assert_int_eq(mdb_env_set_maxdbs(mdb, 4), 0);
    ck_assert_int_eq(mdb_env_open(mdb, dir, 0, 0600), 0);
    ck_assert_int_eq(mdb_txn_begin(mdb, NULL, 0, &txn), 0);
    ck_assert_int_eq(mdb_dbi_open(txn, table_names[TABLE_CLUSTER], MDB_CREATE, &dbi), 0);
    ck_assert_int_eq(mdb_put(txn, dbi, &key, &value, 0), 0);
    ck_assert_int_eq(mdb_txn_commit(txn), 0);
    mdb_env_close(mdb);
}

TEST(an_environment_without_checksums_is_refused)
{
    env_free(steal(env));
    ck_assert_int_eq(env_remove(dir), 0);
    ck_assert_int_eq(mkdir(dir, 0700), 0);
    make_unchecked();
    ck_assert_int_eq(env_open(dir, MAP, table_names, TABLE_COUNT, &env), -EUCLEAN);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
