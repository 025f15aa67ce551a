#include <check.h>
#include <stdbool.h>
#include <stdlib.h>

#include "server/base/rng.h"
#include "server/linearizability/linear.h"
#include "tests/unit/cases.h"

enum { OPS_MAX = 8, MANY = 600 };

#define W(value, from, to)                                                                         \
    {                                                                                              \
        LINEAR_WRITE, value, from, to, 0                                                           \
    }
#define R(value, from, to)                                                                         \
    {                                                                                              \
        LINEAR_READ, value, from, to, 0                                                            \
    }
#define A(value, from, to)                                                                         \
    {                                                                                              \
        LINEAR_ADD, value, from, to, 0                                                             \
    }
#define C(value, from, to)                                                                         \
    {                                                                                              \
        LINEAR_CREATE, value, from, to, 0                                                          \
    }
#define U(value, from, to)                                                                         \
    {                                                                                              \
        LINEAR_UPDATE, value, from, to, 0                                                          \
    }
#define S(old, value, from, to)                                                                    \
    {                                                                                              \
        LINEAR_CAS, value, from, to, old                                                           \
    }
#define NEVER LINEAR_UNKNOWN
#define OPS(...)                                                                                   \
    {                                                                                              \
        __VA_ARGS__                                                                                \
    }

static const struct {
    const char *why;
    enum linear_verdict verdict;
    size_t count;
    struct linear_op ops[OPS_MAX];
} cases[] = {
    {"nothing happened", LINEAR_YES, 0, {{0}}},
    {"one after the other", LINEAR_YES, 2, OPS(W(1, 0, 1), R(1, 2, 3))},
    {"a stale read", LINEAR_NO, 3, OPS(W(1, 0, 1), W(2, 2, 3), R(1, 4, 5))},
    {"a lost write", LINEAR_NO, 2, OPS(W(1, 0, 1), R(0, 2, 3))},
    {"a read beside a write sees the old", LINEAR_YES, 2, OPS(W(1, 0, 5), R(0, 1, 2))},
    {"or the new", LINEAR_YES, 2, OPS(W(1, 0, 5), R(1, 1, 2))},
    {"but not the new, then the old", LINEAR_NO, 3, OPS(W(1, 0, 9), R(1, 1, 2), R(0, 3, 4))},
    {"a value never written", LINEAR_NO, 2, OPS(W(1, 0, 1), R(3, 0, 2))},
    {"two readers disagree on two writes", LINEAR_NO, 6,
     OPS(W(1, 0, 20), W(2, 0, 20), R(1, 1, 2), R(2, 3, 4), R(2, 5, 6), R(1, 7, 8))},
    {"an unknown write was done late", LINEAR_YES, 3, OPS(W(1, 0, NEVER), R(0, 5, 6), R(1, 7, 8))},
    {"or never", LINEAR_YES, 2, OPS(W(1, 0, NEVER), R(0, 5, 6))},
    {"but not undone", LINEAR_NO, 3, OPS(W(1, 0, NEVER), R(1, 5, 6), R(0, 7, 8))},
    {"nor done before it began", LINEAR_NO, 2, OPS(R(1, 0, 1), W(1, 5, NEVER))},
    {"the same value twice, unknown", LINEAR_YES, 5,
     OPS(W(1, 0, NEVER), W(1, 1, NEVER), R(1, 2, 3), W(2, 4, 5), R(1, 6, 7))},
    {"but not three times", LINEAR_NO, 7,
     OPS(W(1, 0, NEVER), W(1, 0, NEVER), W(2, 4, 5), R(1, 6, 7), W(3, 8, 9), R(1, 10, 11),
         R(3, 12, 13))},
    {"an unknown read says nothing", LINEAR_YES, 2, OPS(W(1, 0, 1), R(7, 2, NEVER))},
    {"a cas changes what it expects", LINEAR_YES, 3, OPS(W(1, 0, 1), S(1, 2, 2, 3), R(2, 4, 5))},
    {"two of them cannot both win", LINEAR_NO, 3, OPS(W(1, 0, 1), S(1, 2, 2, 5), S(1, 3, 2, 5))},
    {"a cas observes an unknown write", LINEAR_YES, 2, OPS(W(1, 0, NEVER), S(1, 2, 2, 3))},
    {"and an unknown cas", LINEAR_YES, 3, OPS(S(1, 2, 0, NEVER), S(0, 1, 1, NEVER), R(2, 4, 5))},
    {"an unknown cas needs its value too", LINEAR_NO, 2, OPS(S(1, 2, 0, NEVER), R(2, 4, 5))},
    {"unknown swaps from different values", LINEAR_YES, 3,
     OPS(S(7, 2, 0, NEVER), S(0, 2, 1, NEVER), R(2, 4, 5))},
    {"a counter counts", LINEAR_YES, 3, OPS(A(1, 0, 1), A(2, 2, 3), R(2, 4, 5))},
    {"overtaken while beside each other", LINEAR_YES, 2, OPS(A(2, 0, 5), A(1, 1, 4))},
    {"not when one was over", LINEAR_NO, 2, OPS(A(2, 0, 1), A(1, 2, 3))},
    {"one revision given twice", LINEAR_NO, 2, OPS(A(1, 0, 3), A(1, 1, 4))},
    {"an unknown addition fills the gap", LINEAR_YES, 3,
     OPS(A(1, 0, 1), A(0, 2, NEVER), A(3, 3, 4))},
    {"nothing fills this one", LINEAR_NO, 2, OPS(A(1, 0, 1), A(3, 3, 4))},
    {"two unknown, one needed", LINEAR_YES, 4,
     OPS(A(0, 0, NEVER), A(0, 1, NEVER), R(1, 2, 3), R(1, 4, 5))},
    {"made, changed, removed", LINEAR_YES, 6,
     OPS(C(1, 0, 1), U(2, 2, 3), R(2, 4, 5), W(0, 6, 7), R(0, 8, 9), C(3, 10, 11))},
    {"changed before it was there", LINEAR_NO, 2, OPS(U(2, 0, 1), C(1, 2, 3))},
    {"changed after it was removed", LINEAR_NO, 3, OPS(C(1, 0, 1), W(0, 2, 3), U(2, 4, 5))},
    {"made a second time it stays", LINEAR_YES, 3, OPS(C(1, 0, 1), C(2, 2, 3), R(1, 4, 5))},
    {"and is not what it would have been", LINEAR_NO, 3, OPS(C(1, 0, 1), C(2, 2, 3), R(2, 4, 5))},
    {"an unknown making, told by a change", LINEAR_YES, 2, OPS(C(1, 0, NEVER), U(2, 5, 6))},
    {"an unknown making, told by nothing", LINEAR_YES, 2, OPS(C(1, 0, NEVER), R(0, 5, 6))},
    {"an unknown making is not undone", LINEAR_NO, 3, OPS(C(1, 0, NEVER), U(2, 5, 6), R(0, 7, 8))},
    {"an unknown change was refused", LINEAR_YES, 3, OPS(U(2, 0, NEVER), C(1, 3, 4), R(1, 5, 6))},
    {"or was done late", LINEAR_YES, 4, OPS(U(2, 0, NEVER), C(1, 3, 4), R(1, 5, 6), R(2, 7, 8))},
    {"but makes nothing", LINEAR_NO, 2, OPS(U(2, 0, NEVER), R(2, 3, 4))},
    {"an unknown removal explains absence", LINEAR_YES, 3,
     OPS(C(1, 0, 1), W(0, 2, NEVER), R(0, 9, 10))},
    {"once", LINEAR_NO, 5, OPS(C(1, 0, 1), W(0, 2, NEVER), R(0, 4, 5), C(3, 6, 7), R(0, 9, 10))},
};

