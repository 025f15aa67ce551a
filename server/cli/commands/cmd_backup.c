/*
 * `cais backup` and `cais restore`: write the state to a file, verify such a file, and create a
 * manager's directory from it.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/api/operator/settings/restore.h"
#include "server/api/state/verify.h"
#include "server/api/state/zones.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/unlock.h"
#include "server/encryption/key_folder.h"
#include "server/encryption/own_key.h"
#include "server/system/disk_secret.h"
#include "server/system/shell_word.h"
#include "storage/backup.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

static const char *const missing_errors[] = {"missing FILE argument", "missing DIR argument"};

/* Return -1 after printing an error. */
static int open_file(const char *program, const char *name)
{
    int fd = open(name, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        cli_failed(program, "%s: %s", name, strerror(errno));
    return fd;
}

static struct flag recovery_key_flag(const char **out)
{
    return (struct flag){"recovery-key", "FILE", "Read the backup's key from this file",
                         FLAG_AT(out)};
}

/* --disk-key may come from the manager's settings, so --recovery-key overrides it. */
static bool read_key(const char *program, const struct unlock *unlock, const char *recovery_key,
                     struct buffer *out)
{
    return unlock_read(program, recovery_key ? &(struct unlock){.file = recovery_key} : unlock,
                       out);
}

static void print_report(const struct backup_report *report)
{
    if (report->applied.index == 0) {
        printf("cluster %s, encrypted\n", report->cluster);
        return;
    }
    printf("cluster %s, as of index %" PRIu64 " (term %" PRIu64 ")\n", report->cluster,
           report->applied.index, report->applied.term);
}

/* `dir` is where the backup was restored, or NULL. The index of an encrypted backup is unknown
 * without its key. */
static void print_json(const struct backup_report *report, const char *file, const char *dir)
{
    json_t *all = json_pack("{s:o, s:o, s:I}", "file", reply_string(file), "cluster",
                            reply_string(report->cluster), "bytes", (json_int_t)report->bytes);

    if (report->applied.index > 0) {
        json_object_set_new(all, "index", json_integer((json_int_t)report->applied.index));
        json_object_set_new(all, "term", json_integer((json_int_t)report->applied.term));
    }
    if (dir)
        json_object_set_new(all, "dir", reply_string(dir));
    if (report->notes)
        json_object_set_new(all, "notes", reply_string(report->notes));
    reply_print_and_free(all);
}

static int report_failure(const char *program, const char *file, const struct backup_report *report,
                          int r)
{
    if (r == BACKUP_BAD)
        return cli_failed(program, "%s: %s", file, report->problem);
    return cli_failed(program, "%s: %s", file, strerror(-r));
}

static int verify_main(int argc, char **argv)
{
    const char *name, *recovery_key = NULL;
    scope(unlock_fini) struct unlock unlock = {0};
    bool json = false;
    struct flag flags[2 + UNLOCK_FLAGS] = {reply_json_flag(&json),
                                           recovery_key_flag(&recovery_key)};
    const struct arguments arguments = {.flags = flags,
                                        .flag_count = sizeof flags / sizeof *flags,
                                        .usage = "FILE",
                                        .doc = "Verify that a backup is complete and uncorrupted, "
                                               "and show the log index at which it was taken.",
                                        .positional = &name,
                                        .min = 1,
                                        .max = 1,
                                        .missing_errors = missing_errors};
    scope(disk_secret_fini) struct buffer secret = {0};
    struct backup_report report = {0};
    int fd, r;

    unlock_flags(&unlock, flags + 2);
    unlock_parse(argc, argv, &arguments, &unlock);
    fd = read_key(argv[0], &unlock, recovery_key, &secret) ? open_file(argv[0], name) : -1;
    if (fd < 0)
        return EXIT_FAILED;
    r = backup_verify(fd, buffer_bytes(&secret), &report);
    close(fd);
    if (r == 0 && json) {
        print_json(&report, name, NULL);
    } else if (r == 0) {
        print_report(&report);
        printf("intact, %" PRIu64 " bytes\n", report.bytes);
    } else {
        report_failure(argv[0], name, &report, r);
    }
    backup_report_fini(&report);
    return r == 0 ? EXIT_DONE : EXIT_FAILED;
}

/* ---- creating a backup */

static int write_chunk(void *context, struct bytes bytes)
{
    return file_write_all(*(const int *)context, bytes);
}

/* Sync and verify the temporary file, then rename it to its final name. */
static int commit_file(int fd, const char *temp_path, const char *name,
                       struct backup_report *report)
{
    int r;

    if (fsync(fd) < 0 || lseek(fd, 0, SEEK_SET) < 0)
        return -errno;
    r = backup_verify(fd, (struct bytes){0}, report);
    if (r != 0)
        return r;
    return rename(temp_path, name) < 0 ? -errno : directory_sync_parent(name);
}

static int fetch_into(const char *program, const struct operate *operate, int fd,
                      const char *temp_path)
{
    const char *name = operate->names[0];
    struct backup_report report = {0};
    int r;

    if (!operate_stream(program, operate, "Backup", write_chunk, &fd))
        return EXIT_FAILED;
    r = commit_file(fd, temp_path, name, &report);
    if (r == 0 && operate->json) {
        print_json(&report, name, NULL);
    } else if (r == 0) {
        print_report(&report);
        printf("%" PRIu64 " bytes in %s\n", report.bytes, name);
    } else if (r == BACKUP_BAD) {
        cli_failed(program, "the downloaded backup is incomplete or damaged (%s): try again",
                   report.problem);
    } else {
        cli_failed(program, "%s: %s", name, strerror(-r));
    }
    backup_report_fini(&report);
    return r == 0 ? EXIT_DONE : EXIT_FAILED;
}

static int fetch(const char *program, const struct operate *operate)
{
    scope(text_free) char *temp_path = mem_format("%s.part", operate->names[0]);
    scope(file_close) int fd = open(temp_path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int code;

    if (fd < 0)
        return cli_failed(program, "%s: %s", temp_path, strerror(errno));
    code = fetch_into(program, operate, fd, temp_path);
    unlink(temp_path);
    return code;
}

static int create_main(int argc, char **argv)
{
    struct operate operate = {0};
    int code;

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_STALE | OPERATE_DISK_KEY, "FILE",
                  "Back up the cluster's state to FILE, which must not exist, while the cluster "
                  "keeps running. The backup contains every change acknowledged before it. Use "
                  "`verify FILE` to check a backup.",
                  &operate);
    if (access(operate.names[0], F_OK) == 0)
        code = cli_failed(argv[0], "%s: file already exists", operate.names[0]);
    else
        code = fetch(argv[0], &operate);
    operate_fini(&operate);
    return code;
}

int backup_main(int argc, char **argv)
{
    static char verify_name[] = "cais backup verify";

    if (!cli_command_is("verify", argc, argv))
        return create_main(argc, argv);
    argv[1] = verify_name;
    return verify_main(argc - 1, argv + 1);
}

/* ---- restoring */

static int report_refusal(const char *program, const char *dir, int r)
{
    if (r == BACKUP_EXISTS)
        return cli_failed(
            program, "%s: already contains a manager's state; restore into another directory", dir);
    return cli_failed(program, "%s: another process is using this directory", dir);
}

static bool opens(int fd, struct bytes secret)
{
    struct backup_report report = {0};
    bool is_open = lseek(fd, 0, SEEK_SET) == 0 && backup_verify(fd, secret, &report) == 0;

    backup_report_fini(&report);
    return is_open;
}

/* Search the keys that managers have stored on this machine. *out stays empty if none fits. */
static void find_recovery_key(int fd, const char *dir, enum key_folder folder, struct buffer *out)
{
    scope(text_free) char *path = key_folder_path(dir, folder);
    scope(directory_close) DIR *listing = NULL;

    (void)directory_open(path, &listing);
    for (const char *name; out->len == 0 && (name = directory_read(listing, NULL));) {
        scope(text_free) char *problem = NULL;

        if (!text_starts_with(name, KEY_FOLDER_RECOVERY))
            continue;
        problem = key_folder_read(dir, folder, name, out);
        if (problem || !opens(fd, buffer_bytes(out))) {
            disk_secret_fini(out);
            *out = (struct buffer){0};
        }
    }
}

struct restored_dir {
    const char *path;
    struct bytes secret;
    const struct restore_options *options;
    struct zones *out_zones;
};

/* This is the last step before the state appears, which must never exist without its key. */
static int prepare_restored(const void *context, struct txn *txn, char **out_problem,
                            char **out_notes)
{
    const struct restored_dir *dir = context;
    int r = storage_prepare_restored(dir->options, txn, out_problem, out_notes);

    if (r == 0 && !*out_problem)
        r = zones_read(txn, dir->out_zones, NULL);
    if (r < 0 || *out_problem || !disk_key_exists(dir->path))
        return err_up(r);
    return err_up(own_key_save(dir->path, false, dir->secret));
}

static int restore(int fd, const char *dir, struct bytes secret,
                   const struct restore_options *options, struct zones *out_zones,
                   struct backup_report *out)
{
    scope(disk_secret_fini) struct buffer own = {0};
    int r = own_key_generate(&own);
    const struct restored_dir restored = {dir, buffer_bytes(&own), options, out_zones};

    return r < 0
               ? r
               : backup_restore(fd, dir, secret, restored.secret, prepare_restored, &restored, out);
}

static void print_next_steps(const char *dir, const struct zones *zones)
{
    scope(buffer_fini) struct buffer flag = {0};

    shell_append_flag(&flag, "dir", dir);
    printf("Restored in %s. Start the first manager there with `cais setup manager --force%s`\n"
           "or `cais manager --bootstrap%s`; the others join it with empty directories.\n",
           dir, buffer_text(&flag), buffer_text(&flag));
    for (size_t i = 0; i < zones->count; i++)
        printf("%s`--zone %s`%s",
               i == 0 ? "On a new machine, add a zone that the services use: " : " or ",
               zones->names[i], i + 1 == zones->count ? ".\n" : "");
    puts("Do not restart any manager from before the restore.");
}

static int restore_state_main(int argc, char **argv)
{
    const char *names[2]; /* FILE and DIR. */
    const char *recovery_key = NULL;
    scope(unlock_fini) struct unlock unlock = {0};
    bool json = false, is_isolated = false;
    struct restore_options options = {0};
    struct flag flags[4 + UNLOCK_FLAGS] = {
        reply_json_flag(&json),
        recovery_key_flag(&recovery_key),
        {"resume-copies", NULL,
         "also restore the settings that name other servers, such as backup-copy; only if the "
         "saved cluster is gone",
         FLAG_AT(&options.resumes_copies)},
        {"isolated", NULL, "omit those settings, which is the default", FLAG_AT(&is_isolated)},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "FILE DIR",
        .positional = names,
        .min = 2,
        .max = 2,
        .missing_errors = missing_errors,
        .doc = "Verify a backup and create a manager's directory from it. DIR must not already "
               "contain a manager's state, and contains none after a failure. Then start a manager "
               "there with --bootstrap. The cluster's settings are restored, except those that "
               "name other servers, any-key, capacity-command and flags that only some managers "
               "had. See also `cais restore data`."};
    scope(disk_secret_fini) struct buffer secret = {0};
    scope(zones_fini) struct zones zones = {0};
    struct backup_report report = {0};
    int fd, r;

    unlock_flags(&unlock, flags + 4);
    unlock_parse(argc, argv, &arguments, &unlock);
    if (is_isolated && options.resumes_copies)
        return cli_misused(argv[0],
                           "--isolated and --resume-copies: only one of them may be given");
    fd = read_key(argv[0], &unlock, recovery_key, &secret) ? open_file(argv[0], names[0]) : -1;
    if (fd < 0)
        return EXIT_FAILED;
    for (enum key_folder folder = 0; secret.len == 0 && folder < KEY_FOLDER_INSIDE; folder++)
        find_recovery_key(fd, names[1], folder, &secret);
    r = restore(fd, names[1], buffer_bytes(&secret), &options, &zones, &report);
    close(fd);
    if (r == 0 && json) {
        print_json(&report, names[0], names[1]);
    } else if (r == 0) {
        print_report(&report);
        print_next_steps(names[1], &zones);
        fputs(report.notes, stdout);
    } else if (r == BACKUP_EXISTS || r == BACKUP_BUSY) {
        report_refusal(argv[0], names[1], r);
    } else {
        report_failure(argv[0], r == BACKUP_BAD ? names[0] : names[1], &report, r);
    }
    backup_report_fini(&report);
    return r == 0 ? EXIT_DONE : EXIT_FAILED;
}

/* With a second name, "data" is a backup's file. */
int restore_main(int argc, char **argv)
{
    static char data_name[] = "cais restore data";

    if (argc < 2 || !text_equals(argv[1], "data") || (argc > 2 && *argv[2] != '-'))
        return restore_state_main(argc, argv);
    argv[1] = data_name;
    return restore_data_main(argc - 1, argv + 1);
}
