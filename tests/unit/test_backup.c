/*
 * Test that a restore reproduces the state, and that any damage to a backup file is reported.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/level/level.h"
#include "server/api/state/apply.h"
#include "server/api/state/tables.h"
#include "server/api/state/verify.h"
#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/mem.h"
#include "storage/backup.h"
#include "tests/unit/cases.h"

enum { MAP = 64 << 20, INDEX = 5, TERM = 3, DIGEST = 32 };

static char home[40], source[64], target[64];
static struct env *env;
static struct buffer file;
static struct backup_report report;

/* ---- a state and its in-memory backup */

static void apply_cluster(struct txn *txn, uint64_t index)
{
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__CreateCluster body = COMMAND__CREATE_CLUSTER__INIT;
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    struct changes changes = {0};
    uint8_t packed[256];
    char name[16];

    snprintf(name, sizeof name, "c%d", (int)index);
    request.cluster_name = name;
    body.request = &request;
    command.time_ms = 1700000000000;
    command.body_case = COMMAND__COMMAND__BODY_CREATE_CLUSTER;
    command.create_cluster = &body;
    ck_assert_int_eq(apply(txn, index,
                           (struct bytes){packed, command__command__pack(&command, packed)},
                           &changes, NULL),
                     0);
    changes_fini(&changes);
}

static void fill(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct log_head head = {
        .owner = 7, .cluster = "blue", .record = "me", .vote = {9, 7}, .applied = {INDEX, TERM, 2}};
    struct log_entry entry = {.term = TERM, .type = 2};

    head.configuration = (struct bytes){"who", 3};
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(log_install(txn, &head), 0);
    for (uint64_t i = 1; i <= INDEX; i++)
        apply_cluster(txn, i);
    ck_assert_int_eq(log_append(txn, INDEX, &entry), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

static int append_bytes(void *context, struct bytes bytes)
{
    buffer_append(context, bytes.base, bytes.len);
    return 0;
}

static void set_up(void)
{
    snprintf(home, sizeof home, "/dev/shm/backup-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(home));
    snprintf(source, sizeof source, "%s/source", home);
    snprintf(target, sizeof target, "%s/target", home);
    ck_assert_int_eq(mkdir(source, 0700), 0);
    ck_assert_int_eq(env_open(source, MAP, table_names, TABLE_COUNT, &env), 0);
    fill();
    ck_assert_int_eq(backup_write(env, NULL, append_bytes, &file), 0);
}

static void remove_in(const char *dir)
{
    static const char *const names[] = {"data.mdb", "lock.mdb", "birth.mdb"};
    char path[128];

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        snprintf(path, sizeof path, "%s/%s", dir, names[i]);
        unlink(path);
    }
    rmdir(dir);
}

static void remove_target(void)
{
    char path[96];

    snprintf(path, sizeof path, "%s/state", target);
    remove_in(path);
    remove_in(target);
}

static void tear_down(void)
{
    backup_report_fini(&report);
    buffer_fini(&file);
    file = (struct buffer){0};
    env_free(env);
    env = NULL;
    remove_target();
    remove_in(source);
    ck_assert_int_eq(rmdir(home), 0); /* Fails if any other file was left behind. */
}

/* Write the bytes to an anonymous file and return its descriptor. */
static int file_of(const void *base, size_t len)
{
    int fd = open(home, O_TMPFILE | O_RDWR, 0600);

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, base, len), (ssize_t)len);
    ck_assert_int_eq(lseek(fd, 0, SEEK_SET), 0);
    return fd;
}

static int verify(const void *base, size_t len)
{
    int fd = file_of(base, len);
    int r;

    backup_report_fini(&report);
    r = backup_verify(fd, (struct bytes){0}, &report);
    close(fd);
    return r;
}

static int restore(const void *base, size_t len)
{
    int fd = file_of(base, len);
    int r;

    backup_report_fini(&report);
    r = backup_restore(fd, target, (struct bytes){0}, (struct bytes){0}, storage_prepare_restored,
                       NULL, &report);
    close(fd);
    return r;
}

static uint64_t hash_of(struct env *environment)
{
    scope(txn_abort) struct txn *txn = NULL;
    uint64_t hash;

    ck_assert_int_eq(env_read(environment, &txn), 0);
    ck_assert_int_eq(table_hash(txn, &hash), 0);
    return hash;
}

