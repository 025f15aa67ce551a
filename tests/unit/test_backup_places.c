/* Test which scheduled backups are created and removed, in a manager's directory and at a
 * target. */
#include <check.h>
#include <dirent.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/manager/features/backups/backup_directory.h"
#include "server/manager/features/backups/backup_target.h"
#include "storage/backup.h"
#include "storage/databases.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define NAME(day, manager) "cais-c1-197001" day "T000000Z-" manager ".backup"
#define INTERIM(day)       "cais-c1-197001" day "T000000Z.backup"
#define DAY_MS             UINT64_C(86400000)

static struct env *env;
static atomic_bool is_closing;
static char local_dir[64], remote_dir[128];
static struct backup_directory directory = {local_dir, "c1", "m1", &is_closing};
static struct backup_target target = {remote_dir, NULL, "c1", 20000, &is_closing, NULL};

static void open_all(void)
{
    scope(txn_abort) struct txn *txn = NULL;

    scratch_make();
    snprintf(local_dir, sizeof local_dir, "%s/own/backups", scratch);
    snprintf(remote_dir, sizeof remote_dir, "%s/far $(and) 'a\\way'/", scratch);
    ck_assert_int_eq(mkdir(remote_dir, 0700), 0);
    ck_assert_int_eq(mkdir(scratch_path("state"), 0700), 0);
    ck_assert_int_eq(env_open(scratch_path("state"), 8 << 20, table_names, TABLE_COUNT, &env), 0);
    ck_assert_int_eq(env_write(env, &txn), 0);
    ck_assert_int_eq(log_self_put(txn, &(struct log_self){1, "c1", "m1"}), 0);
    ck_assert_int_eq(log_applied_put(txn, &(struct log_applied){.index = 7, .term = 1}), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

static void close_all(void)
{
    env_free(env);
    scratch_remove();
}

/* Create an executable file, as all files are on some network mounts. */
static void put(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    ck_assert_int_eq(close(open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0700)), 0);
}

static void ck_assert_dir_entries(const char *dir, const char *expected)
{
    scope(buffer_fini) struct buffer text = {0};
    struct dirent **entries;
    int count = scandir(dir, &entries, NULL, alphasort);

    ck_assert_int_ge(count, 0);
    for (int i = 0; i < count; i++) {
        if (entries[i]->d_name[0] != '.')
            buffer_append_format(&text, "%s%s", text.len ? " " : "", entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    ck_assert_str_eq(buffer_text(&text), expected);
}

/* Assert that `problem` contains `expected`, or is NULL if `expected` is NULL. Takes ownership of
 * `problem`. */
static void ck_assert_problem(char *problem, const char *expected)
{
    ck_assert_msg(expected ? problem && strstr(problem, expected) : !problem, "%s",
                  problem ? problem : "it went well");
    free(problem);
}

static void backup_record_free(State__Backup *backup)
{
    message_free((ProtobufCMessage *)backup);
}
SCOPED(State__Backup *, backup_record_free);

static State__Backup *create_backup(unsigned day, const struct disk_kek *lock)
{
    State__Backup *created = NULL;

    ck_assert_problem(backup_directory_write(&directory, env, lock, (day - 1) * DAY_MS, &created),
                      NULL);
    return created;
}

static const struct {
    const char *name;
    size_t complete, drafts;
} names[] = {
    {NAME("01", "m1"), 1, 0},
    {NAME("01", "m1") ".part", 0, 1},
    {NAME("01", "m1") ".keep", 0, 0},
    {NAME("01", "m1") ".part.1", 0, 0},
    {NAME("01", "m10"), 0, 0},
    {NAME("01", "m"), 0, 0},
    {NAME("01", "m1 (copy)"), 0, 0},
    {NAME("0x", "m1"), 0, 0},
    {"old-" NAME("01", "m1"), 0, 0},
    {"cais-c10-19700101T000000Z-m1.backup", 0, 0},
    {INTERIM("01"), 0, 0},
    {"cais-c1-1970", 0, 0},
    {"", 0, 0},
};

TEST(only_our_own_names_are_ours, .in = "names", .rows = ROWS(names))
{
    scope(backup_names_fini) struct backup_names ours = {.cluster = "c1", .manager = "m1"};

    backup_names_add(&ours, names[_i].name);
    ck_assert_uint_eq(ours.complete.count, names[_i].complete);
    ck_assert_uint_eq(ours.drafts.count, names[_i].drafts);
}

TEST(a_manager_with_a_long_name_knows_its_files, .in = "names")
{
    scope(text_free) char *manager = mem_format("%0255d", 1);
    scope(text_free) char *name = backup_name("c1", manager, 0);
    scope(backup_names_fini) struct backup_names ours = {.cluster = "c1", .manager = manager};

    ck_assert_uint_lt(strlen(name), 200);
    backup_names_add(&ours, name);
    ck_assert_uint_eq(ours.complete.count, 1);
}

TEST(pruning_keeps_the_new_backup_even_if_the_clock_went_back)
{
    scope(backup_names_fini) struct backup_names kept = {0};

    backup_record_free(create_backup(1, NULL));
    backup_record_free(create_backup(20, NULL));
    backup_record_free(create_backup(21, NULL));
    put(local_dir, NAME("02", "m1") ".part");
    put(local_dir, NAME("02", "m2"));
    ck_assert_int_eq(symlink("nowhere", scratch_path("own/backups/" NAME("03", "m1"))), 0);
    backup_record_free(create_backup(4, NULL));
    ck_assert_problem(backup_directory_prune(&directory, NAME("04", "m1"), NULL, 2, &kept), NULL);
    ck_assert_uint_eq(kept.complete.count, 2);
    ck_assert_dir_entries(
        local_dir, NAME("02", "m2") " " NAME("03", "m1") " " NAME("04", "m1") " " NAME("21", "m1"));
}

TEST(the_one_that_is_being_copied_is_spared)
{
    scope(backup_names_fini) struct backup_names kept = {0};

    for (unsigned day = 1; day <= 4; day++)
        backup_record_free(create_backup(day, NULL));
    ck_assert_problem(
        backup_directory_prune(&directory, NAME("04", "m1"), NAME("02", "m1"), 1, &kept), NULL);
    ck_assert_uint_eq(kept.complete.count, 2);
    ck_assert_str_eq(kept.complete.names[1], NAME("02", "m1"));
    ck_assert_dir_entries(local_dir, NAME("02", "m1") " " NAME("04", "m1"));
}

TEST(nothing_is_removed_for_a_backup_that_is_gone)
{
    scope(backup_names_fini) struct backup_names kept = {0};

    backup_record_free(create_backup(1, NULL));
    backup_record_free(create_backup(2, NULL));
    ck_assert_problem(backup_directory_prune(&directory, NAME("03", "m1"), NULL, 1, &kept),
                      "is missing from");
    ck_assert_dir_entries(local_dir, NAME("01", "m1") " " NAME("02", "m1"));
}

TEST(an_encrypted_one_is_verified_within)
{
    scope(disk_kek_free) struct disk_kek *lock = disk_kek_new((struct bytes){"12345678", 8}, NULL);
    scope(backup_record_free) State__Backup *created = create_backup(1, lock);

    ck_assert(created->enciphered);
    ck_assert_uint_eq(created->index, 7);
}

TEST(a_failure_leaves_no_file_and_replaces_none)
{
    State__Backup *created = NULL;

    backup_record_free(create_backup(1, NULL));
    ck_assert_problem(backup_directory_write(&directory, env, NULL, 0, &created), "File exists");
    is_closing = true;
    ck_assert_problem(backup_directory_write(&directory, env, NULL, DAY_MS, &created), "canceled");
    ck_assert_ptr_null(created);
    ck_assert_dir_entries(local_dir, NAME("01", "m1"));
}

TEST(a_backup_leaves_the_state_its_space, .only_if = unit_is_root)
{
    State__Backup *created = NULL;

    ck_assert_int_eq(mkdir(scratch_path("own"), 0700), 0);
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    ck_assert_int_eq(mount("none", scratch_path("own"), "tmpfs", 0, "size=65m"), 0);
    backup_record_free(create_backup(1, NULL));
    ck_assert_int_eq(mount(NULL, scratch_path("own"), NULL, MS_REMOUNT, "size=64m"), 0);
    ck_assert_problem(backup_directory_write(&directory, env, NULL, DAY_MS, &created), "is full");
    ck_assert_dir_entries(local_dir, NAME("01", "m1"));
    ck_assert_int_eq(umount(scratch_path("own")), 0);
}

TEST(a_target_loses_old_copies_and_nothing_else)
{
    scope(backup_record_free) State__Backup *created = create_backup(5, NULL);
    scope(backup_names_fini) struct backup_names copies = {0};
    scope(text_free) char *subdir = mem_format("%s" NAME("01", "m1"), remote_dir);

    ck_assert_int_eq(mkdir(subdir, 0700), 0);
    put(remote_dir, NAME("02", "m2"));
    put(remote_dir, NAME("03", "m3"));
    put(remote_dir, NAME("04", "m2") ".part");
    put(remote_dir, NAME("06", "m2") ".part"); /* A newer leader is still writing this one. */
    put(remote_dir, "cais-c2-19700101T000000Z-m1.backup");
    put(remote_dir, "notes");
    ck_assert_problem(backup_target_put(&target, created), NULL);
    ck_assert_problem(backup_target_prune(&target, created->name, 2, &copies), NULL);
    ck_assert_uint_eq(copies.complete.count, 2);
    ck_assert_dir_entries(remote_dir,
                          NAME("01", "m1") " " NAME("03", "m3") " " NAME("05", "m1") " " NAME(
                              "06", "m2") ".part cais-c2-19700101T000000Z-m1.backup notes");
}

TEST(interim_copies_and_scheduled_ones_do_not_displace_each_other)
{
    scope(backup_names_fini) struct backup_names scheduled = {0}, interim = {0};

    put(remote_dir, NAME("01", "m1"));
    put(remote_dir, NAME("03", "m1"));
    put(remote_dir, INTERIM("02"));
    put(remote_dir, INTERIM("03"));
    ck_assert_problem(backup_target_prune(&target, NAME("03", "m1"), 1, &scheduled), NULL);
    ck_assert_dir_entries(remote_dir, INTERIM("02") " " NAME("03", "m1") " " INTERIM("03"));
    target.manager = BACKUP_INTERIM;
    ck_assert_problem(backup_target_prune(&target, INTERIM("03"), 1, &interim), NULL);
    ck_assert_dir_entries(remote_dir, NAME("03", "m1") " " INTERIM("03"));
}

TEST(a_target_that_does_not_list_the_new_copy_keeps_the_old_ones)
{
    scope(backup_names_fini) struct backup_names copies = {0};

    put(remote_dir, NAME("01", "m1"));
    put(remote_dir, NAME("02", "m1"));
    ck_assert_problem(backup_target_prune(&target, NAME("03", "m1"), 1, &copies), "does not list");
    ck_assert_uint_eq(copies.complete.count, 0);
    ck_assert_dir_entries(remote_dir, NAME("01", "m1") " " NAME("02", "m1"));
}

TEST(a_damaged_copy_gets_no_name)
{
    scope(backup_record_free) State__Backup *created = create_backup(1, NULL);

    ck_assert_int_eq(truncate(scratch_path("own/backups/" NAME("01", "m1")), 20), 0);
    ck_assert_problem(backup_target_put(&target, created), "does not match the SHA-256");
    ck_assert_dir_entries(remote_dir, "");
}

TEST(a_directory_that_is_not_mounted_is_not_made)
{
    scope(backup_record_free) State__Backup *created = create_backup(1, NULL);

    ck_assert_int_eq(rmdir(remote_dir), 0);
    ck_assert_problem(backup_target_put(&target, created), "cp: ");
    ck_assert_int_eq(access(remote_dir, F_OK), -1);
}

TEST(rclone_gets_its_own_variables_and_not_ours)
{
    scope(backup_record_free) State__Backup *created = create_backup(1, NULL);
    FILE *script = fopen(scratch_path("rclone"), "we");

    fputs("#!/bin/sh\necho \"[$AWS_CA_BUNDLE$CAIS_TOKEN$RCLONE_CA_CERT]\" >&2\nexit 1\n", script);
    ck_assert_int_eq(fchmod(fileno(script), 0700), 0);
    ck_assert_int_eq(fclose(script), 0);
    setenv("PATH", scratch, 1);
    setenv("AWS_CA_BUNDLE", "aws", 1);
    setenv("CAIS_TOKEN", "token", 1);
    setenv("RCLONE_CA_CERT", "own", 1);
    target.place = "far:";
    ck_assert_problem(backup_target_put(&target, created), "rclone: [own]");
}

SUITE(.set_up = open_all, .tear_down = close_all);
CASE("names");
