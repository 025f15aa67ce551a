/* Tests which tasks run as plain processes on a worker that supports both processes and
 * containers. */
#include "server/worker/runtime/plain_task.h"

#include "tests/unit/cases.h"
#include "tests/unit/worker_bench.h"

#define TASK(container) "{'family':'f','containerDefinitions':[{'name':'c'," container "}]}"
#define SH              ",'command':['sh','-c','true']"

static const struct {
    const char *definition;
    bool is_plain;
} tasks[] = {
    {TASK("'image':'busybox'" SH), true},
    {TASK("'image':'none','entryPoint':['/srv/app']"), true},
    {TASK("'image':'busybox'"), false}, /* Its command comes from the image. */
    {TASK("'image':'busybox:1.36'" SH), false},
    {TASK("'image':'team/web'" SH), false},
    {TASK("'image':'web@sha256:0'" SH), false},
    {TASK("'image':'ubuntu'" SH), false},
    {TASK("'image':'none','hostname':'h'" SH), false},
    {TASK("'image':'none'" SH "},{'name':'d','image':'nginx:1'" SH), false},
};

TEST(they_name_no_image_and_need_no_container, .rows = ROWS(tasks))
{
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(tasks[_i].definition);

    ck_assert_int_eq(task_is_plain(definition, false), tasks[_i].is_plain);
    message_free(&definition->base);
}

TEST(an_address_of_ones_own_needs_a_container_but_in_a_lab)
{
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(
        "{'family':'f','networkMode':'awsvpc','containerDefinitions':[{'name':'c','image':'none'" SH
        "}]}");

    ck_assert(!task_is_plain(definition, false));
    ck_assert(task_is_plain(definition, true));
    message_free(&definition->base);
}
