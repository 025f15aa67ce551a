/*
 * Test the history of a load command's operations, and its checks.
 */
#include <check.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/rng.h"
#include "server/base/text.h"
#include "server/lab/operations/op_checks.h"
#include "tests/unit/cases.h"

static struct op_history history;
static struct buffer found;

static void teardown(void)
{
    op_history_fini(&history);
    buffer_fini(&found);
}

SUITE(.tear_down = teardown);

/* Line n arrives at n seconds. */
static bool add_line(const char *line)
{
    return op_history_add_line(&history, text_bytes(line), (history.line_count + 1) * 1000000);
}

static void add_event(unsigned process, const char *type, const char *function, const char *value,
                      const char *key)
{
    scope(text_free) char *line =
        mem_format("{\"process\":%u,\"type\":\"%s\",\"f\":\"%s\",\"value\":%s,\"key\":%s}", process,
                   type, function, value, key ? key : "null");

    ck_assert_msg(add_line(line), "%s", history.problem);
}

/* Each part is "OUTCOME F VALUE [KEY]", and completes before the next one starts. */
static void add_operations(const char *text)
{
    scope(text_free) char *copy = mem_string(text);

    for (char *rest = copy, *part; (part = strsep(&rest, ";"));) {
        const char *outcome = strsep(&part, " "), *function = strsep(&part, " ");
        const char *value = strsep(&part, " ");
        unsigned process = (unsigned)history.count;

        add_event(process, "invoke", function, value, part);
        if (strcmp(outcome, "open") != 0)
            add_event(process, outcome, function, value, part);
    }
}

static enum op_verdict judge(op_check *check, unsigned since_s)
{
    return check(&history, (struct op_scope){since_s * UINT64_C(1000000), history.line_count},
                 &found);
}

static void assert_found(const char *text)
{
    ck_assert_msg(strstr(buffer_text(&found), text), "%s: not in %s", text, buffer_text(&found));
}

#define KEPT   op_check_kept
#define ONCE   op_check_once
#define LINEAR op_check_linearizable

static const struct {
    op_check *check;
    const char *operations;
    unsigned since_s;
    enum op_verdict verdict;
    const char *finding;
} histories[] = {
    {KEPT, "ok add 1;info add 2;fail add 3;open add 4;ok read [1]", 0, OP_HOLDS, "none of 1 "},
    {KEPT, "ok add {\"a\":1,\"b\":2};ok read [{\"b\":2,\"a\":1}]", 0, OP_HOLDS, "none of 1 "},
    {KEPT, "ok add 1;ok add 2;ok add 3;ok read [1,2,3];ok read [1]", 0, OP_VIOLATED,
     "lost 2 of 3 acknowledged writes, from 3.00 s to 5.00 s; the first is add 2 (ok, from 3.000 s "
     "to 4.000 s), which is missing from read [1] (ok, from 9.000 s to 10.000 s)"},
    {KEPT, "ok add 1;ok Add 2;ok READ [1]", 0, OP_VIOLATED, "lost 1 of 2"},
    {KEPT, "ok add 1;ok read null", 0, OP_VIOLATED, "lost 1 of 1"},
    {KEPT, "ok add 1 7;ok add 2 8;ok read [1,2] 7;ok read [] 8", 0, OP_VIOLATED, "2 at key 8"},
    {KEPT, "ok add 1;ok read [1];ok add 2", 0, OP_TOO_EARLY, "not read back"},
    {KEPT, "ok add 1;ok read [1];fail read null", 4, OP_TOO_EARLY, "not read back"},
    {KEPT, "info add 1;ok read []", 0, OP_TOO_EARLY, "no add"},
    {KEPT, "ok put 1;ok get null", 0, OP_TOO_EARLY, "no add"},
    {KEPT, "ok add 1;ok read 1", 0, OP_UNDECIDED, "must return a list"},
    {KEPT, "ok add 1;ok add 1;ok read [1]", 0, OP_UNDECIDED, "a new value"},
    {KEPT, "ok write 1;ok cas [1,2];ok read 2", 0, OP_HOLDS, "none of 2 "},
    {KEPT, "info write 1;ok write 2;ok read 1", 0, OP_HOLDS, "none of 1 "},
    {KEPT, "ok write 1;ok write 2;ok read 1", 0, OP_VIOLATED, "the first is write 2"},
    {KEPT, "ok write 1;fail write 2;ok read 2", 0, OP_VIOLATED, "the first is write 1"},
    {KEPT, "ok write 1 7;ok write 1 8;ok read 1 7;ok read null 8", 0, OP_VIOLATED, "lost 1 of 2"},
    {KEPT, "ok write 1 7;ok write 1 8;ok read 1 7", 0, OP_TOO_EARLY, "at key 8"},

    {ONCE, "ok add 1;ok add 2;ok read [1,2];ok read [2,1]", 0, OP_HOLDS, "each of 2 values"},
    {ONCE, "info add 1;ok add 1;ok read [1,1];ok read [1,1];ok read [1]", 0, OP_VIOLATED,
     "1 repeat among 1 values; the first: 1 occurs 2 times in read [1,1] (ok, from 5.000 s"},
    {ONCE, "ok take 1 7;ok take 1 8;info take 1 8;ok take null;ok take null", 0, OP_HOLDS, "of 2 "},
    {ONCE, "ok take 1;ok take 2;ok take 1", 0, OP_VIOLATED,
     "take 1 (ok, from 1.000 s to 2.000 s), and again take 1 (ok, from 5.000 s"},
    {ONCE, "ok take 1;ok take null", 2, OP_TOO_EARLY, "after the last fault"},
    {ONCE, "ok add 1;ok read []", 0, OP_TOO_EARLY, "after the last fault"},

    {LINEAR, "ok read null;ok write 1;fail cas [2,3];ok cas [1,2];ok read 2", 0, OP_HOLDS, "of 4 "},
    {LINEAR, "open write 1;ok write 2;ok read 1", 0, OP_HOLDS, "3 operations on 1 key"},
    {LINEAR, "ok write 1 7;ok read null 8;ok read 1 7", 0, OP_HOLDS, "2 keys"},
    {LINEAR, "ok write 1;ok cas [1,2];ok cas [2,3];ok cas [3,4];ok read 3;ok read 4", 0,
     OP_VIOLATED,
     "no order explains cas 2 to 3 (ok, from 5.000 s to 6.000 s), cas 3 to 4 (ok, from 7.000 s to "
     "8.000 s), read 3 (ok, from 9.000 s to 10.000 s)"},
    {LINEAR, "ok write 1;ok write 2;ok write 3;ok write 4;ok read 4;ok read 1", 0, OP_VIOLATED,
     " s), read 1 (ok, from 11.000 s"},
    {LINEAR, "fail write 2;ok read 2", 0, OP_VIOLATED, "no write explains read 2"},
    {LINEAR, "ok write 1;ok read 1;ok write 2", 4, OP_TOO_EARLY, "after the last fault"},
    {LINEAR, "fail write 1;ok read null", 0, OP_TOO_EARLY, "acknowledged write"},
    {LINEAR, "ok add 1;ok read [1]", 0, OP_TOO_EARLY, "acknowledged write"},
};

