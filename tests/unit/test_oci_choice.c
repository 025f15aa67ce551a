#include "server/worker/oci/oci_choice.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/worker/oci/oci.h"
#include "server/worker/runtime/tree.h"
#include "tests/unit/as_cais.h"
#include "tests/unit/cases.h"

static char test_dir[] = "/tmp/test_oci_choice.XXXXXX";
static char *broken; /* A runtime that cannot start containers. */
static uv_loop_t loop;

static void set_up(void)
{
    FILE *file;

    ck_assert_ptr_nonnull(mkdtemp(test_dir));
    broken = mem_format("%s/broken", test_dir);
    file = fopen(broken, "we");
    ck_assert_ptr_nonnull(file);
    fputs("#!/bin/sh\n[ ! -e ${0%broken}hangs ] || exec sleep 600\nexit 1\n", file);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_int_eq(chmod(broken, 0755), 0);
    must_succeed(uv_loop_init(&loop));
}

static void tear_down(void)
{
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
    ck_assert_int_eq(tree_remove(test_dir), 0);
    free(broken);
}

static void changed(void *context, const char *program)
{
    *(char **)context = mem_string(program);
}

/* Run until the trial finishes. Set *out_changed to the reported runtime, or NULL; the caller frees
 * it. */
static struct oci_choice *choose(const char *first, bool is_fixed, char **out_changed)
{
    const struct oci_choice_config config = {.dir = test_dir,
                                             .first = first,
                                             .is_fixed = is_fixed,
                                             .changed = changed,
                                             .context = out_changed};
    struct oci_choice *choice = oci_choice_new(&loop, &config);

    *out_changed = NULL;
    ck_assert_str_eq(oci_choice_program(choice), first);
    ck_assert_ptr_null(oci_choice_problem(choice));
    uv_run(&loop, UV_RUN_ONCE);
    return choice;
}

TEST(a_working_runtime_replaces_a_broken_one)
{
    const char *installed[OCI_PROGRAMS];
    scope(text_free) char *reported = NULL;
    struct oci_choice *choice = choose(broken, false, &reported);

    ck_assert_uint_gt(oci_find(installed), 0);
    ck_assert_str_eq(reported, installed[0]);
    ck_assert_str_eq(oci_choice_program(choice), installed[0]);
    ck_assert_ptr_null(oci_choice_problem(choice));
    oci_choice_close(choice);
}

TEST(a_runtime_chosen_by_the_operator_is_not_replaced)
{
    scope(text_free) char *reported = NULL;
    struct oci_choice *choice = choose(broken, true, &reported);

    ck_assert_ptr_null(reported);
    ck_assert_str_eq(oci_choice_program(choice), broken);
    ck_assert_ptr_nonnull(
        strstr(oci_choice_problem(choice), "/broken cannot start containers on this machine: "));
    oci_choice_close(choice);
}

TEST(it_may_be_closed_while_it_tries)
{
    char *reported = NULL;
    const struct oci_choice_config config = {
        .dir = test_dir, .first = broken, .changed = changed, .context = &reported};

    scope(text_free) char *hangs = mem_format("%s/hangs", test_dir);

    ck_assert_int_eq(mkdir(hangs, 0700), 0);
    oci_choice_close(oci_choice_new(&loop, &config));
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_ptr_null(reported);
}

static const char *why_skipped(void)
{
    const char *installed[OCI_PROGRAMS];

    if (geteuid() != 0 || oci_find(installed) == 0)
        return "containers need root and an OCI runtime";
    return NULL;
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = why_skipped);