static void ck_assert_bad(int r, const char *problem)
{
    ck_assert_int_eq(r, BACKUP_BAD);
    ck_assert_ptr_nonnull(report.problem);
    ck_assert_msg(!problem || strstr(report.problem, problem), "said: %s", report.problem);
}

/* Recompute the digest, so that the file passes the integrity check although its content is
 * wrong. */
static void update_digest(struct buffer *bytes)
{
    size_t covered = bytes->len - DIGEST;

    ck_assert_int_eq(
        EVP_Digest(bytes->base, covered, bytes->base + covered, NULL, EVP_sha256(), NULL), 1);
}

/* ---- intact backups */

TEST(an_intact_backup_passes_verification)
{
    ck_assert_int_eq(verify(file.base, file.len), 0);
    ck_assert_ptr_null(report.problem);
    ck_assert_str_eq(report.cluster, "blue");
    ck_assert_uint_eq(report.applied.index, INDEX);
    ck_assert_uint_eq(report.applied.term, TERM);
    ck_assert_uint_eq(report.bytes, file.len);
}

TEST(a_restored_state_equals_the_original)
{
    scope(env_free) struct env *restored = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    struct log_applied applied;
    struct log_vote vote;
    struct log_self self;
    const char *cluster;
    uint64_t first, last;
    char path[96];

    ck_assert_int_eq(restore(file.base, file.len), 0);
    snprintf(path, sizeof path, "%s/state", target);
    ck_assert_int_eq(env_open(path, MAP, table_names, TABLE_COUNT, &restored), 0);
    ck_assert_uint_eq(hash_of(restored), hash_of(env));
    ck_assert_int_eq(env_read(restored, &txn), 0);
    ck_assert_int_eq(log_applied_get(txn, &applied), 0);
    ck_assert_uint_eq(applied.index, INDEX);
    ck_assert_int_eq(log_bounds(txn, &first, &last), LOG_ABSENT);
    ck_assert_int_eq(log_vote_get(txn, &vote), 0);
    ck_assert_uint_eq(vote.term, TERM + BACKUP_TERMS);
    ck_assert_uint_eq(vote.voted_for, 0);
    ck_assert_int_eq(log_self_get(txn, &self), LOG_ABSENT);
    ck_assert_int_eq(log_restored_get(txn, &cluster), 0);
    ck_assert_str_eq(cluster, "blue");
}

TEST(an_environment_exchanged_meanwhile_ends_the_backup)
{
    scope(backup_free) struct backup *backup = NULL;
    scope(buffer_fini) struct buffer bytes = {0};

    ck_assert_int_eq(backup_open(env, NULL, &backup), 0);
    ck_assert_int_eq(backup_read(backup, &bytes), 0);
    ck_assert_int_eq(backup_read(backup, &bytes), 0);
    ck_assert_int_eq(env_grow(env, 2 * MAP), 0);
    ck_assert_int_eq(backup_read(backup, &bytes), -ESTALE);
    buffer_clear(&bytes);
    /* A restarted backup produces the same bytes. */
    ck_assert_int_eq(backup_write(env, NULL, append_bytes, &bytes), 0);
    ck_assert_uint_eq(bytes.len, file.len);
    ck_assert_mem_eq(bytes.base, file.base, file.len);
}

static int fail_third_write(void *context, struct bytes bytes)
{
    (void)bytes;
    return ++*(int *)context < 3 ? 0 : -ENOSPC;
}

TEST(a_write_error_of_the_sink_ends_the_backup)
{
    int calls = 0;

    ck_assert_int_eq(backup_write(env, NULL, fail_third_write, &calls), -ENOSPC);
    ck_assert_int_eq(calls, 3);
}

TEST(an_empty_state_has_no_backup)
{
    scope(env_free) struct env *empty = NULL;
    struct backup *backup = NULL;

    ck_assert_int_eq(mkdir(target, 0700), 0);
    ck_assert_int_eq(env_open(target, MAP, table_names, TABLE_COUNT, &empty), 0);
    ck_assert_int_eq(backup_open(empty, NULL, &backup), BACKUP_NOTHING);
    ck_assert_ptr_null(backup);
}

/* ---- damage */

TEST(a_backup_truncated_anywhere_fails_verification)
{
    for (size_t len = 0; len < file.len; len++)
        ck_assert_bad(verify(file.base, len), NULL);
    ck_assert_bad(verify(file.base, file.len - 1), "it is truncated");
    ck_assert_bad(verify(file.base, 0), "it is empty");
}

