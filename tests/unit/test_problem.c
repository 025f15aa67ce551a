#include <check.h>
#include <stdbool.h>
#include <string.h>

#include "proto/codec/problem.h"
#include "tests/unit/cases.h"

/* Parameter Store errors and all Cloud Map errors have no "Exception" in their names. */
static bool is_exception(Command__ErrorCode code)
{
    const char *name = problem_name(code);

    return strstr(name, "Exception") || strncmp(name, "Parameter", strlen("Parameter")) == 0 ||
           code >= COMMAND__ERROR_CODE__ERROR_INVALID_INPUT;
}

TEST(every_code_but_none_has_its_service_s_name_and_status)
{
    const ProtobufCEnumDescriptor *codes = &command__error_code__descriptor;

    for (unsigned i = 1; i < codes->n_values; i++) {
        Command__ErrorCode code = (Command__ErrorCode)codes->values[i].value;
        bool server = code == COMMAND__ERROR_CODE__ERROR_SERVER;

        ck_assert(is_exception(code));
        ck_assert_int_eq(problem_status(code), server ? 500 : 400);
        ck_assert_int_eq(strcmp(problem_name(code), "ServerException") == 0, server);
    }
    ck_assert_str_eq(problem_name(COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND),
                     "ClusterNotFoundException");
}

TEST(an_unknown_code_is_a_server_exception)
{
    ck_assert_str_eq(problem_name((Command__ErrorCode)4711), "ServerException");
    ck_assert_str_eq(problem_name((Command__ErrorCode)-1), "ServerException");
    ck_assert_int_eq(problem_status((Command__ErrorCode)4711), 500);
}

TEST(a_problem_holds_its_text_and_resources)
{
    scope(problem_free) Command__Problem *problem =
        problem_new(COMMAND__ERROR_CODE__ERROR_CONFLICT, "%s was %d", "it", 7);

    problem_add_resource(problem, "one");
    problem_add_resource(problem, "two");
    ck_assert_str_eq(problem->text, "it was 7");
    ck_assert_int_eq(problem->code, COMMAND__ERROR_CODE__ERROR_CONFLICT);
    ck_assert_uint_eq(problem->n_resource_ids, 2);
    ck_assert_str_eq(problem->resource_ids[1], "two");
}
