/* Tests which of the API's errors a scenario may retry. */
#include "server/lab/rehearsal/service.h"
#include "tests/unit/cases.h"
#include "tests/unit/mock_upstream.h"

static const struct {
    int status;
    const char *type;
    bool is_transient;
} errors[] = {
    {400, "ThrottlingException", true},
    {500, "ServerException", true},
    {400, "ServiceNotFoundException", false},
};

TEST(only_overload_and_failures_of_a_manager_are_transient, .rows = ROWS(errors))
{
    scope(text_free) char *url = open_upstream();
    scope(text_free) char *body =
        mem_format("{\"__type\":\"%s\",\"message\":\"no\"}", errors[_i].type);
    scope(text_free) char *response =
        mem_format("HTTP/1.1 %d Error\r\nContent-Length: %zu\r\n\r\n%s", errors[_i].status,
                   strlen(body), body);
    const struct service_api api = {.endpoint = url, .timeout_ms = HANG_MS};
    struct service_refusal refusal = {0};

    start_upstream(response);
    ck_assert_ptr_null(service_call(&api, "UpdateService", json_object(), &refusal));
    end();
    ck_assert_str_eq(refusal.text, "UpdateService: no");
    ck_assert_int_eq(refusal.is_transient, errors[_i].is_transient);
    free(refusal.text);
    close(upstream.listener);
}
