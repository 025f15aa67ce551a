/*
 * Test verification of a manager's storage: each kind of corruption is found and named, and
 * verifying changes nothing.
 */
#include <check.h>
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/api/state/apply.h"
#include "server/api/state/verify.h"
#include "server/base/endian.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

enum { ENTRIES = 5 };

static char dir[32];
static struct env *env;
static struct txn *txn;
static struct storage_report report;

static void append(uint64_t index, const char *name)
{
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__CreateCluster body = COMMAND__CREATE_CLUSTER__INIT;
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    struct log_entry entry = {.term = 1, .type = 1};
    struct changes changes = {0};
    uint8_t packed[256];

    request.cluster_name = (char *)name;
    body.request = &request;
    command.time_ms = 1700000000000;
    command.body_case = COMMAND__COMMAND__BODY_CREATE_CLUSTER;
    command.create_cluster = &body;
    entry.data = (struct bytes){packed, command__command__pack(&command, packed)};
    ck_assert_int_eq(log_append(txn, index, &entry), 0);
    ck_assert_int_eq(apply(txn, index, entry.data, &changes, NULL), 0);
    changes_fini(&changes);
}

static void set_up(void)
{
    snprintf(dir, sizeof dir, "/tmp/verify-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(env_open(dir, 16 << 20, table_names, TABLE_COUNT, &env), 0);
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(log_format(txn), 0);
    ck_assert_int_eq(log_owner(txn, 7), 0);
    ck_assert_int_eq(log_vote_put(txn, &(struct log_vote){.term = 3, .voted_for = 7}), 0);
    for (uint64_t i = 1; i <= ENTRIES; i++) {
        char *name = mem_format("c%d", (int)i);

        append(i, name);
        free(name);
    }
    ck_assert_int_eq(log_applied_put(txn, &(struct log_applied){.index = ENTRIES, .term = 1}), 0);
    report = (struct storage_report){0};
}

static void tear_down(void)
{
    storage_report_fini(&report);
    txn_abort(txn);
    env_free(env);
    ck_assert_int_eq(env_remove(dir), 0);
}

static void ck_assert_problem(const char *problem)
{
    ck_assert_int_eq(storage_verify(txn, &report), 0);
    ck_assert_ptr_nonnull(report.problem);
    ck_assert_str_eq(report.problem, problem);
}

TEST(an_intact_store_passes_verification)
{
    ck_assert_int_eq(storage_verify(txn, &report), 0);
    ck_assert_msg(!report.problem, "%s", report.problem);
    ck_assert_uint_eq(report.identity.format, LOG_FORMAT);
    ck_assert_uint_eq(report.identity.owner, 7);
    ck_assert_uint_eq(report.vote.term, 3);
    ck_assert_uint_eq(report.log_first, 1);
    ck_assert_uint_eq(report.log_last, ENTRIES);
    ck_assert_uint_eq(report.applied.index, ENTRIES);
    ck_assert_uint_eq(report.records[TABLE_CLUSTER], ENTRIES);
    ck_assert_uint_eq(report.damaged_entry, 0);
}

TEST(a_log_that_was_emptied_into_the_tables_is_whole)
{
    ck_assert_int_eq(log_truncate(txn, 1), 0);
    ck_assert_int_eq(storage_verify(txn, &report), 0);
    ck_assert_ptr_null(report.problem);
    ck_assert_uint_eq(report.log_last, 0);
}

static struct bytes key_of(uint8_t key[8], uint64_t index)
{
    be64_put(key, index);
    return (struct bytes){key, 8};
}

/* The checksum covers every bit of an entry. */
TEST(an_entry_with_any_bit_turned_is_named)
{
    uint8_t key[8], copy[256];
    struct bytes value;
    size_t len;

    ck_assert_int_eq(txn_get(txn, TABLE_LOG, key_of(key, 3), &value), 0);
    len = value.len;
    ck_assert_uint_le(len, sizeof copy);
    memcpy(copy, value.base, len);
    for (size_t bit = 0; bit < len * 8; bit++) {
        copy[bit / 8] ^= (uint8_t)(1u << bit % 8);
        ck_assert_int_eq(txn_put(txn, TABLE_LOG, key_of(key, 3), (struct bytes){copy, len}), 0);
        ck_assert_problem("log entry 3: checksum mismatch");
        ck_assert_uint_eq(report.damaged_entry, 3);
        storage_report_fini(&report);
        copy[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    ck_assert_int_eq(txn_put(txn, TABLE_LOG, key_of(key, 3), (struct bytes){copy, len}), 0);
    ck_assert_int_eq(storage_verify(txn, &report), 0);
    ck_assert_ptr_null(report.problem);
}

TEST(a_missing_entry_is_named)
{
    uint8_t key[8];

    ck_assert_int_eq(txn_del(txn, TABLE_LOG, key_of(key, 4)), 0);
    ck_assert_problem("log entry 4 is missing");
}

TEST(a_log_that_does_not_reach_the_tables_is_named)
{
    ck_assert_int_eq(log_truncate(txn, 3), 0);
    ck_assert_problem("the log ends at 2, before the tables' applied index 5");
}

TEST(a_gap_between_tables_and_log_is_named)
{
    struct log_entry entry = {.term = 1, .type = 2};

    ck_assert_int_eq(log_truncate(txn, 1), 0);
    ck_assert_int_eq(log_append(txn, 9, &entry), 0);
    ck_assert_problem("the log starts at 9, but the tables end at 5");
}

TEST(tables_that_contradict_themselves_are_named)
{
    ck_assert_int_eq(txn_del(txn, TABLE_CLUSTER_NAME, (struct bytes){"c2", 2}), 0);
    ck_assert_int_eq(storage_verify(txn, &report), 0);
    ck_assert_ptr_nonnull(report.problem);
    ck_assert_ptr_nonnull(strstr(report.problem, "the tables are inconsistent: "));
}

TEST(a_record_that_is_none_is_named)
{
    uint8_t key[8];

    ck_assert_int_eq(txn_put(txn, TABLE_CLUSTER, key_of(key, 2), (struct bytes){"\xff\xff", 2}), 0);
    ck_assert_problem("a table record cannot be read");
}

TEST(a_vote_of_the_wrong_size_is_named)
{
    ck_assert_int_eq(txn_put(txn, TABLE_META, (struct bytes){"vote", 4}, (struct bytes){"x", 1}),
                     0);
    ck_assert_problem("the Raft metadata cannot be read");
}

TEST(a_newer_format_is_not_judged)
{
    uint8_t value[8];
    char *expected =
        mem_format("it has format 99, but this version supports formats up to %d", LOG_FORMAT);

    be64_put(value, 99);
    ck_assert_int_eq(
        txn_put(txn, TABLE_META, (struct bytes){"format", 6}, (struct bytes){value, 8}), 0);
    ck_assert_problem(expected);
    free(expected);
}

static int each_line(void *context, struct bytes json)
{
    json_t *parsed = json_loadb(json.base, json.len, 0, NULL);
    size_t *lines = context;

    ck_assert_msg(parsed != NULL, "not JSON: %.*s", (int)json.len, (const char *)json.base);
    if (*lines < ENTRIES) {
        json_t *data = json_object_get(parsed, "data");
        json_t *request = json_object_get(json_object_get(data, "create_cluster"), "request");
        char *name = mem_format("c%d", (int)*lines + 1);

        ck_assert_int_eq(json_integer_value(json_object_get(parsed, "entry")),
                         (json_int_t)*lines + 1);
        ck_assert_str_eq(json_string_value(json_object_get(request, "cluster_name")), name);
        free(name);
    }
    json_decref(parsed);
    ++*lines;
    return 0;
}

TEST(everything_there_is_can_be_dumped)
{
    size_t lines = 0, records = 0;

    ck_assert_int_eq(storage_verify(txn, &report), 0);
    for (size_t i = 0; i < TABLE_COUNT; i++)
        records += report.records[i];
    ck_assert_int_eq(storage_dump(txn, each_line, &lines), 0);
    ck_assert_uint_eq(lines, records);
}

static int no_key(void *context, struct bytes json)
{
    bool *shown = context;

    ck_assert_ptr_null(memmem(json.base, json.len, "PRIVATE", 7));
    ck_assert_ptr_null(
        memmem(json.base, json.len, "50524956415445", 14)); /* The same in hexadecimal. */
    *shown = *shown || memmem(json.base, json.len, "(not shown)", 11);
    return 0;
}

TEST(the_authoritys_key_is_not_dumped)
{
    State__Settings settings = STATE__SETTINGS__INIT;
    uint8_t packed[256];
    bool shown = false;

    settings.region = "us-east-1";
    settings.ca_key = (ProtobufCBinaryData){7, (uint8_t *)"PRIVATE"};
    ck_assert_int_eq(txn_put(txn, TABLE_META, (struct bytes){"settings", 8},
                             (struct bytes){packed, state__settings__pack(&settings, packed)}),
                     0);
    ck_assert_int_eq(storage_dump(txn, no_key, &shown), 0);
    ck_assert(shown);
}

/* Read in another process, as LMDB requires, because the writer has the database open in this
 * one. */
TEST(verifying_beside_a_writer_changes_nothing)
{
    size_t used, map;
    int status;
    pid_t child;

    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    ck_assert_int_eq(env_write(env, &txn), 0);
    child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        struct env *other = NULL;
        struct txn *read = NULL;
        struct storage_report seen = {0};
        bool fine = env_open_readonly(dir, table_names, TABLE_COUNT, NULL, &other) == 0 &&
                    env_read(other, &read) == 0 && storage_verify(read, &seen) == 0 &&
                    !seen.problem && seen.records[TABLE_CLUSTER] == ENTRIES &&
                    txn_put(read, TABLE_META, (struct bytes){"x", 1}, (struct bytes){"y", 1}) < 0;

        _exit(fine ? 0 : 1);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
    env_size(env, &used, &map);
    ck_assert_uint_eq(map, 16 << 20);
    ck_assert_int_eq(storage_verify(txn, &report), 0);
    ck_assert_ptr_null(report.problem);
}

TEST(a_directory_without_state_is_absent)
{
    struct env *other = NULL;

    ck_assert_int_eq(
        env_open_readonly("/tmp/no-such-directory", table_names, TABLE_COUNT, NULL, &other),
        -ENOENT);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
