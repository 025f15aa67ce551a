/* Test how a worker lists, measures and removes the directories of its shared volumes. */
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/base/rng.h"
#include "server/system/clock.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/volumes/sync/listing.h"
#include "server/worker/volumes/sync/removals.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "tests/unit/as_cais.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define TASK "0123456789abcdef0123456789abcdef"

static struct listing listing;
static struct removals removals;

static void set_up(void)
{
    scratch_make();
    ck_assert_int_eq(task_dir_init(scratch), 0);
    listing = (struct listing){.dir = scratch};
    removals = (struct removals){.dir = scratch, .trash = trash_new()};
}

static void tear_down(void)
{
    removals_fini(&removals);
    trash_free(removals.trash);
    listing_fini(&listing);
    scratch_remove();
}

static void add_directory(const char *name)
{
    ck_assert_int_eq(directory_make(scratch_path(name)), 0);
}

static void add_file(const char *name, size_t size)
{
    scope(text_free) char *content = mem_zeroed(1, size);
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t i = 0; i < size; i++) /* No file system can compress it. */
        content[i] = (char)rng_next(&rng);
    ck_assert_int_eq(file_write(scratch_path(name), O_CREAT, 0600, (struct bytes){content, size}),
                     0);
}

static bool exists(const char *name)
{
    struct stat st;

    return lstat(scratch_path(name), &st) == 0;
}

/* ---- listing */

static void measure(uint64_t now_ms)
{
    ck_assert_int_eq(listing_read(&listing), 0);
    while (!listing_poll(&listing, now_ms))
        poll(NULL, 0, 1);
}

TEST(only_directories_and_links_with_a_volumes_name_are_listed)
{
    ck_assert_int_eq(listing_read(&listing), 0);
    ck_assert_uint_eq(listing.count, 0);
    add_directory("volumes/data.db-0");
    add_directory("volumes/data");
    add_directory("volumes/data." TASK);
    add_directory("volumes/.jobs");
    add_directory("volumes/lost+found");
    add_file("volumes/file", 1);
    ck_assert_int_eq(symlink("data", scratch_path("volumes/link")), 0);
    ck_assert_int_eq(listing_read(&listing), 0);
    ck_assert_uint_eq(listing.count, 3);
    ck_assert_str_eq(listing.items[0].name, "data");
    ck_assert_str_eq(listing.items[1].name, "data.db-0");
    ck_assert_str_eq(listing.items[2].name, "link");
}

TEST(an_unreadable_directory_is_an_error_and_not_an_empty_list)
{
    add_directory("volumes/data");
    ck_assert_int_eq(listing_read(&listing), 0);
    ck_assert_int_eq(rename(scratch_path("volumes"), scratch_path("aside")), 0);
    add_file("volumes", 1);
    ck_assert_int_lt(listing_read(&listing), 0);
    ck_assert_uint_eq(listing.count, 1);
}

TEST(a_list_over_the_limit_is_marked)
{
    add_directory("volumes");
    for (unsigned i = 0; i <= LIMIT_WORKER_VOLUMES; i++) {
        scope(text_free) char *name = mem_format("volumes/v%u", i);

        ck_assert_int_eq(mkdir(scratch_path(name), 0700), 0);
    }
    ck_assert_int_eq(listing_read(&listing), 0);
    ck_assert(listing.is_truncated);
    ck_assert_int_eq(rmdir(scratch_path("volumes/v0")), 0);
    ck_assert_int_eq(listing_read(&listing), 0);
    ck_assert(!listing.is_truncated);
    ck_assert_uint_eq(listing.count, LIMIT_WORKER_VOLUMES);
}

TEST(sizes_are_measured_ever_less_often_until_the_directory_is_replaced)
{
    add_directory("volumes/data");
    add_file("volumes/data/file", 1 << 20);
    measure(0);
    ck_assert_uint_ge(listing.items[0].size_bytes, 1 << 20);
    ck_assert_uint_eq(listing_due_ms(&listing), 2000);
    measure(2000);
    ck_assert_uint_eq(listing_due_ms(&listing), 6000);
    ck_assert_int_eq(rename(scratch_path("volumes/data"), scratch_path("aside")), 0);
    add_directory("volumes/data");
    ck_assert_int_eq(listing_read(&listing), 0);
    ck_assert(!listing.items[0].is_measured);
    ck_assert_uint_eq(listing_due_ms(&listing), 0);
}

static void measure_slowly(uint64_t start_ms, uint64_t end_ms)
{
    ck_assert_int_eq(listing_read(&listing), 0);
    ck_assert(!listing_poll(&listing, start_ms));
    measure(end_ms);
}

TEST(one_slow_measurement_does_not_postpone_the_next_but_two_do)
{
    add_directory("volumes/data");
    measure_slowly(0, 3000);
    ck_assert_uint_eq(listing_due_ms(&listing), 5000);
    measure_slowly(5000, 9000);
    ck_assert_uint_eq(listing_due_ms(&listing), 9000 + 50 * 3000);
}

TEST(a_size_that_cannot_be_measured_stays_unknown)
{
    add_directory("volumes");
    ck_assert_int_eq(symlink("nowhere", scratch_path("volumes/link")), 0);
    measure(0);
    ck_assert(!listing.items[0].is_measured);
}

/* ---- removing */

