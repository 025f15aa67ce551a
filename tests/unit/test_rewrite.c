/*
 * Test that a rewritten state keeps all the old data, including journaled writes, and that its
 * files contain no deleted data.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "storage/databases.h"
#include "storage/env/seal.h"
#include "storage/files/directory.h"
#include "storage/log.h"
#include "storage/rewrite.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum { MAP = 16 << 20, JOURNAL_BYTES = 1 << 20, ENTRIES = 2000 };

static const char secret[] = "what was secret, and is removed";
static struct keyring *keys;
static struct env *env;

static int open_state(struct keyring *by)
{
    env_free(steal(env));
    return env_open_sealed(scratch_path("state"), MAP, table_names, TABLE_COUNT, by, &env);
}

static void set_up(void)
{
    scratch_make();
    ck_assert_int_eq(directory_make(scratch_path("state")), 0);
    keys = keyring_new();
    keyring_add(keys, 1, (const uint8_t[SEAL_KEY_BYTES]){7});
    ck_assert_int_eq(open_state(NULL), 0);
    ck_assert_int_eq(env_journal_enable(env, JOURNAL_BYTES), 0);
}

static void tear_down(void)
{
    env_free(steal(env));
    keyring_free(keys);
    scratch_remove();
}

static void append(struct txn *txn, uint64_t index)
{
    const struct log_entry entry = {1, 0, {secret, sizeof secret - 1}};

    ck_assert_int_eq(log_append(txn, index, &entry), 0);
}

static void fill(void)
{
    uint64_t removed;
    struct txn *txn;

    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(log_format(txn), 0);
    ck_assert_int_eq(log_owner(txn, 5), 0);
    for (uint64_t index = 1; index <= ENTRIES; index++)
        append(txn, index);
    ck_assert_int_eq(txn_commit(txn), 0);
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(log_trim(txn, ENTRIES / 2, ENTRIES, &removed), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
    ck_assert_int_eq(env_write(env, &txn), 0);
    append(txn, ENTRIES + 1);
    ck_assert_int_eq(txn_sync_journal(txn), 0);
    txn_abort(txn);
}

static void ck_has_all(void)
{
    uint64_t first, last, index;
    struct log_identity identity;
    struct log_entry entry;
    struct txn *txn;

    ck_assert_int_eq(env_read(env, &txn), 0);
    ck_assert_int_eq(log_identity_get(txn, &identity), 0);
    ck_assert_uint_eq(identity.owner, 5);
    ck_assert_int_eq(log_bounds(txn, &first, &last), 0);
    ck_assert_uint_eq(first, ENTRIES / 2 + 1);
    ck_assert_uint_eq(last, ENTRIES + 1);
    ck_assert_int_eq(log_verify(txn, &index), 0);
    ck_assert_int_eq(log_get(txn, last, &entry), 0);
    ck_assert_mem_eq(entry.data.base, secret, entry.data.len);
    txn_abort(txn);
}

static bool file_has_secret(const char *name)
{
    int fd = open(scratch_path(name), O_RDONLY | O_CLOEXEC);
    struct stat found = {0};
    char *file;
    bool there;

    if (fd < 0)
        return false;
    ck_assert_int_eq(fstat(fd, &found), 0);
    file = mem_zeroed(1, (size_t)found.st_size);
    ck_assert_int_eq(read(fd, file, (size_t)found.st_size), found.st_size);
    close(fd);
    there = memmem(file, (size_t)found.st_size, secret, sizeof secret - 1) != NULL;
    free(file);
    return there;
}

TEST(it_is_encrypted_and_decrypted)
{
    fill();
    ck_assert(file_has_secret("state/data.mdb") && file_has_secret("state/journal"));
    ck_assert_int_eq(state_rewrite(env, scratch_path("incoming"), keys), 0);
    ck_assert_ptr_eq(env_keys(env), keys);
    ck_has_all();
    ck_assert(!file_has_secret("state/data.mdb") && !file_has_secret("state/journal"));
    ck_assert_int_ne(access(scratch_path("incoming"), F_OK), 0);
    ck_assert_int_eq(open_state(NULL), -ENOKEY);
    ck_assert_int_eq(open_state(keys), 0);
    ck_has_all();
    ck_assert_int_eq(state_rewrite(env, scratch_path("incoming"), NULL), 0);
    ck_assert_int_eq(open_state(NULL), 0);
    ck_has_all();
}

TEST(its_key_is_changed)
{
    scope(keyring_free) struct keyring *next = keyring_new();

    fill();
    ck_assert_int_eq(state_rewrite(env, scratch_path("incoming"), keys), 0);
    keyring_add(next, 2, (const uint8_t[SEAL_KEY_BYTES]){8});
    ck_assert_int_eq(state_rewrite(env, scratch_path("incoming"), next), 0);
    ck_has_all();
    ck_assert_int_eq(open_state(next), 0);
    ck_has_all();
    env_free(steal(env));
}

/* The state needs several transactions, and the disk has space only for the first. */
TEST(a_rewrite_that_fails_midway_changes_nothing_and_can_be_repeated)
{
    static const char value[1 << 20];
    struct rlimit limit = {5 << 20, RLIM_INFINITY};
    struct txn *txn;
    size_t count;

    ck_assert_int_eq(env_write(env, &txn), 0);
    for (uint8_t key = 1; key <= 6; key++)
        ck_assert_int_eq(txn_put(txn, TABLE_SECRET_VALUE, (struct bytes){&key, 1},
                                 (struct bytes){value, sizeof value}),
                         0);
    ck_assert_int_eq(txn_commit(txn), 0);
    fill();
    signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    ck_assert_int_lt(state_rewrite(env, scratch_path("incoming"), keys), 0);
    limit.rlim_cur = RLIM_INFINITY;
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    ck_assert_int_ne(access(scratch_path("incoming"), F_OK), 0);
    ck_assert_ptr_null(env_keys(env));
    ck_assert_int_eq(state_rewrite(env, scratch_path("incoming"), keys), 0);
    ck_has_all();
    ck_assert_int_eq(env_read(env, &txn), 0);
    ck_assert_int_eq(txn_count(txn, TABLE_SECRET_VALUE, &count), 0);
    ck_assert_uint_eq(count, 6);
    txn_abort(txn);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
