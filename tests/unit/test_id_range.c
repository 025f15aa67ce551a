#include "server/worker/users/id_range.h"

#include <stdbool.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "tests/unit/cases.h"
#include "tests/unit/own_run.h"

static void set_up(void)
{
    own_run_open();
}

/* Create a task directory. The caller frees the returned path. */
static char *task_new(unsigned number)
{
    char *path = mem_format("/run/task%u", number);

    ck_assert_int_eq(mkdir(path, 0700), 0);
    return path;
}

static uint32_t must_take(const char *path)
{
    uint32_t first = 0;

    ck_assert_int_eq(id_range_acquire(path, &first), 0);
    return first;
}

TEST(no_two_tasks_have_an_id_in_common)
{
    bool taken[ID_RANGE_COUNT] = {false};

    for (unsigned i = 0; i < ID_RANGE_COUNT; i++) {
        scope(text_free) char *path = task_new(i);
        uint32_t number = (must_take(path) - ID_RANGE_FIRST) / ID_RANGE_SIZE;

        ck_assert_uint_lt(number, ID_RANGE_COUNT);
        ck_assert(!taken[number]);
        taken[number] = true;
    }
}

TEST(an_exhausted_pool_needs_a_range_to_be_released)
{
    scope(text_free) char *late = mem_string("/run/late");
    uint32_t first;

    for (unsigned i = 0; i < ID_RANGE_COUNT; i++) {
        scope(text_free) char *path = task_new(i);

        must_take(path);
    }
    mkdir(late, 0700);
    ck_assert_int_eq(id_range_acquire(late, &first), ID_RANGE_NONE_FREE);
    ck_assert_int_eq(id_range_release("/run/task7"), 0);
    must_take(late);
    ck_assert_int_eq(id_range_release(late), 0);
}

TEST(a_killed_task_s_range_is_free_once_its_directory_is_gone)
{
    for (unsigned i = 0; i < ID_RANGE_COUNT; i++) {
        scope(text_free) char *path = task_new(i);

        must_take(path);
    }
    ck_assert_int_eq(rmdir("/run/task9"), 0);
    mkdir("/run/next", 0700);
    must_take("/run/next");
}

TEST(the_last_leaves_nothing)
{
    scope(text_free) char *one = task_new(1);
    scope(text_free) char *other = task_new(2);

    must_take(one);
    must_take(other);
    ck_assert_int_eq(id_range_release(one), 0);
    ck_assert_int_eq(id_range_release(one), 0);
    ck_assert_int_eq(access("/run/cais", F_OK), 0);
    ck_assert_int_eq(id_range_release(other), 0);
    ck_assert_int_lt(access("/run/cais", F_OK), 0);
    ck_assert_int_eq(id_range_release(other), 0);
}

TEST(a_sweep_releases_the_ranges_of_removed_tasks)
{
    scope(text_free) char *gone = task_new(1);
    scope(text_free) char *live = task_new(2);

    must_take(gone);
    must_take(live);
    ck_assert_int_eq(rmdir(gone), 0);
    ck_assert_int_eq(id_range_sweep(), 0);
    ck_assert_int_eq(access("/run/cais/users", F_OK), 0);
    ck_assert_int_eq(id_range_release(live), 0);
    ck_assert_int_lt(access("/run/cais", F_OK), 0);
    ck_assert_int_eq(id_range_sweep(), 0);
}

SUITE(.set_up = set_up, .skip = unit_needs_root);