/* Return whether the volume is still in place. */
static bool order_removal(const char *name)
{
    return removals_execute(&removals, (char *[]){(char *)name}, 1);
}

static void empty_trash(void)
{
    while (trash_due_ms(removals.trash) != UINT64_MAX) {
        trash_poll(removals.trash, clock_steady_ms());
        poll(NULL, 0, 1);
    }
}

/* Expect the removal to be reported with this problem, or not at all if that is NULL. */
static void ck_assert_reported(const char *problem)
{
    Volume__Inventory *inventory = (void *)message_new(&volume__inventory__descriptor);

    removals_report(&removals, inventory);
    ck_assert_pstr_eq(inventory->n_directories ? inventory->directories[0]->problem : NULL,
                      problem);
    message_free(&inventory->base);
}

/* Add a task that mounts "data". */
static void add_task(const char *member_name)
{
    scope(text_free) char *json = mem_format(
        "{\"assignment\":{\"memberName\":\"%s\"},\"definition\":{\"volumes\":[{\"name\":\"data\","
        "\"dockerVolumeConfiguration\":{\"scope\":\"shared\"}}]},"
        "\"containers\":[{\"definition\":{\"mountPoints\":[{\"sourceVolume\":\"data\"}]}}]}",
        member_name);
    scope(message_free) ProtobufCMessage *spec = NULL;
    Command__Problem *problem;

    ck_assert_int_eq(json_parse(&supervise__spec__descriptor, (struct bytes){json, strlen(json)},
                                &spec, &problem),
                     0);
    ck_assert_int_eq(task_dir_create(scratch, TASK), 0);
    ck_assert_int_eq(task_dir_write_spec(scratch_path("tasks/" TASK), (Supervise__Spec *)spec), 0);
}

static void end_task(void)
{
    Command__TaskReport report = COMMAND__TASK_REPORT__INIT;
    Supervise__State state = SUPERVISE__STATE__INIT;

    report.state = STATE__TASK_STATE__TASK_STOPPED;
    state.report = &report;
    ck_assert_int_eq(task_dir_write_state(scratch_path("tasks/" TASK), &state), 0);
}

TEST(a_volume_loses_its_name_at_once_and_is_reported_until_its_files_are_gone)
{
    add_directory("volumes/data/below");
    add_directory("outside/kept");
    ck_assert_int_eq(symlink(scratch_path("outside"), scratch_path("volumes/data/link")), 0);
    ck_assert(!order_removal("data"));
    ck_assert(!exists("volumes/data"));
    ck_assert(!order_removal("data"));
    ck_assert_reported("");
    empty_trash();
    ck_assert_reported(NULL);
    ck_assert_int_eq(rmdir(scratch_path("volumes")), 0);
    ck_assert(exists("outside/kept"));
}

TEST(the_next_agent_finishes_a_deletion_and_deletes_nothing_else)
{
    add_directory("volumes/.removed-1/below");
    add_directory("volumes/data");
    ck_assert_int_eq(removals_resume(&removals), 0);
    empty_trash();
    ck_assert(!exists("volumes/.removed-1"));
    ck_assert(exists("volumes/data"));
}

TEST(a_mount_in_a_volume_keeps_its_files_and_postpones_the_deletion, .only_if = unit_is_root)
{
    int top;

    add_directory("volumes/data/mount");
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    ck_assert_int_eq(mount("none", scratch_path("volumes/data/mount"), "tmpfs", 0, NULL), 0);
    add_file("volumes/data/mount/file", 1);
    top = open(scratch_path("volumes/data/mount"), O_PATH | O_CLOEXEC);
    ck_assert(!order_removal("data"));
    while (!trash_poll(removals.trash, 0))
        poll(NULL, 0, 1);
    ck_assert_reported("a file system is mounted in it: unmount that");
    ck_assert_uint_gt(trash_due_ms(removals.trash), 0);
    ck_assert(fchdir(top) == 0 && access("file", F_OK) == 0 && umount2(".", MNT_DETACH) == 0);
    ck_assert_int_eq(chdir("/"), 0);
    close(top);
    empty_trash();
    ck_assert_reported(NULL);
}

TEST(a_volume_stays_until_its_task_has_stopped)
{
    add_directory("volumes/data");
    add_task("");
    ck_assert(order_removal("data"));
    ck_assert_reported("a task on the worker still uses it");
    end_task();
    ck_assert(!order_removal("data"));
}

TEST(a_member_uses_only_its_own_volume)
{
    add_directory("volumes/data.db-0");
    add_directory("volumes/data.db-1");
    add_task("db-0");
    ck_assert(order_removal("data.db-0"));
    ck_assert(!order_removal("data.db-1"));
}

TEST(a_task_whose_spec_is_damaged_may_use_any_volume)
{
    add_directory("volumes/other");
    add_task("");
    add_file("tasks/" TASK "/spec", 100);
    ck_assert(order_removal("other"));
}

TEST(links_and_paths_outside_are_never_removed)
{
    add_directory("volumes");
    add_directory("outside");
    ck_assert_int_eq(symlink(scratch_path("outside"), scratch_path("volumes/link")), 0);
    ck_assert(order_removal("link"));
    order_removal("../outside");
    empty_trash();
    ck_assert(exists("volumes/link"));
    ck_assert(exists("outside"));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
