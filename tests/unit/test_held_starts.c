/* Tests for tasks that wait for environment files, and for how the manager API's responses are
 * handled. */
#include <netinet/in.h>

#include "proto/codec/message.h"
#include "server/base/text.h"
#include "server/net/stream.h"
#include "server/worker/runtime/api_get.h"
#include "server/worker/runtime/held_starts.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"
#include "tests/unit/worker_bench.h"

#define ROLE "arn:aws:iam::000000000000:role/reads"

static const struct {
    const char *answer;
    const char *body, *problem; /* Both are NULL if the response is incomplete. */
    bool is_over, is_transient;
} rows[] = {
    {"HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\nA=1", "A=1", NULL, false, false},
    {"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", "", NULL, false, false},
    {"HTTP/1.0 200 OK\r\n\r\nA=1", "A=1", NULL, true, false},
    {"HTTP/1.0 200 OK\r\n\r\nA=1", NULL, NULL, false, false},
    {"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nA=1", NULL, NULL, false, false},
    {"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nA=1", NULL,
     "the response from the managers' API was truncated", true, true},
    {"", NULL, "the response from the managers' API was truncated", true, true},
    {"HTTP/1.1 404 Not Found\r\n\r\n<Error><Code>NoSuchKey</Code><Message>There is none.</Message>",
     NULL, "NoSuchKey: There is none.", true, false},
    {"HTTP/1.1 500 Oh\r\nContent-Length: 2\r\n\r\nno", NULL,
     "the managers' API returned status 500", false, true},
    {"HTTP/1.1 501 No\r\n\r\n", NULL, "the managers' API returned status 501", true, false},
    {"HTTP/1.1 200 OK\r\nContent-Length: 5000000000\r\n\r\n", NULL, "it is too large", false,
     false},
    {"nonsense\r\n\r\n", NULL, "the managers' API returned status 0", true, false},
};

TEST(a_response_is_complete_or_truncated, .rows = ROWS(rows))
{
    scope(response_parser_fini) struct response_parser answer = {0};
    struct bytes body = {0};
    char *problem = NULL;
    enum api_get_result verdict = API_GET_INCOMPLETE;

    if (*rows[_i].answer)
        verdict = api_get_evaluate(&answer, text_bytes(rows[_i].answer), &body, &problem);
    if (verdict == API_GET_INCOMPLETE && rows[_i].is_over)
        verdict = api_get_evaluate(&answer, (struct bytes){0}, &body, &problem);
    ck_assert_int_eq(verdict == API_GET_INCOMPLETE, !rows[_i].body && !rows[_i].problem);
    ck_assert_int_eq(verdict == API_GET_RETRY, rows[_i].is_transient);
    ck_assert_pstr_eq(problem, rows[_i].problem);
    if (rows[_i].body) {
        ck_assert_uint_eq(body.len, strlen(rows[_i].body));
        ck_assert_mem_eq(body.base, rows[_i].body, body.len);
    }
    free(problem);
}

/* ---- a fake API that sends `answer` on each connection, or nothing if it is NULL */

enum { MAX_CONNECTIONS = 16, AT_ONCE = 8 };

static const char *answer;
static struct listener *listener;
static struct stream *connections[MAX_CONNECTIONS];
static size_t connection_count;
static struct buffer requests;
static struct held_starts *held;
static char *api, *started; /* `started` is the file's content or its error message. */

static void on_received(void *context, struct bytes bytes)
{
    struct stream **connection = context;

    buffer_append(&requests, bytes.base, bytes.len);
    if (answer)
        stream_write(*connection, (struct bytes){answer, strlen(answer)});
}

static void on_ended(void *context, int reason)
{
    (void)context, (void)reason;
}

static void accepted(void *context, struct stream *stream)
{
    struct stream **connection = &connections[connection_count++];

    (void)context;
    ck_assert_uint_le(connection_count, MAX_CONNECTIONS);
    *connection = stream;
    stream_own(stream, &(struct stream_owner){
                           .received = on_received, .ended = on_ended, .context = connection});
}

static void start(struct runtime *runtime, const Worker__Assignment *assignment,
                  const Ecs__RegisterTaskDefinitionRequest *definition,
                  const struct given_secrets *secrets)
{
    (void)runtime, (void)assignment, (void)definition;
    ck_assert_ptr_null(started);
    ck_assert_uint_eq(secrets->count, 1); /* The other secret belongs to another task. */
    ck_assert_str_eq(secrets->items[0]->link, "");
    started = mem_string(*secrets->items[0]->problem ? secrets->items[0]->problem
                                                     : secrets->items[0]->value);
}

static void set_up(void)
{
    struct sockaddr_storage at = {0};
    struct sockaddr_in *here = (struct sockaddr_in *)&at;

    loop_set_up_alone();
    here->sin_family = AF_INET;
    here->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    ck_assert_int_eq(listener_open(&loop,
                                   &(struct listener_config){.at = &at,
                                                             .connections_max = MAX_CONNECTIONS,
                                                             .accepted = accepted},
                                   &listener),
                     0);
    api = mem_format("http://127.0.0.1:%u", listener_port(listener));
    held = held_starts_open(&loop, &(struct held_starts_config){.api = api, .start = start});
}

