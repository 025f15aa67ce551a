/* Tests handling common to all requests: HTTP, headers, limits, disconnects and shutdown. */
#include <poll.h>
#include <sched.h>
#include <sys/resource.h>

#include "proto/limits/api.h"
#include "server/manager/http/http_internal.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

#define POST  "POST / HTTP/1.1\r\n"
#define GOOD  JSON_TYPE AUTHORIZATION TARGET("CreateCluster")
#define SIGV4 "Authorization: AWS4-HMAC-SHA256 "

static const struct {
    const char *description;
    const char *head;
    const char *body;
    int status;
    const char *type;
    const char *piece; /* Substring of the error message. */
} bad[] = {
    {"no target", POST JSON_TYPE AUTHORIZATION, "{}", 400, "UnknownOperationException", "not rec"},
    {"an operation ECS does not have", POST JSON_TYPE AUTHORIZATION TARGET("MakeCoffee"), "{}", 400,
     "UnknownOperationException", "Cais does not serve ecs:MakeCoffee."},
    {"another service", POST JSON_TYPE AUTHORIZATION "X-Amz-Target: AmazonSSM.StartSession\r\n",
     "{}", 400, "UnknownOperationException", "Cais does not serve ssm:StartSession."},
    {"what managers call for themselves",
     POST JSON_TYPE AUTHORIZATION "X-Amz-Target: Cais.RecordImage\r\n", "{}", 400,
     "AccessDeniedException", "only served on a manager's own socket"},
    {"the operator's by ECS's name", POST JSON_TYPE AUTHORIZATION TARGET("ListTokens"), "{}", 400,
     "UnknownOperationException", "not serve"},
    {"another type", POST "Content-Type: text/plain\r\n" AUTHORIZATION TARGET("CreateCluster"),
     "{}", 400, "UnknownOperationException", ""},
    {"a type that only begins so",
     POST "Content-Type: application/x-amz-json-1.10\r\n" AUTHORIZATION TARGET("CreateCluster"),
     "{}", 400, "UnknownOperationException", ""},
    {"nobody asks", POST JSON_TYPE TARGET("CreateCluster"), "{}", 400,
     "MissingAuthenticationTokenException", "Missing Authentication Token"},
    {"not SigV4", POST JSON_TYPE TARGET("CreateCluster") "Authorization: Bearer x\r\n", "{}", 400,
     "IncompleteSignatureException", "Bearer"},
    {"half a SigV4", POST JSON_TYPE TARGET("CreateCluster") SIGV4 "Credential=x\r\n", "{}", 400,
     "IncompleteSignatureException", "'Signature'"},
    {"bytes that are no text", POST JSON_TYPE TARGET("CreateCluster") "Authorization: \xff\xfe\r\n",
     "{}", 400, "IncompleteSignatureException", "Unsupported"},
    {"no JSON", POST GOOD, "{\"clusterName\":", 400, "SerializationException", ""},
    {"a body in another form", POST GOOD "Content-Encoding: br\r\n", "{}", 415,
     "SerializationException", "gzip or omitted"},
    {"a body that is not in the form it says", POST GOOD "Content-Encoding: gzip\r\n", "{}", 400,
     "SerializationException", "not valid gzip"},
    {"a NUL in a text", POST GOOD, "{\"clusterName\":\"a\\u0000\"}", 400, "SerializationException",
     "strings must not contain"},
    {"no object", POST GOOD, "[]", 400, "SerializationException", ""},
    {"a number for a string", POST GOOD, "{\"clusterName\":1}", 400, "SerializationException", ""},
    {"a name that is none", POST GOOD, "{\"clusterName\":\"a b\"}", 400,
     "InvalidParameterException", ""},
    {"GET of the API", "GET / HTTP/1.1\r\n" GOOD, "", 405, "MethodNotAllowed", "POST"},
    {"PUT", "PUT / HTTP/1.1\r\n" GOOD, "{}", 405, "MethodNotAllowed", "POST"},
    {"another path", "POST /ecs HTTP/1.1\r\n" GOOD, "{}", 404, "NotFound", "POST /"},
    {"POST of a status", "POST /cais/status HTTP/1.1\r\n" GOOD, "{}", 405, "MethodNotAllowed",
     "GET"},
    {"POST of metrics", "POST /metrics HTTP/1.1\r\n" GOOD, "{}", 405, "MethodNotAllowed", "GET"},
};

