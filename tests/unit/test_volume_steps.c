/* The parts of `cais volume-step` that need neither rsync nor restic. */
#include <fcntl.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/repository.h"
#include "server/worker/volumes/jobs/backup/backup.h"
#include "server/worker/volumes/jobs/backup/environment.h"
#include "server/worker/volumes/jobs/incoming.h"
#include "server/worker/volumes/jobs/move/changed_files.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

static Volume__Order order = VOLUME__ORDER__INIT;
static Volume__StepStart worker = VOLUME__STEP_START__INIT;
static struct step step = {.order = &order,
                           .start = &worker,
                           .volume_path = "./pg",
                           .source_path = "./pg",
                           .job_path = "job"};

static void set_up(void)
{
    scratch_make();
    ck_assert_int_eq(chdir(scratch), 0);
    ck_assert_int_eq(directory_make("job"), 0);
    worker.dir = scratch;
    step.lock_fd = open("job", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

SUITE(.set_up = set_up, .tear_down = scratch_remove);

/* Takes ownership of `problem`. NULL expects success. */
static void expect(char *problem, const char *part)
{
    ck_assert_msg(part ? problem && strstr(problem, part) : !problem, "expected %s, got %s",
                  part ? part : "success", problem ? problem : "success");
    free(problem);
}

static void put(const char *path, const char *text)
{
    ck_assert_int_eq(file_write(path, O_CREAT | O_TRUNC, 0600, text_bytes(text)), 0);
}

static bool has(const char *path, const char *expected)
{
    char text[16];

    return file_read_text(path, text, sizeof text) >= 0 && strcmp(text, expected) == 0;
}

/* ---- INSTALL */

static void receive(bool in_place)
{
    order.in_place = in_place;
    if (in_place) {
        ck_assert_int_eq(directory_make("pg"), 0);
        put("pg/file", "old");
    }
    expect(incoming_start(&step), NULL);
    put("job/data/file", "new");
}

TEST(a_repeated_install_does_not_bring_the_old_copy_back, .rows = 2)
{
    uint64_t size_bytes = 0;

    receive(_i);
    for (int i = 0; i < 2; i++) {
        expect(incoming_install(&step, &size_bytes), NULL);
        ck_assert(has("pg/file", "new"));
    }
}

TEST(an_install_that_was_killed_before_its_rename_is_completed_even_after_a_reboot)
{
    uint64_t size_bytes;

    receive(true);
    expect(incoming_install(&step, &size_bytes), NULL);
    ck_assert_int_eq(renameat2(AT_FDCWD, "pg", AT_FDCWD, "job/data", RENAME_EXCHANGE), 0);
    put("job/boot", "another");
    expect(incoming_install(&step, &size_bytes), NULL);
    ck_assert(has("pg/file", "new"));
}

TEST(a_copy_that_was_not_flushed_before_a_reboot_is_not_installed)
{
    uint64_t size_bytes;

    receive(true);
    put("job/boot", "another");
    expect(incoming_check(&step), "restarted");
    expect(incoming_install(&step, &size_bytes), "restarted");
    ck_assert(has("pg/file", "old"));
}

TEST(nothing_is_installed_if_nothing_was_received)
{
    uint64_t size_bytes;

    expect(incoming_install(&step, &size_bytes), "lost the files");
    ck_assert_int_lt(access("pg", F_OK), 0);
}

TEST(an_unknown_directory_or_a_link_is_never_replaced)
{
    uint64_t size_bytes;

    receive(false);
    ck_assert_int_eq(directory_make("pg"), 0);
    expect(incoming_install(&step, &size_bytes), "not a known copy");
    expect(incoming_start(&step), "not a known copy");
    ck_assert_int_eq(rmdir("pg"), 0);
    ck_assert_int_eq(symlink("job", "pg"), 0);
    order.in_place = true;
    expect(incoming_install(&step, &size_bytes), "symbolic link");
}

/* ---- changed files */

TEST(a_recent_file_is_sent_again_and_in_place_only_if_it_has_one_name)
{
    ck_assert_int_eq(directory_make("pg"), 0);
    ck_assert_int_eq(chdir("pg"), 0);
    put("a", "");
    put("b", "");
    ck_assert_int_eq(link("b", "c"), 0);
    for (int round = 0; round < 2; round++) {
        scope(changed_files_fini) struct changed_files changes = {0};

        put("a", "1"); /* It is recent, however slow this test is. */
        put("b", "1");
        expect(changed_files_scan("../job/index", false, &changes), NULL);
        ck_assert_str_eq(buffer_text(&changes.modified), round == 0 ? "" : "./a");
        ck_assert_uint_eq(changes.replaced.len, (round == 0 ? 3 : 2) * sizeof "./a");
        ck_assert_int_eq(changed_files_save("../job/index", &changes), 0);
    }
}

/* ---- restic's secret and repository */

static const struct {
    const char *secret, *first_variable, *problem;
} secrets[] = {
    {"plain text", "RESTIC_PASSWORD=plain text", NULL},
    {"{generated}", "RESTIC_PASSWORD={generated}", NULL},
    {" { \"B2_ACCOUNT_KEY\": \"k\", \"RESTIC_PASSWORD\": \"p\"}", "B2_ACCOUNT_KEY=k", NULL},
    {"", NULL, "empty"},
    {"{\"RESTIC_PASSWORD\": \"p\"", NULL, "not a valid"},
    {"{\"RESTIC_PASSWORD\": \"p\\u0000\"}", NULL, "not a valid"},
    {"{\"RESTIC_PASSWORD\": 1}", NULL, "must be a string"},
    {"{\"AWS_ACCESS_KEY_ID\": \"k\"}", NULL, "must have RESTIC_PASSWORD"},
    {"{\"RESTIC_PASSWORD_COMMAND\": \"x\"}", NULL, "must not set RESTIC_PASSWORD_COMMAND"},
    {"{\"RESTIC_REPOSITORY\": \"x\"}", NULL, "must not set"},
    {"{\"RCLONE_CONFIG_X_SSH\": \"x\"}", NULL, "must not set"},
    {"{\"LD_PRELOAD\": \"x\"}", NULL, "must not set"},
    {"{\"PATH\": \"x\"}", NULL, "must not set"},
    {"{\"OS_X=y\": \"x\"}", NULL, "not in capitals"},
};

TEST(a_secret_sets_only_credentials, .rows = ROWS(secrets))
{
    struct environment environment;

    expect(environment_init(&environment, "/r", secrets[_i].secret, "/t"), secrets[_i].problem);
    if (secrets[_i].first_variable)
        ck_assert_str_eq(environment.variables[0], secrets[_i].first_variable);
    environment_fini(&environment);
}

TEST(errors_show_no_credentials)
{
    struct environment environment;
    scope(text_free) char *text = NULL;

    expect(environment_init(&environment, "/r",
                            "{\"RESTIC_PASSWORD\": \"hush\", \"ST_KEY\": \"hush-hush\"}", "/t"),
           NULL);
    text = environment_hide(&environment, "hush-hush, hush: https://u:p@host/x?sig=1");
    ck_assert_str_eq(text, "***, ***: https://***@host/x?***");
    environment_fini(&environment);
}

static const struct {
    const char *location;
    bool is_valid;
} repositories[] = {
    {"/srv/restic", true},
    {"local:/srv/restic", true},
    {"s3:https://host:9000/bucket", true},
    {"sftp:backup@nas-1.example:/cais", true},
    {"sftp://backup@[::1]:2222//cais", true},
    {"rclone:my-remote:a,b", true},
    {"relative", false},
    {"local:relative", false},
    {"/a\nb", false},
    {"sftp:-v:/cais", false},
    {"sftp:backup@-v:/cais", false},
    {"sftp://%2dv/cais", false},
    {"sftp:a b:/cais", false},
    {"rclone:--verbose:x", false},
    {"rclone::sftp,host=nas:x", false},
    {"rclone:remote,port=1:x", false},
};

TEST(a_repository_passes_no_options, .rows = ROWS(repositories))
{
    ck_assert(!repository_problem(repositories[_i].location) == repositories[_i].is_valid);
}

/* ---- restic's failures, as version 0.14 prints them */

#define SAVED "printf '\\nsnapshot ab12 saved\\n'"
#define INCOMPLETE(error)                                                                          \
    "backup) " SAVED "; fail 3 'error: " error                                                     \
    "' 'Warning: at least one source file could not be read';;"
#define LISTED(host)                                                                               \
    "snapshots) echo '[{\"short_id\":\"ab12\",\"time\":\"\",\"hostname\":\"" host "\"}]';;"

static char *restore(const struct step *own, char **out_snapshot)
{
    return volume_backup_restore(own, out_snapshot, &(uint64_t){0});
}

static const struct {
    char *(*run)(const struct step *step, char **out_snapshot);
    const char *cases; /* The branches of a shell's `case` for restic's command. */
    const char *calls, *problem;
} runs[] = {
    {volume_backup_save, INCOMPLETE("lstat pg/a: no such file or directory"),
     "backup forget --host=cais:c:pg ", NULL},
    {volume_backup_save, INCOMPLETE("lstat pg/repository is already locked/a: file name too long"),
     "backup forget ab12 ", "file name too long"},
    {volume_backup_save,
     "backup) [ -e unlocked ] || fail 1 'repository is already locked by PID 1'; " SAVED
     ";; unlock) : >unlocked;;",
     "backup unlock backup forget --host=cais:c:pg ", NULL},
    {volume_backup_save, "backup) " SAVED ";; forget) fail 1 'Fatal: denied';;",
     "backup forget --host=cais:c:pg ",
     "snapshot ab12 was saved, but older ones cannot be removed"},
    {restore, "snapshots) echo '[]';;", "snapshots ", "no snapshot of volume \"pg\""},
    {restore, LISTED("laptop"), "snapshots ", "ab12 is not a backup of a volume"},
    {restore, LISTED("cais:c:pg") "restore) /bin/mkdir -p $4/a $4/b;;", "snapshots restore ",
     "does not consist of one directory"},
};

TEST(a_failure_of_restic_leaves_no_partial_backup_or_restore, .rows = ROWS(runs))
{
    scope(text_free) char *script = mem_format(
        "#!/bin/sh\n"
        "fail() { status=$1; shift; printf '%%s\\n' \"$@\" >&2; exit $status; }\n"
        "shift 2; printf '%%s ' $1 >>calls; [ $1 != forget ] || printf '%%s ' $2 >>calls\n"
        "case $1 in %s esac\n",
        runs[_i].cases);
    scope(text_free) char *path = mem_string(getenv("PATH")), *snapshot = NULL;
    Operator__VolumeBackupPlan plan = OPERATOR__VOLUME_BACKUP_PLAN__INIT;
    Volume__StepStart start = VOLUME__STEP_START__INIT;
    Volume__Order backup = VOLUME__ORDER__INIT;
    struct step own = step;
    char calls[128];

    plan.repository = "/backups";
    plan.keep = 1;
    backup.plan = &plan;
    backup.secret_value = "password";
    backup.cluster = "c";
    backup.volume = "pg";
    backup.in_place = true;
    own.order = &backup;
    own.start = &start;
    ck_assert_int_eq(directory_make("pg"), 0);
    ck_assert_int_eq(file_write("restic", O_CREAT, 0700, text_bytes(script)), 0);
    setenv("PATH", scratch, 1);
    expect(runs[_i].run(&own, &snapshot), runs[_i].problem);
    setenv("PATH", path, 1);
    ck_assert_pstr_eq(snapshot, runs[_i].problem ? NULL : "ab12");
    ck_assert_int_gt(file_read_text("calls", calls, sizeof calls), 0);
    ck_assert_str_eq(calls, runs[_i].calls);
}