TEST(a_history_is_judged, .rows = ROWS(cases))
{
    enum linear_verdict verdict = linear_check(cases[_i].ops, cases[_i].count, 0, 1 << 20, NULL);

    ck_assert_msg(verdict == cases[_i].verdict, "%s: %d", cases[_i].why, verdict);
}

TEST(the_operation_that_does_not_fit_is_named)
{
    struct linear_op ops[] = {W(1, 0, 1), W(2, 2, 3), R(1, 4, 5), R(2, 6, 7)};
    size_t stuck = 99;

    ck_assert_int_eq(linear_check(ops, 4, 0, 1 << 20, &stuck), LINEAR_NO);
    ck_assert_uint_eq(stuck, 2);
}

TEST(a_search_without_end_is_given_up)
{
    struct linear_op ops[] = {W(1, 0, 9), W(2, 0, 9), W(3, 0, 9), R(4, 10, 11)};

    ck_assert_int_eq(linear_check(ops, 4, 0, 5, NULL), LINEAR_UNDECIDED);
    ck_assert_int_eq(linear_check(ops, 4, 0, 1 << 20, NULL), LINEAR_NO);
}

/* Generate a sequential history of a real register, then widen each operation's interval and mark
 * some outcomes as unknown. */
static void make_long_history(struct linear_op *ops, uint64_t seed)
{
    uint64_t value = 0;
    struct rng rng;

    rng_seed(&rng, seed);
    for (size_t i = 0; i < MANY; i++) {
        bool writes = rng_below(&rng, 2) == 1;

        value = writes ? i + 1 : value;
        ops[i] = (struct linear_op){writes ? LINEAR_WRITE : LINEAR_READ, value,
                                    1000 + 10 * i - rng_below(&rng, 60),
                                    1000 + 10 * i + 1 + rng_below(&rng, 60), 0};
        if (rng_below(&rng, 10) == 0)
            ops[i].returned = NEVER;
    }
}

TEST(long_histories_of_a_real_register_are_linearizable, .rows = 50)
{
    static struct linear_op ops[MANY];

    make_long_history(ops, (uint64_t)_i);
    ck_assert_int_eq(linear_check(ops, MANY, 0, 1 << 24, NULL), LINEAR_YES);
}

TEST(one_stale_read_makes_a_long_history_not_linearizable, .rows = 50)
{
    static struct linear_op ops[MANY];
    size_t write = 0;

    make_long_history(ops, (uint64_t)_i);
    while (ops[write].kind != LINEAR_WRITE || ops[write].returned == NEVER)
        write++;
    ops[MANY - 1] = (struct linear_op){LINEAR_READ, ops[write].value, 100000, 100001, 0};
    ck_assert_int_eq(linear_check(ops, MANY, 0, 1 << 24, NULL), LINEAR_NO);
}