TEST(bad_requests_are_refused_and_never_reach_the_core, .rows = ROWS(bad))
{
    struct reply reply = ask(bad[_i].head, bad[_i].body);

    ck_assert_refused(&reply, bad[_i].status, bad[_i].type, bad[_i].piece);
    ck_assert_int_eq(world.submitted, 0);
    free(reply.body);
}

static const char *const fine[] = {
    POST GOOD,
    POST AUTHORIZATION TARGET("CreateCluster"),
    POST "Content-Type: application/x-amz-json-1.1; charset=utf-8\r\n" AUTHORIZATION TARGET(
        "CreateCluster"),
};

TEST(variant_request_headers_and_unknown_members_are_accepted, .rows = ROWS(fine))
{
    struct reply reply = ask(fine[_i], "{\"clusterName\":\"c\",\"newMember\":{\"x\":[]}}");

    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
}

/* {"clusterName":"zipped"} */
static const uint8_t zipped[] = {0x1f, 0x8b, 0x08, 0x00, 0x00, 0x00, 0x00, 0x00, 0x02, 0x03, 0xab,
                                 0x56, 0x4a, 0xce, 0x29, 0x2d, 0x2e, 0x49, 0x2d, 0xf2, 0x4b, 0xcc,
                                 0x4d, 0x55, 0xb2, 0x52, 0xaa, 0xca, 0x2c, 0x28, 0x48, 0x4d, 0x51,
                                 0xaa, 0x05, 0x00, 0x3a, 0x24, 0xea, 0xb5, 0x18, 0x00, 0x00, 0x00};

TEST(a_body_may_come_zipped)
{
    int fd = dial();
    struct reply reply;

    send_request(fd, POST GOOD "Content-Encoding: gzip\r\n", (const char *)zipped, sizeof zipped);
    reply = read_reply(fd);
    ck_assert_int_eq(reply.status, 200);
    ck_assert_ptr_nonnull(strstr(reply.body, "\"clusterName\":\"zipped\""));
    free(reply.body);
    close(fd);
}

TEST(a_response_has_its_content_type_and_a_unique_request_id)
{
    struct reply one = ask(POST GOOD, "{}");
    struct reply two = ask(POST GOOD, "");
    const char *ids[2] = {strcasestr(one.head, "x-amzn-RequestId: "),
                          strcasestr(two.head, "x-amzn-RequestId: ")};

    ck_assert_ptr_nonnull(strcasestr(one.head, "Content-Type: application/x-amz-json-1.1\r\n"));
    ck_assert_ptr_nonnull(ids[0]);
    ck_assert_ptr_nonnull(ids[1]);
    ck_assert_uint_eq(strcspn(ids[0] + 18, "\r"), 36);
    ck_assert_int_ne(strncmp(ids[0] + 18, ids[1] + 18, 36), 0);
    free(one.body);
    free(two.body);
}

TEST(a_body_may_have_a_mebibyte_and_no_more)
{
    const size_t limit = 1u << 20;
    char *body = mem_zeroed(1, limit + 2);
    int fd = dial();
    struct reply reply;

    memset(body, ' ', limit + 1);
    body[0] = '{';
    body[1] = '}';
    send_request(fd, POST GOOD, body, limit);
    reply = read_reply(fd);
    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
    send_request(fd, POST GOOD, body, limit + 1);
    reply = read_reply(fd);
    ck_assert_refused(&reply, 413, "RequestEntityTooLargeException", "1 MiB");
    free(reply.body);
    send_request(fd, POST GOOD, "{}", 2);
    reply = read_reply(fd);
    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
    free(body);
    close(fd);
}

