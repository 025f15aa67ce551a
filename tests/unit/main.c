/*
 * The main() of each unit test program. It runs one of the registered suites (cases.h).
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/cases.h"

#define DEFAULT_TIMEOUT_S "120" /* Only catches hangs: a busy machine must not cause a failure. */

enum { EXIT_USAGE = 2, EXIT_SKIPPED = 77 };

int as_cais(int argc, char **argv) __attribute__((weak));

static struct unit_test *tests; /* Tests of one file are adjacent, in line order. */
static struct unit_case *cases;

void unit_test_register(struct unit_test *test)
{
    struct unit_test **at = &tests;

    while (*at && strcmp((*at)->check.file, test->check.file) == 0 &&
           (*at)->check.line < test->check.line)
        at = &(*at)->next;
    test->next = *at;
    *at = test;
}

void unit_case_register(struct unit_case *unit_case)
{
    unit_case->next = cases;
    cases = unit_case;
}

bool unit_is_root(void)
{
    return geteuid() == 0;
}

const char *unit_needs_root(void)
{
    return unit_is_root() ? NULL : "these tests need root";
}

/* Is `file` the source of this suite? */
static bool is_suite_file(const char *file, const char *suite)
{
    const char *slash = strrchr(file, '/');
    char expected[256];

    snprintf(expected, sizeof expected, "test_%s.c", suite);
    return strcmp(slash ? slash + 1 : file, expected) == 0;
}

static bool is_same_name(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static const struct unit_case *find_case(const char *suite, const char *name)
{
    for (const struct unit_case *each = cases; each; each = each->next)
        if (is_suite_file(each->file, suite) && is_same_name(each->name, name))
            return each;
    return NULL;
}

/* Check that the suite has tests and that each case they name exists. Print an error if not. */
static bool is_suite_valid(const char *suite)
{
    bool found = false;

    for (const struct unit_test *test = tests; test; test = test->next) {
        if (!is_suite_file(test->check.file, suite))
            continue;
        if (test->in && !find_case(suite, test->in)) {
            fprintf(stderr, "%s: there is no CASE \"%s\"\n", test->check.name, test->in);
            return false;
        }
        found = true;
    }
    if (!found)
        fprintf(stderr, "this program has no tests of the suite \"%s\"\n", suite);
    return found;
}

static bool is_in_case(const struct unit_test *test, const struct unit_case *from)
{
    return is_same_name(test->in, from->name) || (!test->in && from->repeats_suite);
}

static void add_case(Suite *into, const char *suite, const struct unit_case *from)
{
    TCase *tc = tcase_create(from->name ? from->name : suite);

    tcase_add_checked_fixture(tc, from->set_up, from->tear_down);
    if (from->timeout_s != 0)
        tcase_set_timeout(tc, from->timeout_s == NO_TIMEOUT ? 0 : from->timeout_s);
    for (const struct unit_test *test = tests; test; test = test->next) {
        if (!is_suite_file(test->check.file, suite) || !is_in_case(test, from))
            continue;
        if (!test->only_if || test->only_if())
            _tcase_add_test(tc, &test->check, test->signal, test->exit_status, test->first_row,
                            test->rows ? test->rows : 1);
    }
    suite_add_tcase(into, tc);
}

static int run_suite(const char *name)
{
    static const struct unit_case plain;
    const struct unit_case *own = find_case(name, NULL) ?: &plain;
    const char *skip_reason;
    SRunner *runner;
    Suite *suite;
    int failed;

    if (own->prepare)
        own->prepare();
    skip_reason = own->skip ? own->skip() : NULL;
    if (skip_reason) {
        printf("skipped: %s\n", skip_reason);
        return EXIT_SKIPPED;
    }
    suite = suite_create(name);
    add_case(suite, name, own);
    for (const struct unit_case *each = cases; each; each = each->next)
        if (each->name && is_suite_file(each->file, name))
            add_case(suite, name, each);
    runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}

static void list_tests(void)
{
    for (const struct unit_test *test = tests; test; test = test->next)
        printf("%s:%d: %s\n", test->check.file, test->check.line, test->check.name);
}

int main(int argc, char **argv)
{
    /* The product starts its helper processes by running its own program as "cais". */
    if (strcmp(argv[0], "cais") == 0) {
        if (as_cais)
            return as_cais(argc, argv);
        fputs("a unit test was started as cais, and does not include tests/unit/as_cais.h\n",
              stderr);
        return EXIT_USAGE;
    }
    if (argc != 2) {
        fprintf(stderr, "Usage: %s SUITE | --list\n", argv[0]);
        return EXIT_USAGE;
    }
    if (strcmp(argv[1], "--list") == 0) {
        list_tests();
        return EXIT_SUCCESS;
    }
    setenv("CK_DEFAULT_TIMEOUT", DEFAULT_TIMEOUT_S, 0);
    return is_suite_valid(argv[1]) ? run_suite(argv[1]) : EXIT_USAGE;
}
