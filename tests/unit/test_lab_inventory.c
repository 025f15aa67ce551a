/*
 * Tests listing a lab's tasks from its workers' directories.
 */
#include <fcntl.h>
#include <string.h>

#include "tests/unit/cases.h"
#include "tests/unit/inventory_world.h"

static struct layout *layout;
static struct lab_inventory inventory;

static void set_up(void)
{
    struct layout_options options;

    scratch_make();
    layout_options_default(&options);
    layout = layout_new(&options);
    lab_inventory_init(&inventory, layout, scratch);
}

static void tear_down(void)
{
    lab_inventory_fini(&inventory);
    layout_free(layout);
    scratch_remove();
}

TEST(tasks_are_listed_by_worker_and_id_while_their_supervisors_live)
{
    struct staged late = stage_task("w2", '1', "web"), second = stage_task("w1", 'b', "");
    struct staged first = stage_task("w1", 'a', "db");

    lab_inventory_refresh(&inventory);
    ck_assert_uint_eq(inventory.count, 3);
    ck_assert_str_eq(inventory.tasks[0].service, "db");
    ck_assert_str_eq(inventory.tasks[1].id, second.id);
    ck_assert_str_eq(inventory.tasks[1].service, "");
    ck_assert_str_eq(layout->nodes[inventory.tasks[2].node].name, "w2");
    ck_assert_int_eq(lab_inventory_find(&inventory, late.id)->supervisor.pid, late.supervisor.pid);
    stage_end(&first);
    lab_inventory_refresh(&inventory);
    ck_assert_uint_eq(inventory.count, 2);
    ck_assert_ptr_null(lab_inventory_find(&inventory, first.id));
    ck_assert_str_eq(lab_inventory_find(&inventory, late.id)->service, "web");
}

static const struct {
    State__TaskState state;
    bool is_running;
    size_t programs;
} states[] = {
    {STATE__TASK_STATE__TASK_PENDING, false, 0},
    {STATE__TASK_STATE__TASK_RUNNING, true, 1},
    {STATE__TASK_STATE__TASK_STOPPING, false, 1},
    {STATE__TASK_STATE__TASK_STOPPED, false, 0}, /* Its pid may have been reused. */
};

TEST(programs_are_those_of_the_latest_state, .rows = ROWS(states))
{
    struct staged task = stage_task("w1", 'a', "web");

    lab_inventory_refresh(&inventory);
    ck_assert_int_eq(inventory.tasks[0].programs[0], task.program.pid);
    ck_assert_str_eq(inventory.tasks[0].container, "main");
    stage_state("w1", &task, states[_i].state);
    lab_inventory_refresh(&inventory);
    ck_assert(inventory.tasks[0].is_running == states[_i].is_running);
    ck_assert_uint_eq(inventory.tasks[0].program_count, states[_i].programs);
}

TEST(a_task_whose_spec_is_damaged_is_left_out)
{
    struct staged task = stage_task("w1", 'a', "web");
    scope(text_free) char *spec = mem_format("%s/w1/tasks/%s/spec", scratch, task.id);
    int fd = open(spec, O_WRONLY | O_TRUNC | O_CLOEXEC);

    ck_assert_int_eq(write(fd, "\xff\xff\xff", 3), 3);
    close(fd);
    stage_task("w1", 'b', "web");
    lab_inventory_refresh(&inventory);
    ck_assert_uint_eq(inventory.count, 1);
    ck_assert_ptr_null(lab_inventory_find(&inventory, task.id));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