TEST(only_small_bodies_are_accepted_while_others_fill_the_budget)
{
    scope(text_free) char *large = mem_format("%100000s", "{}");

    world.api->body_bytes += LIMIT_API_BODIES_BYTES;
    ck_assert_ecs_refused("CreateCluster", large, "ThrottlingException", "Rate exceeded");
    json_decref(ecs_ok("CreateCluster", "{}"));
    ck_assert_uint_eq(world.api->body_bytes, LIMIT_API_BODIES_BYTES);
}

TEST(a_client_that_holds_unfinished_bodies_leaves_space_for_another)
{
    enum { HELD = 48, BODY_BYTES = 1 << 20 };
    const struct sockaddr_in other = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(0x7f000002)};
    scope(text_free) char *body = mem_format("%*s", BODY_BYTES, "{}");
    scope(text_free) char *head =
        mem_format(POST GOOD "Host: localhost\r\nContent-Length: %d\r\n\r\n", BODY_BYTES);
    struct reply reply;
    int held[HELD], fd;

    for (size_t i = 0; i < HELD; i++) {
        held[i] = dial_from(&other);
        send_all(held[i], head, strlen(head));
        send_all(held[i], body, BODY_BYTES - 1);
        while (world.api->body_bytes < (i + 1) * (BODY_BYTES - 1))
            sched_yield();
    }
    fd = dial_from(&other);
    send_request(fd, POST GOOD, body, BODY_BYTES);
    reply = read_reply(fd);
    ck_assert_refused(&reply, 400, "ThrottlingException", "Rate exceeded");
    free(reply.body);
    close(fd);
    reply = ecs("CreateCluster", body);
    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
    for (size_t i = 0; i < HELD; i++)
        close(held[i]);
}

TEST(an_oversized_request_body_closes_the_connection)
{
    const size_t piece = 1u << 20;
    char *body = mem_zeroed(1, piece);
    int fd = dial();
    struct reply reply;
    char *head = mem_format(POST GOOD "Host: localhost\r\nContent-Length: %zu\r\n\r\n", piece * 64);

    send_all(fd, head, strlen(head));
    for (int i = 0; i < 64; i++)
        send_all(fd, body, piece);
    reply = read_reply(fd);
    ck_assert_int_eq(reply.status, 0);
    free(head);
    free(body);
    close(fd);
}

TEST(a_head_beyond_the_limit_is_refused)
{
    char *padding = mem_zeroed(1, 40000);
    char *head;
    struct reply reply;

    memset(padding, 'x', 39999);
    head = mem_format(POST GOOD "X-Padding: %s\r\n", padding);
    reply = ask(head, "{}");
    ck_assert(reply.status == 431 || reply.status == 413 || reply.status == 0);
    ck_assert_int_eq(world.submitted, 0);
    free(reply.body);
    free(head);
    free(padding);
}

TEST(no_leader_is_a_server_error_stating_that_nothing_was_done)
{
    struct reply reply;

    world_force(CALL_NO_LEADER);
    reply = ask(POST GOOD, "{}");
    ck_assert_refused(&reply, 500, "ServerException", "nothing was done");
    free(reply.body);
}

TEST(a_call_that_was_shed_gets_the_error_that_sdks_retry)
{
    struct reply reply;

    world_force(CALL_THROTTLED);
    reply = ask(POST GOOD, "{}");
    ck_assert_refused(&reply, 400, "ThrottlingException", "Rate exceeded");
    free(reply.body);
}

TEST(an_unknown_outcome_is_a_server_error_stating_the_uncertainty)
{
    struct reply reply;

    world_force(CALL_UNKNOWN);
    reply = ask(POST GOOD, "{}");
    ck_assert_refused(&reply, 500, "ServerException", "may or may not");
    free(reply.body);
}

