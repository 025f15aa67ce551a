/*
 * Unit tests register themselves with these macros, and main.c runs them with Check. Each file
 * tests/unit/test_<module>.c is the suite <module>, and each test runs in a process of its own.
 *
 *     TEST(an_empty_name_is_refused) { ... }
 *     TEST(names_are_parsed, .rows = ROWS(names)) { ... names[_i] ... }
 *     SUITE(.set_up = world_open, .tear_down = world_close);
 *
 * SUITE is optional. Tests that need another fixture name a CASE:
 *
 *     TEST(a_bad_index_aborts, .in = "aborting", .signal = SIGABRT) { ... }
 *     CASE("aborting", .set_up = world_open);
 */
#pragma once

#include <check.h>
#include <stdbool.h>
#include <stdlib.h>

#define ROWS(table) ((int)(sizeof(table) / sizeof *(table)))

struct unit_test {
    TTest check;
    struct unit_test *next;

    int rows;              /* Run once for each _i from first_row to rows - 1. */
    int first_row;         /* 0 by default. */
    int signal;            /* The test passes only if it ends by this signal. */
    int exit_status;       /* The test passes only if it exits with this status. */
    const char *in;        /* The name of its CASE, or NULL for the SUITE's fixture. */
    bool (*only_if)(void); /* The test is skipped if this returns false. */
};

struct unit_case {
    const char *file;
    const char *name; /* NULL for a SUITE. */
    struct unit_case *next;

    SFun set_up; /* Both run in each test's process. */
    SFun tear_down;
    /* Guards against hangs: 0 means CK_DEFAULT_TIMEOUT, and NO_TIMEOUT disables it. */
    int timeout_s;

    bool repeats_suite; /* CASE only: also run the tests that name no case, with this fixture. */

    /* SUITE only, called once before all tests. `skip` returns why they cannot run, or NULL. */
    void (*prepare)(void);
    const char *(*skip)(void);
};

enum { NO_TIMEOUT = -1 };

/* The limit for every wait that is expected to succeed, and for every timeout that is not meant to
 * expire. It only guards against hangs, and is shorter than Check's timeout so that a failure names
 * its line. */
enum { HANG_S = 60, HANG_MS = HANG_S * 1000 };

/* A duration that never expires during a test, and so cannot satisfy a wait by expiring. */
enum { NEVER_S = 10 * HANG_S, NEVER_MS = NEVER_S * 1000 };

void unit_test_register(struct unit_test *test);
void unit_case_register(struct unit_case *unit_case);

/* For .only_if and .skip. */
bool unit_is_root(void);
const char *unit_needs_root(void);

#define TEST(test, ...)                                                                            \
    static void test##_fn(int _i);                                                                 \
    __attribute__((constructor)) static void test##_register(void)                                 \
    {                                                                                              \
        static struct unit_test entry_ = {.check = {#test, test##_fn, __FILE__, __LINE__},         \
                                          __VA_ARGS__};                                            \
        unit_test_register(&entry_);                                                               \
    }                                                                                              \
    static void test##_fn(int _i __attribute__((unused)))

#define SUITE(...)      UNIT_CASE(UNIT_CASE_NAME(__COUNTER__), .name = NULL, __VA_ARGS__)
#define CASE(text, ...) UNIT_CASE(UNIT_CASE_NAME(__COUNTER__), .name = text, __VA_ARGS__)

#define UNIT_CASE_NAME(number) UNIT_JOIN(unit_case_, number)
#define UNIT_JOIN(left, right) left##right
#define UNIT_CASE(function, ...)                                                                   \
    __attribute__((constructor)) static void function(void)                                        \
    {                                                                                              \
        static struct unit_case entry_ = {.file = __FILE__, __VA_ARGS__};                          \
        unit_case_register(&entry_);                                                               \
    }                                                                                              \
    _Static_assert(true, "a semicolon follows")
