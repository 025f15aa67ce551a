/*
 * Tests for an encrypted environment: it reads like any other, and no file contains a stored value
 * in plaintext.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "storage/env/env.h"
#include "storage/env/journal.h"
#include "storage/env/seal.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum { FRUIT, STONES, MAP = 4 << 20, JOURNAL_BYTES = 1 << 16 };

static const char *const names[] = {"fruit", "stones"};
static const char secret[] = "the text of a secret";
static struct keyring *keys;
static struct env *env;

static struct bytes text(const char *string)
{
    return (struct bytes){string, strlen(string)};
}

static int reopen(struct keyring *keyring)
{
    env_free(steal(env));
    return env_open_sealed(scratch, MAP, names, 2, keyring, &env);
}

static void set_up(void)
{
    scratch_make();
    keys = keyring_new();
    keyring_add(keys, 1, (const uint8_t[SEAL_KEY_BYTES]){7});
    ck_assert_int_eq(reopen(keys), 0);
    ck_assert_int_eq(env_journal_enable(env, JOURNAL_BYTES), 0);
}

static void tear_down(void)
{
    env_free(steal(env));
    keyring_free(keys);
    scratch_remove();
}

static void put(const char *key, const char *value)
{
    struct txn *txn;

    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(txn_put(txn, FRUIT, text(key), text(value)), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
}

static void ck_reads(struct txn *txn, const char *key, const char *value)
{
    struct bytes got;

    ck_assert_int_eq(txn_get(txn, FRUIT, text(key), &got), 0);
    ck_assert_uint_eq(got.len, strlen(value));
    ck_assert_mem_eq(got.base, value, got.len);
}

static bool file_contains(const char *name, const char *what)
{
    int fd = open(scratch_path(name), O_RDONLY | O_CLOEXEC);
    struct stat found;
    char *file;
    bool is_present;

    ck_assert_int_eq(fstat(fd, &found), 0);
    file = mem_zeroed(1, (size_t)found.st_size + 1);
    ck_assert_int_eq(read(fd, file, (size_t)found.st_size), found.st_size);
    close(fd);
    is_present = memmem(file, (size_t)found.st_size, what, strlen(what)) != NULL;
    free(file);
    return is_present;
}

TEST(encrypted_values_are_read_back_after_reopening)
{
    struct bytes key, value, other;
    struct cursor *cursor;
    struct txn *txn;

    put("apple", secret);
    put("pear", "");
    put("plum", "p");
    ck_assert_int_eq(reopen(keys), 0);
    ck_assert_ptr_eq(env_keys(env), keys);
    ck_assert_int_eq(env_read(env, &txn), 0);
    ck_reads(txn, "apple", secret);
    ck_reads(txn, "pear", "");
    ck_reads(txn, "plum", "p");
    ck_assert_int_eq(txn_get(txn, FRUIT, text("fig"), &value), ENV_ABSENT);
    ck_assert_int_eq(txn_peek(txn, FRUIT, text("apple"), &value), 0);
    ck_assert_int_eq(cursor_open(txn, FRUIT, &cursor), 0);
    ck_assert_int_eq(cursor_seek(cursor, text("p"), &key, &other), 0);
    ck_assert_int_eq(cursor_next(cursor, &key, &other), 0);
    ck_assert_mem_eq(other.base, "p", 1);
    ck_assert_mem_eq(value.base, secret, value.len);
    cursor_close(cursor);
    txn_abort(txn);
}

TEST(values_outlive_other_reads)
{
    struct bytes apple, plum;
    struct txn *txn;

    put("apple", secret);
    put("plum", "a plum's text");
    ck_assert_int_eq(env_read(env, &txn), 0);
    ck_assert_int_eq(txn_get(txn, FRUIT, text("apple"), &apple), 0);
    ck_assert_int_eq(txn_get(txn, FRUIT, text("plum"), &plum), 0);
    ck_assert_mem_eq(apple.base, secret, apple.len);
    txn_abort(txn);
}

TEST(no_file_has_the_text)
{
    struct txn *txn;

    put("apple", secret);
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(txn_put_journaled(txn, FRUIT, text("pear"), text(secret)), 0);
    ck_assert_int_eq(txn_sync_journal(txn), 0);
    txn_abort(txn);
    ck_assert(file_contains("data.mdb", "apple"));
    ck_assert(!file_contains("data.mdb", secret));
    ck_assert(!file_contains("journal", secret));
    ck_assert(!file_contains("journal", "pear"));
    ck_assert_int_eq(reopen(keys), 0);
    /* The transaction starts with the journaled writes. */
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_reads(txn, "pear", secret);
    txn_abort(txn);
}

TEST(numbers_stay_as_they_are)
{
    struct txn *txn;

    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(txn_put_plain(txn, FRUIT, text("count"), text("12345678")), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
    ck_assert(file_contains("data.mdb", "12345678"));
    ck_assert_int_eq(env_read(env, &txn), 0);
    ck_reads(txn, "count", "12345678");
    txn_abort(txn);
}

TEST(without_its_keys_it_does_not_open)
{
    put("apple", secret);
    ck_assert_int_eq(reopen(NULL), -ENOKEY);
    ck_assert_int_eq(env_open_readonly(scratch, names, 2, NULL, &env), -ENOKEY);
    ck_assert_int_eq(env_open_readonly(scratch, names, 2, keys, &env), 0);
}

/* Versions such as 0.1.0 check this header first, and would open a version 1 journal. */
TEST(an_encrypted_journal_has_a_version_that_older_programs_refuse)
{
    uint8_t head[12];
    int fd = open(scratch_path("journal"), O_RDONLY | O_CLOEXEC);

    ck_assert_int_eq(read(fd, head, sizeof head), sizeof head);
    close(fd);
    ck_assert_mem_eq(head, "caisjrnl\0\0\0\2", sizeof head);
}

TEST(other_keys_read_nothing)
{
    scope(keyring_free) struct keyring *others = keyring_new();
    struct bytes value;
    struct txn *txn;

    put("apple", secret);
    keyring_add(others, 2, (const uint8_t[SEAL_KEY_BYTES]){7});
    ck_assert_int_eq(reopen(others), 0);
    ck_assert_int_eq(env_read(env, &txn), 0);
    ck_assert_int_eq(txn_get(txn, FRUIT, text("apple"), &value), -ENOKEY);
    txn_abort(txn);
    env_free(steal(env));
}

TEST(a_plain_one_stays_plain)
{
    struct txn *txn;

    env_free(steal(env));
    ck_assert_int_eq(unlink(scratch_path("data.mdb")), 0);
    ck_assert_int_eq(unlink(scratch_path("journal")), 0);
    ck_assert_int_eq(reopen(NULL), 0);
    put("apple", secret);
    ck_assert_int_eq(reopen(keys), 0);
    ck_assert_ptr_null(env_keys(env));
    put("pear", secret);
    ck_assert_int_eq(reopen(NULL), 0);
    ck_assert_int_eq(env_read(env, &txn), 0);
    ck_reads(txn, "apple", secret);
    ck_reads(txn, "pear", secret);
    txn_abort(txn);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