TEST(the_status_page_names_the_leader)
{
    struct reply reply = ask("GET /cais/status HTTP/1.1\r\n", "");
    json_t *json = json_loads(reply.body, 0, NULL);

    ck_assert_int_eq(reply.status, 200);
    ck_assert_int_eq(number_at(json, "id"), 2);
    ck_assert_str_eq(text_at(json, "name"), "m2");
    ck_assert_str_eq(text_at(json, "zone"), "us-east-1b");
    ck_assert_int_eq(number_at(json, "leader"), 1);
    ck_assert_str_eq(text_at(json, "leader_name"), "m1");
    ck_assert_int_eq(number_at(json, "term"), 7);
    ck_assert_str_eq(text_at(json, "role"), "follower");
    ck_assert_str_eq(text_at(json, "member"), "standby");
    ck_assert(json_is_false(at(json, "ready")));
    ck_assert_int_eq(number_at(json, "last_index"), 42);
    ck_assert_int_eq(number_at(json, "commit_index"), 41);
    ck_assert_int_eq(number_at(json, "applied_index"), 40);
    ck_assert_int_eq(world.submitted, 0);
    json_decref(json);
    free(reply.body);
}

TEST(metrics_count_responses_by_operation_and_status)
{
    struct reply reply;

    free(ask(POST GOOD, "{}").body);
    free(ask(POST GOOD, "{}").body);
    free(ask(POST GOOD, "[]").body);
    reply = ask("GET /metrics HTTP/1.1\r\n", "");
    ck_assert_int_eq(reply.status, 200);
    ck_assert_ptr_nonnull(strstr(reply.body, "\ncais_raft_term 7\n"));
    ck_assert_ptr_nonnull(strstr(reply.body, "\ncais_raft_commit_index 41\n"));
    ck_assert_ptr_nonnull(strstr(reply.body, "\ncais_raft_applied_index 40\n"));
    ck_assert_ptr_nonnull(strstr(reply.body, "\ncais_is_leader 0\n"));
    ck_assert_ptr_nonnull(
        strstr(reply.body, "cais_api_requests_total{action=\"CreateCluster\",code=\"200\"} 2\n"));
    ck_assert_ptr_nonnull(
        strstr(reply.body, "cais_api_requests_total{action=\"CreateCluster\",code=\"400\"} 1\n"));
    free(reply.body);
}

TEST(a_read_is_stale_only_on_request)
{
    char *plain = head_of("ListClusters", "");
    char *stale = head_of("ListClusters", "X-Cais-Consistency: stale\r\n");
    char *write = head_of("CreateCluster", "X-Cais-Consistency: stale\r\n");

    free(ask(plain, "{}").body);
    ck_assert_int_eq(world.stale, 0);
    free(ask(stale, "{}").body);
    ck_assert_int_eq(world.stale, 1);
    free(ask(write, "{}").body); /* The header does not affect writes. */
    ck_assert_int_eq(world.stale, 1);
    free(write);
    free(plain);
    free(stale);
}

TEST(a_connection_serves_many_requests)
{
    int fd = dial();

    for (int i = 0; i < 50; i++) {
        struct reply reply;

        send_request(fd, POST GOOD, "{}", 2);
        reply = read_reply(fd);
        ck_assert_int_eq(reply.status, 200);
        free(reply.body);
    }
    ck_assert_int_eq(world.submitted, 50);
    close(fd);
}

enum { CLIENTS = 64, REQUESTS = 5 };

static void *client(void *context)
{
    int fd = dial();

    for (int i = 0; i < REQUESTS; i++) {
        char *body = mem_format("{\"clusterName\":\"c%zu-%d\"}", *(size_t *)context, i);
        struct reply reply;

        send_request(fd, POST GOOD, body, strlen(body));
        reply = read_reply(fd);
        ck_assert_int_eq(reply.status, 200);
        free(reply.body);
        free(body);
    }
    close(fd);
    return NULL;
}

TEST(many_concurrent_clients_all_get_responses)
{
    pthread_t threads[CLIENTS];
    size_t numbers[CLIENTS];

    for (size_t i = 0; i < CLIENTS; i++) {
        numbers[i] = i;
        ck_assert_int_eq(pthread_create(&threads[i], NULL, client, &numbers[i]), 0);
    }
    for (size_t i = 0; i < CLIENTS; i++)
        pthread_join(threads[i], NULL);
    ck_assert_int_eq(world.submitted, CLIENTS * REQUESTS);
}

