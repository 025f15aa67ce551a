/* Tests the failures of encryption at rest: a damaged key file, a full disk, and key changes at run
 * time that fail or overlap. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/encryption/encryption.h"
#include "server/encryption/key_change.h"
#include "storage/env/env_rewrite.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

static const char *const names[] = {"data"};
static struct encryption encryption;
static struct env *env;
static bool is_full;

static void set_up(void)
{
    scratch_make();
    ck_assert_int_eq(chdir(scratch), 0);
    encryption = (struct encryption){
        .program = "worker", .dir = scratch, .options.command = "echo the first key"};
}

static void tear_down(void)
{
    env_free(env);
    encryption_fini(&encryption);
    scratch_remove();
}

SUITE(.set_up = set_up, .tear_down = tear_down);

static int write_state(void *context, struct keyring *keys)
{
    (void)context;
    return is_full ? -ENOSPC : env_rewrite(env, &(struct env_rewrite){"new", names, 1, NULL}, keys);
}

/* Start or restart with the current options, and return the result of the conversion. */
static int start(void)
{
    env_free(steal(env));
    encryption_fini(&encryption);
    encryption =
        (struct encryption){.program = "worker", .dir = scratch, .options = encryption.options};
    ck_assert_pstr_eq(encryption_unlock(&encryption), NULL);
    ck_assert_int_eq(directory_make("db"), 0);
    ck_assert_int_eq(env_open_sealed("db", 1 << 20, names, 1, encryption_keys(&encryption), &env),
                     0);
    return encryption_apply(&encryption, env,
                            &(struct encryption_parts){.write_state = write_state});
}

static const struct {
    char content[100];
    const char *problem;
} key_files[] = {
    {"CAISDKEX\0\0\0\1", "disk.key is damaged"},
    {"CAISDKEY\0\0\0\2", "disk.key was written by a newer version"},
};

/* Otherwise a new key would replace the file. */
TEST(an_unreadable_key_file_prevents_the_start, .rows = ROWS(key_files))
{
    const struct bytes content = {key_files[_i].content, sizeof key_files[_i].content};
    scope(text_free) char *problem = NULL;

    ck_assert_int_eq(file_write("disk.key", O_CREAT, 0600, content), 0);
    problem = encryption_unlock(&encryption);
    ck_assert_msg(problem && strstr(problem, key_files[_i].problem), "%s", problem);
}

TEST(a_full_disk_postpones_only_the_removal_of_previous_keys)
{
    char *problem;

    ck_assert_int_eq(start(), 0);
    ck_assert_int_eq(encryption_change(&encryption, -1, &problem), ENCRYPTION_SAME);
    encryption.options.command = "echo the second key";
    ck_assert_int_eq(encryption_change(&encryption, -1, &problem), ENCRYPTION_CHANGED);
    is_full = true;
    ck_assert_int_eq(start(), 0);
    ck_assert(disk_key_has_former(encryption.key));
    is_full = false;
    ck_assert_int_eq(start(), 0);
    ck_assert(!disk_key_has_former(encryption.key));
}

TEST(a_change_that_cannot_be_written_keeps_the_key)
{
    scope(text_free) char *problem = NULL;

    ck_assert_int_eq(start(), 0);
    ck_assert_int_eq(directory_make(".disk.key"), 0); /* The temporary file's name. */
    encryption.options.command = "echo the second key";
    ck_assert_int_eq(encryption_change(&encryption, -1, &problem), ENCRYPTION_FAILED);
    ck_assert(text_ends_with(problem, "disk.key: Is a directory"));
    ck_assert(!disk_key_has_former(encryption.key));
}

static void count_change(void *count)
{
    ++*(int *)count;
}

static void hang_up(uv_loop_t *loop)
{
    ck_assert_int_eq(raise(SIGHUP), 0);
    uv_run(loop, UV_RUN_NOWAIT);
}

TEST(a_signal_during_a_change_is_not_lost_and_closing_ends_the_command)
{
    struct key_change *change;
    uv_loop_t loop;
    int count = 0;

    ck_assert_int_eq(start(), 0);
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    ck_assert_int_eq(key_change_open(&loop, &encryption, count_change, &count, &change), 0);
    encryption.options.command = "echo the key of process $$";
    hang_up(&loop);
    hang_up(&loop);
    while (count < 2)
        uv_run(&loop, UV_RUN_ONCE);
    encryption.options.command = "exec sleep 600";
    hang_up(&loop);
    key_change_close(change);
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
    ck_assert_int_eq(count, 2);
}
