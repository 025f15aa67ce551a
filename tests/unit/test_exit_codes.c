/* Tests for ignored exit codes, in the current stored format and in that of 0.1.0. */
#include <check.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/migrations/model/exit_codes.h"
#include "tests/unit/cases.h"

enum { MAX_CODES = 8, END = -1 };

static size_t count_of(const int32_t *codes)
{
    size_t count = 0;

    while (codes[count] != END)
        count++;
    return count;
}

static void assert_codes(const int32_t *codes, size_t count, const int32_t *expected)
{
    ck_assert_uint_eq(count, count_of(expected));
    ck_assert_mem_eq(codes, expected, count * sizeof *codes);
}

/* The requested codes and their stored form. */
static const struct {
    int32_t requested[MAX_CODES], stored[MAX_CODES];
} current_format[] = {
    {{END}, {END}},
    {{0, END}, {0, END}},
    {{7, END}, {7, END}},
    {{1, 2, END}, {1, 2, END}},
    {{0, 137, 143, END}, {0, 137, 143, END}},
    {{1, 0, END}, {1, 0, 0, END}},
    {{1, 0, 3, END}, {1, 0, 0, 0, 3, END}},
    {{0, 0, END}, {0, 0, 0, END}},
};

TEST(codes_come_back_as_they_were_given, .rows = ROWS(current_format))
{
    Ecs__RegisterTaskDefinitionRequest spec = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__ContainerRestartPolicy policy = ECS__CONTAINER_RESTART_POLICY__INIT;
    size_t count = count_of(current_format[_i].requested);

    policy.ignored_exit_codes =
        mem_copy(current_format[_i].requested, (count + 1) * sizeof(int32_t));
    policy.n_ignored_exit_codes = count;
    container.restart_policy = &policy;
    spec.container_definitions = containers;
    spec.n_container_definitions = 1;
    exit_codes_store(&spec);
    assert_codes(policy.ignored_exit_codes, policy.n_ignored_exit_codes, current_format[_i].stored);
    count = exit_codes_read(policy.ignored_exit_codes, policy.n_ignored_exit_codes);
    assert_codes(policy.ignored_exit_codes, count, current_format[_i].requested);
    free(policy.ignored_exit_codes);
}

/* The parser in 0.1.0 wrote each code into eight bytes, and the stored list is the start of that
 * array. */
static const struct {
    int32_t requested[MAX_CODES], known[MAX_CODES];
} released[] = {
    {{5, END}, {5, END}},
    {{1, 2, END}, {1, END}},
    {{1, 2, 3, END}, {1, 2, END}},
    {{137, 143, 1, 2, END}, {137, 143, END}},
    {{0, 1, 2, 3, 4, END}, {0, 1, 2, END}},
};

TEST(exit_codes_stored_by_0_1_0_are_read_as_far_as_they_survive, .rows = ROWS(released))
{
    int32_t stored[2 * MAX_CODES] = {0};
    size_t count = count_of(released[_i].requested);

    for (size_t i = 0; i < count; i++)
        memcpy((char *)stored + 8 * i, &released[_i].requested[i], sizeof(int32_t));
    assert_codes(stored, exit_codes_read(stored, count), released[_i].known);
}