enum { TOO_MANY = LIMIT_API_CONNECTIONS + 100 };

/* What a client sends on the connections that it holds. */
static const char *const holds[] = {
    "",
    "GET /cais/sta",
    "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{",
};

static int dial_from_another_address(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = HANG_S},
               sizeof(struct timeval));
    ck_assert_int_eq(bind(fd, (const struct sockaddr *)&at, sizeof at), 0);
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    at.sin_port = htons(api_port(world.api));
    ck_assert_int_eq(connect(fd, (const struct sockaddr *)&at, sizeof at), 0);
    return fd;
}

static void check_served(int fd)
{
    struct reply reply;

    send_request(fd, "GET /cais/status HTTP/1.1\r\n", "", 0);
    reply = read_reply(fd);
    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
}

static void raise_file_limit(void)
{
    /* Both ends of each connection are in this process. */
    const rlim_t max_files = 2 * (rlim_t)LIMIT_API_CONNECTIONS + 1024;

    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &(struct rlimit){max_files, max_files}), 0);
}

TEST(one_client_cannot_hold_all_connections, .rows = ROWS(holds))
{
    int fds[TOO_MANY], earlier = dial_from_another_address(), later;

    raise_file_limit();
    for (int i = 0; i < TOO_MANY; i++) {
        fds[i] = dial();
        send_all(fds[i], holds[_i], strlen(holds[_i]));
    }
    later = dial_from_another_address();
    check_served(later);
    check_served(earlier);
    close(later);
    close(earlier);
    for (int i = 0; i < TOO_MANY; i++)
        close(fds[i]);
}

TEST(a_proxy_may_use_all_connections_and_loses_an_idle_one_first)
{
    static const char head[] =
        "POST / HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n";
    char proceed[sizeof "HTTP/1.1 100 Continue\r\n\r\n" - 1];
    int fds[LIMIT_API_CONNECTIONS + 1];

    raise_file_limit();
    fds[0] = dial();
    send_all(fds[0], head, strlen(head));
    ck_assert_int_eq(recv(fds[0], proceed, sizeof proceed, MSG_WAITALL), sizeof proceed);
    for (size_t i = 1; i <= LIMIT_API_CONNECTIONS; i++)
        fds[i] = dial();
    check_served(fds[LIMIT_API_CONNECTIONS]);
    ck_assert_int_eq(recv(fds[1], proceed, 1, 0), 0);
    check_served(fds[2]);
    send_all(fds[0], "{}", 2);
    ck_assert_int_eq(recv(fds[0], proceed, 1, 0), 1);
    for (size_t i = 0; i <= LIMIT_API_CONNECTIONS; i++)
        close(fds[i]);
}

TEST(a_client_that_went_away_does_no_harm)
{
    struct reply reply;
    int fd = dial();

    world_hold(true);
    send_request(fd, POST GOOD, "{}", 2);
    world_await(&world.submitted, 1);
    close(fd);
    world_hold(false);
    world_await(&world.finished, 1);
    reply = ask(POST GOOD, "{}");
    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
}

/* The core wakes a thread only for the first of its responses, whose client may have
 * disconnected. */