TEST(a_backup_with_any_bit_flipped_fails_verification)
{
    for (size_t bit = 0; bit < file.len * 8; bit++) {
        file.base[bit / 8] ^= (uint8_t)(1u << bit % 8);
        ck_assert_bad(verify(file.base, file.len), NULL);
        file.base[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    ck_assert_int_eq(verify(file.base, file.len), 0);
}

TEST(verification_names_each_kind_of_damage)
{
    static const char noise[64] = "no backup at all";

    ck_assert_bad(verify(noise, sizeof noise), "it is not a backup");
    file.base[11] = 9;
    ck_assert_bad(verify(file.base, file.len), "it has format 9");
    file.base[11] = BACKUP_FORMAT;
    file.base[file.len - 1] ^= 1;
    ck_assert_bad(verify(file.base, file.len), "its SHA-256 does not match");
    file.base[file.len - 1] ^= 1;
    file.base[file.len / 2] ^= 1;
    ck_assert_bad(verify(file.base, file.len), "a chunk's checksum does not match");
    file.base[file.len / 2] ^= 1;
    buffer_append(&file, "x", 1);
    ck_assert_bad(verify(file.base, file.len), "it has extra data after its end");
}

/* ---- refused restores */

static void ck_assert_nothing_left(void)
{
    struct stat found;

    ck_assert_int_lt(stat(target, &found), 0);
    ck_assert_int_eq(errno, ENOENT);
}

TEST(of_a_damaged_one_nothing_is_restored)
{
    for (size_t len = 0; len < file.len; len += 97) {
        ck_assert_bad(restore(file.base, len), NULL);
        ck_assert_nothing_left();
    }
}

/* A forged file whose checksums are all valid. */
TEST(one_made_up_is_refused)
{
    uint8_t *chunk = file.base + 13 + 4; /* After the header and "blue". */
    uint32_t len = be32_get(chunk);

    be64_put(chunk + 8 + 10, 0); /* Set the applied index to 0. */
    be32_put(chunk + 4, crc32c(0, chunk + 8, len));
    update_digest(&file);
    ck_assert_int_eq(verify(file.base, file.len), 0);
    ck_assert_bad(restore(file.base, file.len), "its snapshot is incomplete");
    ck_assert_nothing_left();
}

TEST(records_that_contradict_themselves_are_refused)
{
    scope(txn_abort) struct txn *txn = NULL;

    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(txn_del(txn, TABLE_CLUSTER_NAME, (struct bytes){"c2", 2}), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    buffer_clear(&file);
    ck_assert_int_eq(backup_write(env, NULL, append_bytes, &file), 0);
    ck_assert_bad(restore(file.base, file.len), "the tables are inconsistent");
    ck_assert_nothing_left();
}

TEST(one_of_a_later_level_is_left_to_its_program)
{
    scope(txn_abort) struct txn *txn = NULL;
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__Bootstrap body = COMMAND__BOOTSTRAP__INIT;
    State__Settings settings = STATE__SETTINGS__INIT;
    struct changes changes = {0};
    uint8_t packed[64];

    settings.level = levels_known.highest + 1;
    body.settings = &settings;
    command.body_case = COMMAND__COMMAND__BODY_BOOTSTRAP;
    command.bootstrap = &body;
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(apply(txn, INDEX + 1,
                           (struct bytes){packed, command__command__pack(&command, packed)},
                           &changes, NULL),
                     0);
    changes_fini(&changes);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    buffer_clear(&file);
    ck_assert_int_eq(backup_write(env, NULL, append_bytes, &file), 0);
    ck_assert_int_eq(verify(file.base, file.len), 0);
    ck_assert_bad(restore(file.base, file.len), "restore it with a newer version");
    ck_assert_nothing_left();
}

TEST(chunks_out_of_order_are_refused)
{
    uint8_t *head = file.base + 13 + 4;
    size_t len = 8 + be32_get(head), from = (size_t)(head - file.base);
    struct buffer twice = {0};

    buffer_append(&twice, file.base, from + len);
    buffer_append(&twice, file.base + from, file.len - from);
    update_digest(&twice);
    ck_assert_int_eq(verify(twice.base, twice.len), 0);
    ck_assert_bad(restore(twice.base, twice.len), "a chunk is inconsistent");
    ck_assert_nothing_left();
    buffer_fini(&twice);
}

TEST(a_directory_with_a_state_is_left_alone)
{
    uint64_t before;
    char path[96];

    ck_assert_int_eq(restore(file.base, file.len), 0);
    snprintf(path, sizeof path, "%s/state/data.mdb", target);
    struct stat stat_before, stat_after;
    ck_assert_int_eq(stat(path, &stat_before), 0);
    before = (uint64_t)stat_before.st_ino;
    ck_assert_int_eq(restore(file.base, file.len), BACKUP_EXISTS);
    ck_assert_int_eq(stat(path, &stat_after), 0);
    ck_assert_uint_eq((uint64_t)stat_after.st_ino, before);
}

TEST(a_directory_somebody_works_in_is_left_alone)
{
    int fd;

    ck_assert_int_eq(mkdir(target, 0700), 0);
    fd = open(target, O_RDONLY | O_DIRECTORY);
    ck_assert_int_eq(flock(fd, LOCK_EX), 0);
    ck_assert_int_eq(restore(file.base, file.len), BACKUP_BUSY);
    close(fd);
    ck_assert_int_eq(restore(file.base, file.len), 0);
}

TEST(a_restore_clears_the_leftovers_of_an_earlier_attempt)
{
    char path[96];
    int fd;

    ck_assert_int_eq(mkdir(target, 0700), 0);
    snprintf(path, sizeof path, "%s/incoming", target);
    ck_assert_int_eq(mkdir(path, 0700), 0);
    snprintf(path, sizeof path, "%s/incoming/data.mdb", target);
    fd = open(path, O_CREAT | O_WRONLY, 0600);
    ck_assert_int_eq(write(fd, "half", 4), 4);
    close(fd);
    ck_assert_int_eq(restore(file.base, file.len), 0);
    snprintf(path, sizeof path, "%s/incoming", target);
    ck_assert_int_lt(access(path, F_OK), 0);
}

static int restore_with_secret(struct bytes secret)
{
    int fd = file_of(file.base, file.len);
    int r;

    backup_report_fini(&report);
    r = backup_restore(fd, target, secret, secret, storage_prepare_restored, NULL, &report);
    close(fd);
    return r;
}

TEST(an_encrypted_one_opens_by_its_secret)
{
    static const struct bytes right = {"correct horse", 13}, wrong = {"correct house", 13};
    scope(disk_kek_free) struct disk_kek *lock = disk_kek_new(right, NULL);
    scope(disk_key_free) struct disk_key *key = NULL;
    scope(env_free) struct env *restored = NULL;
    uint8_t middle[16]; /* Bytes from the unencrypted backup. */
    char path[96];

    memcpy(middle, file.base + file.len / 2, sizeof middle);
    buffer_clear(&file);
    ck_assert_int_eq(backup_write(env, lock, append_bytes, &file), 0);
    ck_assert_ptr_null(memmem(file.base, file.len, middle, sizeof middle));
    /* Integrity can be verified without the key. */
    ck_assert_int_eq(verify(file.base, file.len), 0);
    ck_assert(report.sealed);
    ck_assert_int_eq(verify(file.base, file.len - 1), BACKUP_BAD);
    ck_assert_int_eq(restore_with_secret((struct bytes){0}), BACKUP_BAD);
    ck_assert_str_eq(report.problem, "it is encrypted: its key is needed (--recovery-key FILE)");
    ck_assert_int_eq(restore_with_secret(wrong), BACKUP_BAD);
    ck_assert_str_eq(report.problem, "this key does not decrypt it");
    ck_assert_int_ne(access(target, F_OK), 0);
    ck_assert_int_eq(restore_with_secret(right), 0);
    ck_assert_uint_eq(report.applied.index, INDEX);
    ck_assert_int_eq(disk_key_open(target, right, &key), 0);
    snprintf(path, sizeof path, "%s/state", target);
    ck_assert_int_eq(env_open(path, MAP, table_names, TABLE_COUNT, &restored), -ENOKEY);
    ck_assert_int_eq(env_open_sealed(path, MAP, table_names, TABLE_COUNT, key->keys, &restored), 0);
    ck_assert_uint_eq(hash_of(restored), hash_of(env));
    ck_assert_int_eq(disk_key_remove(target), 0);
    snprintf(path, sizeof path, "%s/state/journal", target);
    ck_assert_int_eq(unlink(path), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