TEST(a_check_holds_only_on_evidence, .rows = ROWS(histories))
{
    add_operations(histories[_i].operations);
    ck_assert_int_eq(judge(histories[_i].check, histories[_i].since_s), histories[_i].verdict);
    assert_found(histories[_i].finding);
    ck_assert_ptr_null(strstr(buffer_text(&found), "read 4")); /* It is never needed. */
}

TEST(a_read_need_not_have_a_write_that_it_overlaps)
{
    add_operations("ok add 1");
    add_event(1, "invoke", "add", "2", NULL);
    add_event(2, "invoke", "read", "null", NULL);
    add_event(1, "ok", "add", "2", NULL);
    add_event(2, "ok", "read", "[1]", NULL);
    ck_assert_int_eq(judge(op_check_kept, 0), OP_TOO_EARLY);
    ck_assert_int_eq(op_check_kept(&history, (struct op_scope){0, 2}, &found), OP_HOLDS);
}

/* Five clients use a register that takes each operation at its invocation. One read is stale. */
TEST(a_long_history_shrinks_to_three_operations)
{
    enum { CLIENTS = 5, OPERATIONS = 3000, STALE_AT = 2000 };
    char values[CLIENTS][16];
    const char *functions[CLIENTS] = {0};
    unsigned value = 0, old = 0;
    size_t blamed = 0;
    struct rng rng;

    rng_seed(&rng, 1);
    for (unsigned i = 1; i < OPERATIONS; i++) {
        unsigned client = (unsigned)rng_below(&rng, CLIENTS);
        bool writes = i == 1 || (i != STALE_AT && rng_below(&rng, 2) == 0);

        if (functions[client])
            add_event(client, "ok", functions[client], values[client], NULL);
        value = writes ? i : value;
        old = i == STALE_AT / 2 ? value : old;
        functions[client] = writes ? "write" : "read";
        snprintf(values[client], sizeof *values, "%u", i == STALE_AT ? old : value);
        add_event(client, "invoke", functions[client], values[client], NULL);
    }
    ck_assert_int_eq(judge(op_check_linearizable, 0), OP_VIOLATED);
    for (size_t i = 0; i < history.count; i++)
        blamed += history.ops[i].is_blamed;
    ck_assert_msg(blamed == 3 && history.ops[STALE_AT - 1].is_blamed, "%s", buffer_text(&found));
}

#define INVOKE "{\"type\":\"invoke\",\"f\":\"add\"}"

/* The line follows INVOKE. */
static const struct {
    const char *line;
    bool is_recorded;
    const char *problem;
} lines[] = {
    {" {\"type\": \"ok\", \"f\": \"add\"}\r", true, NULL},
    {"", false, NULL},
    {"{\"type\":\"info\",\"message\":\"a log in JSON\"}", false, NULL},
    {"{\"type\":\"debug\",\"f\":\"main.c\"}", false, NULL},
    {"warning: {\"type\":\"ok\",\"f\":\"add\"}", false, "cannot record the operation warning: "},
    {"{\"type\":\"ok\",\"f\":\"add\",\"value\":\"\xff\033\"}", false, "\"??\""},
    {INVOKE, false, "give each client its own `process`"},
    {"{\"type\":\"ok\",\"f\":\"read\"}", false, "must follow an `invoke`"},
    {"{\"type\":\"ok\",\"f\":\"add\",\"process\":2}", false, "must follow an `invoke`"},
    {"{\"type\":\"invoke\",\"f\":\"cas\",\"process\":2,\"value\":1}", false, "[OLD, NEW]"},
};

TEST(an_operation_that_cannot_be_recorded_is_a_problem, .rows = ROWS(lines))
{
    ck_assert(add_line(INVOKE));
    ck_assert_int_eq(add_line(lines[_i].line), lines[_i].is_recorded);
    ck_assert_int_eq(history.problem != NULL, lines[_i].problem != NULL);
    buffer_append_text(&found, history.problem ? history.problem : "");
    assert_found(lines[_i].problem ? lines[_i].problem : "");
}

TEST(the_next_command_may_use_the_same_process)
{
    ck_assert(add_line(INVOKE));
    op_history_end_command(&history, 1500000);
    ck_assert(add_line(INVOKE));
    ck_assert_uint_eq(history.ops[0].latency_us, 500000);
}