TEST(responses_that_are_ready_together_do_not_depend_on_the_first)
{
    const struct linger reset = {.l_onoff = 1};
    int fds[CLIENTS];

    world_hold(true);
    for (int i = 0; i < CLIENTS; i++) {
        fds[i] = dial();
        send_request(fds[i], POST GOOD, "{}", 2);
        world_await(&world.submitted, i + 1);
    }
    for (int i = 0; i < CLIENTS / 2; i++) {
        ck_assert_int_eq(setsockopt(fds[i], SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
        close(fds[i]);
    }
    world_hold(false);
    for (int i = CLIENTS / 2; i < CLIENTS; i++) {
        struct reply reply = read_reply(fds[i]);

        ck_assert_int_eq(reply.status, 200);
        free(reply.body);
        close(fds[i]);
    }
}

TEST(closing_cuts_loose_what_the_core_still_has)
{
    int fds[4];

    world_hold(true);
    for (int i = 0; i < 4; i++) {
        fds[i] = dial();
        send_request(fds[i], POST GOOD, "{}", 2);
    }
    world_await(&world.submitted, 4);
    api_close(world.api);
    world.api = NULL;
    for (int i = 0; i < 4; i++) {
        ck_assert_int_eq(read_reply(fds[i]).status, 0);
        close(fds[i]);
    }
    world_hold(false);
    world_await(&world.finished, 4);
}

TEST(the_same_address_cannot_be_had_twice)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
                                  .sin_port = htons(api_port(world.api))};
    struct api_config config = {.listen = (const struct sockaddr *)&address};
    struct api *second = NULL;

    ck_assert_int_eq(api_open(&config, &second), -EADDRINUSE);
    ck_assert_ptr_null(second);
}

/* ---- tests that need a different core */

static void submit_at_once(struct core *core, struct call *call)
{
    (void)core;
    world_finish(call, NO_OUTCOME);
}

TEST(a_response_may_come_before_submit_returns, .in = "other cores")
{
    struct reply reply;

    world_open_with(submit_at_once);
    world_bootstrap();
    reply = ask(POST GOOD, "{}");
    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
    world_close();
}

TEST(a_request_before_bootstrap_gets_a_not_bootstrapped_error, .in = "other cores")
{
    struct reply reply;
    char *head = head_of("ListClusters", "");

    world_open_with(world_submit);
    reply = ask(head, "{}");
    ck_assert_refused(&reply, 500, "ServerException", "bootstrapped");
    free(reply.body);
    free(head);
    world_close();
}

#define FORM "Content-Type: application/x-www-form-urlencoded; charset=utf-8\r\n"
#define SIGNED_FOR(service)                                                                        \
    SIGV4 "Credential=AKID/20260801/us-east-1/" service "/aws4_request, SignedHeaders=host, "      \
          "Signature=" HEX32 HEX32 "\r\nX-Amz-Date: 20260801T000000Z\r\n"

/* These clients, including Terraform's first call, expect errors in XML. */
TEST(an_unsupported_operation_is_named_in_the_error_format_of_its_protocol)
{
    static const struct {
        const char *head, *body, *expected;
    } rows[] = {
        {POST FORM SIGNED_FOR("cloudformation"), "Action=CreateStack&Version=2010-05-15",
         "<ErrorResponse><Error><Type>Sender</Type><Code>InvalidAction</Code><Message>Cais does "
         "not serve cloudformation:CreateStack.</Message></Error><RequestId>"},
        {POST FORM SIGNED_FOR("ec2"), "Version=2016-11-15&Action=StopInstances",
         "<Response><Errors><Error><Code>InvalidAction</Code><Message>Cais does not serve "
         "ec2:StopInstances.</Message></Error></Errors><RequestID>"},
        {"GET /bucket HTTP/1.1\r\n" SIGNED_FOR("s3"), "",
         "<Error><Code>NotImplemented</Code><Message>Cais does not serve s3. It forwards requests "
         "to your own store: cais manager --s3 URL --s3-keys FILE.</Message>"},
        {POST FORM, "Action=Get<b>", "<Message>Cais does not serve Get.</Message>"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct reply reply = ask(rows[i].head, rows[i].body);

        ck_assert_int_eq(reply.status, 400);
        ck_assert_msg(strstr(reply.body, rows[i].expected) != NULL, "%s", reply.body);
        ck_assert_ptr_nonnull(strstr(reply.head, "Content-Type: text/xml"));
        free(reply.body);
    }
}

TEST(an_absolute_uri_is_its_path)
{
    struct reply reply = ask("POST http://localhost:4510/ HTTP/1.1\r\n" GOOD, "{}");

    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
    reply = ask("GET http://localhost:4510/cais/status HTTP/1.1\r\n", "");
    ck_assert_int_eq(reply.status, 200);
    free(reply.body);
}

SUITE(.set_up = world_open, .tear_down = world_close);
CASE("other cores");