static void tear_down(void)
{
    held_starts_close(held);
    for (size_t i = 0; i < connection_count; i++)
        stream_close(connections[i], NULL, NULL);
    listener_close(listener, NULL, NULL);
    loop_tear_down();
    buffer_fini(&requests);
    free(steal(started));
    free(api);
}

static bool take_as(unsigned number, const char *file)
{
    Worker__Secret given = WORKER__SECRET__INIT, other = WORKER__SECRET__INIT;
    Worker__Secret *items[] = {&other, &given};
    Worker__Assignment *assignment;
    Ecs__RegisterTaskDefinitionRequest *definition =
        bench_definition("{'family':'web','executionRoleArn':'" ROLE "','containerDefinitions':[{"
                         "'name':'web','image':'x','environmentFiles':[{'type':'s3',"
                         "'value':'arn:aws:s3:::b/a.env'}]}]}");
    char *id = bench_id(number);
    bool taken;

    assignment = bench_assignment(id);
    given.value_from = (char *)file;
    given.execution_role = other.execution_role = ROLE;
    other.value_from = "arn:aws:s3:::b/other.env";
    given.link = other.link = "/b/a.env?signed";
    taken = held_starts_add(held, assignment, definition, &(struct given_secrets){items, 2});
    message_free(&assignment->base);
    message_free(&definition->base);
    free(id);
    return taken;
}

static bool take(const char *file)
{
    return take_as(1, file);
}

static bool drop(void)
{
    char *id = bench_id(1);
    bool dropped = held_starts_drop(held, id);

    free(id);
    return dropped;
}

TEST(a_task_starts_with_its_file)
{
    answer = "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nA=1";
    ck_assert(take("arn:aws:s3:::b/a.env"));
    ck_assert_ptr_null(started);
    loop_until(started);
    ck_assert_str_eq(started, "A=1");
    ck_assert_str_eq(buffer_text(&requests), "GET /b/a.env?signed HTTP/1.0\r\nHost: cais\r\n\r\n");
    ck_assert(!drop());
}

TEST(a_task_starts_with_the_problem_if_there_is_no_file)
{
    answer = "HTTP/1.1 403 No\r\nContent-Length: 21\r\n\r\n<Code>Denied</Code>no";
    ck_assert(take("arn:aws:s3:::b/a.env"));
    loop_until(started);
    ck_assert_str_eq(started, "Denied: ");
}

static const char *const transient_failures[] = {
    "HTTP/1.1 503 No\r\nContent-Length: 17\r\n\r\n<Code>Away</Code>",
    "HTTP/1.1 403 No\r\nContent-Length: 23\r\n\r\n<Code>NoRoleYet</Code>."};

TEST(a_failure_that_may_pass_is_not_the_end, .rows = ROWS(transient_failures))
{
    answer = transient_failures[_i];
    ck_assert(take("arn:aws:s3:::b/a.env"));
    loop_until(requests.len > 0);
    answer = "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nA=1";
    loop_until(started);
    ck_assert_str_eq(started, "A=1");
    ck_assert_uint_eq(connection_count, 2);
}

static void save_problem(void *context, struct bytes body, const char *problem)
{
    (void)context, (void)body;
    started = mem_string(problem);
}

TEST(a_store_that_stays_away_is_given_up)
{
    answer = transient_failures[0];
    api_get_start(&loop, &(struct api_get_config){
                             .api = api, .uri = "/", .timeout_ms = 2000, .done = save_problem});
    loop_until(started);
    ck_assert_str_eq(started, "Away: ");
    ck_assert_uint_le(connection_count, 5); /* The retry delays grow. */
}

TEST(nobody_waits_for_files_of_others)
{
    ck_assert(!take("arn:aws:s3:::b/none.env"));
}

TEST(a_held_start_can_be_dropped)
{
    answer = NULL;
    ck_assert(take("arn:aws:s3:::b/a.env"));
    loop_until(requests.len > 0);
    ck_assert(drop());
    ck_assert(!drop());
    ck_assert_ptr_null(started);
}

TEST(a_few_files_are_fetched_at_once)
{
    answer = NULL;
    for (unsigned i = 0; i <= AT_ONCE; i++)
        ck_assert(take_as(1 + i, "arn:aws:s3:::b/a.env"));
    loop_until(connection_count >= AT_ONCE);
    for (int i = 0; i < 20; i++)
        uv_run(&loop, UV_RUN_NOWAIT);
    ck_assert_uint_eq(connection_count, AT_ONCE);
    answer = "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nA=1";
    ck_assert(drop());
    loop_until(started); /* The last task gets the freed slot. */
    ck_assert_str_eq(started, "A=1");
}

TEST(a_start_fails_with_a_reason_if_the_worker_cannot_reach_the_api)
{
    held_starts_close(held);
    held = held_starts_open(&loop, &(struct held_starts_config){.start = start});
    ck_assert(take("arn:aws:s3:::b/a.env"));
    loop_until(started);
    ck_assert_str_eq(started, "this worker cannot reach the managers' API");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
