/*
 * Test the messages that an operator sees when a manager cannot start from its state.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/api/state/tables.h"
#include "server/base/endian.h"
#include "server/base/mem.h"
#include "server/manager/identity.h"
#include "server/manager/start_problem.h"
#include "storage/log.h"
#include "tests/unit/cases.h"

static char dir[40];
static struct env *env;

static void put(size_t table, const void *key, size_t key_len, const void *value, size_t len)
{
    scope(txn_abort) struct txn *txn = NULL;

    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(txn_put(txn, table, (struct bytes){key, key_len}, (struct bytes){value, len}),
                     0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

static void put_format(uint64_t format)
{
    uint8_t value[8];

    be64_put(value, format);
    put(TABLE_META, "format", 6, value, sizeof value);
}

static void set_up(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct log_entry entry = {.term = 1, .type = 2, .data = {"some", 4}};

    strcpy(dir, "/dev/shm/problem-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(env_open(dir, 16 << 20, table_names, TABLE_COUNT, &env), 0);
    ck_assert_int_eq(env_write(env, &txn), 0);
    for (uint64_t i = 5; i < 9; i++)
        ck_assert_int_eq(log_append(txn, i, &entry), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

static void tear_down(void)
{
    env_free(env);
    ck_assert_int_eq(env_remove(dir), 0);
}

static void ck_assert_message(int r, const char *expected)
{
    char *message = start_problem(env, r);

    ck_assert_msg(strstr(message, expected) != NULL, "said: %s", message);
    free(message);
}

TEST(a_damaged_entry_is_named_with_what_to_do)
{
    uint8_t key[8];

    be64_put(key, 7);
    put(TABLE_LOG, key, sizeof key, "not what was written", 20);
    ck_assert_message(-EUCLEAN, "log entry 7 is damaged: its checksum does not match");
    ck_assert_message(-EUCLEAN, "join them again");
    ck_assert_message(-EUCLEAN, "restore a backup");
}

TEST(a_missing_entry_is_named)
{
    scope(txn_abort) struct txn *txn = NULL;
    uint8_t key[8];

    be64_put(key, 6);
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(txn_del(txn, TABLE_LOG, (struct bytes){key, sizeof key}), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    ck_assert_message(-EUCLEAN, "log entry 6 is damaged");
}

TEST(damage_outside_the_log_is_reported_as_damaged_content)
{
    ck_assert_message(-EUCLEAN, "its content is damaged; if other managers are healthy");
}

TEST(newer_and_older_formats_have_distinct_messages)
{
    struct manager_identity self;
    int r;

    put_format(LOG_FORMAT + 7);
    r = manager_identity_load(env, &self);
    ck_assert_int_eq(r, -EPROTONOSUPPORT);
    ck_assert_message(r, "the state has format 9, written by a newer version");
    put_format(1);
    r = manager_identity_load(env, &self);
    ck_assert_int_eq(r, -EPROTOTYPE);
    ck_assert_message(r, "the state has format 1, written by an older version");
    ck_assert_message(r, "this version reads format 2");
}

TEST(only_a_wrong_owner_is_reported_as_another_managers_state)
{
    scope(txn_abort) struct txn *txn = NULL;

    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(log_owner(txn, 1), 0);
    ck_assert_message(log_owner(txn, 2), "it is the state of another manager");
    ck_assert_message(-EPERM, "Operation not permitted");
}

TEST(errors_have_messages_without_an_open_database)
{
    struct env *was = env;

    env = NULL;
    ck_assert_message(-EUCLEAN, "its content is damaged");
    ck_assert_message(-EUSERS, "another process is using it");
    ck_assert_message(-EADDRNOTAVAIL,
                      "this machine has no such address: --bind is where this manager listens, "
                      "--advertise where others reach it");
    ck_assert_message(-EACCES, "Permission denied");
    ck_assert_message(-EIO, "Input/output error: the disk failed");
    env = was;
}

SUITE(.set_up = set_up, .tear_down = tear_down);
