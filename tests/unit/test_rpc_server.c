/* The worker RPC over a real connection, with certificates, into a core of one manager. */
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proto/level/level.h"
#include "server/api/operator/tokens.h"
#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/manager/dispatch/rpc_server.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_client.h"
#include "server/net/tls/join_token.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"
#include "tests/unit/pki.h"

#define ID    PKI_WORKER
#define OTHER "ffffffffffffffffffffffffffffffff"

enum { SESSION = 7 };

/* The result of one call. */
struct test_call {
    int done;
    enum grpc_status status;
    struct buffer reply;
};

static char dir[40];
static struct env *env;
static struct core *core;
static struct usages *usages;
static struct rpc_server *server;
static struct grpc_client *client;
static uv_async_t wake;
static struct sockaddr_storage server_address;
static struct test_call last_call, pull;
static struct pki pki;
static struct tls_identity *worker; /* The caller's identity. */
static struct token token = {.role = TOKEN_WORKER, .id = 7, .secret = {1, 2, 3}};
static bool has_token;

static uint64_t now(clockid_t clock)
{
    struct timespec at;

    clock_gettime(clock, &at);
    return (uint64_t)at.tv_sec * 1000 + (uint64_t)at.tv_nsec / 1000000;
}

static void send_nowhere(void *context, uint64_t to, struct bytes frame)
{
    (void)context;
    (void)to;
    (void)frame;
    ck_abort_msg("there is no other manager");
}

static void push(void *context)
{
    (void)context;
}

static void wake_core(void *context)
{
    (void)context;
    uv_async_send(&wake);
}

static void token_made(void *context)
{
    (void)context;
    has_token = true;
}

static void on_wake(uv_async_t *handle)
{
    (void)handle; /* Waking the loop is enough. */
}

static bool turn_and(bool condition)
{
    if (core)
        ck_assert_int_eq(core_turn(core, now(CLOCK_MONOTONIC), now(CLOCK_REALTIME)), 0);
    return condition;
}

static bool is_ready(void)
{
    struct core_status status;

    core_status(core, &status);
    return status.ready;
}

static void core_up(void)
{
    static const struct member self = {
        .id = 1,
        .role = MEMBER_VOTER,
        .name = "m1",
        .zone = "a",
        .host = "127.0.0.1",
        .peer_port = 4512,
        .rpc_port = 4511,
        .api_port = 4510,
    };
    struct core_config config = {
        .id = 1,
        .first = &self,
        .first_count = 1,
        .region = "us-east-1",
        .account = "000000000000",
        .env = env,
        .election_ms = 50,
        .raft_heartbeat_ms = 10,
        .worker_heartbeat_ms = NEVER_MS, /* A Pull with no updates outlasts every test. */
        .worker_lost_ms = 2 * NEVER_MS,
        .levels = levels_known,
        .highest_level = levels_known.highest,
        .seed = 1,
        .send = send_nowhere,
        .push = push,
        .wake = wake_core,
        .cluster = "c",
        .token_id = 1,
        .worker_token_id = token.id,
        .token_made = token_made,
        .authority = bytes_of(&pki.ca),
        .authority_key = bytes_of(&pki.ca_key),
    };

    has_token = false;
    tokens_digest((struct bytes){token.secret, sizeof token.secret}, config.worker_token_digest);
    ck_assert_int_eq(core_open(&config, now(CLOCK_MONOTONIC), now(CLOCK_REALTIME), &core), 0);
}

static struct tls_identity *identity_of_role(enum identity_role role)
{
    struct tls_identity *identity = NULL;
    struct node_files node;
    struct tls_files files;

    node_files_init(&node, &pki, grant_of("c", role, 2));
    files = node_files_tls(&node, &pki);
    ck_assert_int_eq(tls_identity_new(&files, &identity), 0);
    node_files_fini(&node);
    return identity;
}

static void open_server(void)
{
    struct node_files node;
    struct tls_files files;
    const struct remote_broker_config broker = {
        .self = 1, .core = core, .env = env, .usages = usages, .dir = dir};
    struct rpc_server_config config = {
        .core = core, .files = &files, .cluster = "c", .env = env, .remote_broker = &broker};

    ck_assert_int_eq(address_parse("127.0.0.1:0", &server_address, NULL), 0);
    node_files_init(&node, &pki, grant_of("c", IDENTITY_MANAGER, 1));
    files = node_files_tls(&node, &pki);
    config.listen = &server_address;
    ck_assert_int_eq(rpc_server_open(&config, &server), 0);
    address_set_port(&server_address, rpc_server_port(server));
    node_files_fini(&node);
}

/* Connect with `identity`, or without a client certificate if it is NULL. */
static void dial(struct tls_identity *identity)
{
    uint8_t digest[IDENTITY_DIGEST_BYTES];
    const struct tls_dial tls = {.protocol = TLS_RPC, .identity = identity, .authority = digest};
    const struct grpc_client_config to = {
        .to = server_address, .connect_timeout_ms = HANG_MS, .tls = &tls};

    ck_assert_int_eq(identity_pem_digest(bytes_of(&pki.ca), digest), 0);
    if (client)
        grpc_client_close(client);
    ck_assert_int_eq(grpc_client_open(&loop, &to, &client), 0);
}

static void set_up(void)
{

    memset(&last_call, 0, sizeof last_call);
    memset(&pull, 0, sizeof pull);
    loop_set_up();
    ck_assert_int_eq(uv_async_init(&loop, &wake, on_wake), 0);
    strcpy(dir, "/dev/shm/rpc-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(env_open(dir, 16 << 20, table_names, TABLE_COUNT, &env), 0);
    pki_init(&pki, "c");
    worker = identity_of_role(IDENTITY_WORKER);
    usages = usages_new();
    core_up();
    open_server();
    client = NULL;
    dial(worker);
    loop_until(turn_and(is_ready() && has_token));
}

static void shut_down(void)
{
    core_stop(core);
    rpc_server_close(server);
    server = NULL;
    core_free(core);
    core = NULL;
}

static void tear_down(void)
{
    char path[64];

    if (core)
        shut_down();
    grpc_client_close(client);
    uv_close((uv_handle_t *)&wake, NULL);
    loop_tear_down();
    tls_identity_free(worker);
    usages_free(usages);
    pki_fini(&pki);
    buffer_fini(&last_call.reply);
    buffer_fini(&pull.reply);
    env_free(env);
    snprintf(path, sizeof path, "%s/data.mdb", dir);
    unlink(path);
    snprintf(path, sizeof path, "%s/lock.mdb", dir);
    unlink(path);
    rmdir(dir);
}

static void on_call_done(void *context, enum grpc_status status, const char *text,
                         struct bytes reply)
{
    struct test_call *call = context;

    (void)text;
    call->done++;
    call->status = status;
    buffer_append(&call->reply, reply.base, reply.len);
}

static void call(struct test_call *out, const char *path, struct bytes message)
{
    buffer_fini(&out->reply);
    *out = (struct test_call){0};
    grpc_client_call(client, path, message, HANG_MS, on_call_done, out);
}

static void call_with(struct test_call *out, const char *path, const void *message)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = protobuf_c_message_get_packed_size(message);

    protobuf_c_message_pack(message, buffer_extend(&packed, len));
    call(out, path, (struct bytes){packed.base, packed.len});
}

/* Return the status of a call that contains only this worker ID. */
static enum grpc_status status_of(const char *path, const char *worker_id)
{
    /* Every request type starts with the worker ID. */
    Worker__PullRequest request = WORKER__PULL_REQUEST__INIT;

    request.worker_id = (char *)worker_id;
    call_with(&last_call, path, &request);
    loop_until(turn_and(last_call.done));
    return last_call.status;
}

/* Request a certificate for the key in `request`. The caller frees the result. */
static Worker__CertifyResponse *certify(const char *token_text, const struct buffer *request)
{
    Worker__CertifyRequest body = WORKER__CERTIFY_REQUEST__INIT;
    Worker__CertifyResponse *response;

    body.worker_id = ID;
    body.token = (char *)token_text;
    body.request = (ProtobufCBinaryData){request->len, request->base};
    call_with(&last_call, "/worker.Dispatcher/Certify", &body);
    loop_until(turn_and(last_call.done));
    ck_assert_int_eq(last_call.status, GRPC_OK);
    response = worker__certify_response__unpack(NULL, last_call.reply.len, last_call.reply.base);
    ck_assert_ptr_nonnull(response);
    return response;
}

static Worker__Outcome register_worker(void)
{
    Worker__RegisterRequest request = WORKER__REGISTER_REQUEST__INIT;
    Worker__RegisterResponse *response;
    Worker__Outcome outcome;

    request.worker_id = ID;
    request.session = SESSION;
    request.cluster = "default";
    request.zone = "z";
    request.cpu = request.memory = 1024;
    call_with(&last_call, "/worker.Dispatcher/Register", &request);
    loop_until(turn_and(last_call.done));
    ck_assert_int_eq(last_call.status, GRPC_OK);
    response = worker__register_response__unpack(NULL, last_call.reply.len, last_call.reply.base);
    ck_assert_ptr_nonnull(response);
    ck_assert_ptr_nonnull(strstr(response->container_instance_arn, ID));
    outcome = response->outcome;
    worker__register_response__free_unpacked(response, NULL);
    return outcome;
}

static void send_pull(uint64_t version)
{
    Worker__PullRequest request = WORKER__PULL_REQUEST__INIT;

    request.worker_id = ID;
    request.session = SESSION;
    request.version = version;
    call_with(&pull, "/worker.Dispatcher/Pull", &request);
}

/* Pull everything and return the version in the response. */
static uint64_t pull_all(void)
{
    Worker__PullResponse *response;
    uint64_t version;

    send_pull(0);
    loop_until(turn_and(pull.done));
    response = worker__pull_response__unpack(NULL, pull.reply.len, pull.reply.base);
    ck_assert_ptr_nonnull(response);
    ck_assert_int_eq(response->outcome, WORKER__OUTCOME__OK);
    ck_assert(response->complete);
    ck_assert_uint_gt(response->term, 0);
    version = response->version;
    worker__pull_response__free_unpacked(response, NULL);
    return version;
}

static Worker__Outcome report(uint64_t session)
{
    Worker__ReportRequest request = WORKER__REPORT_REQUEST__INIT;
    Worker__ReportResponse *response;
    Worker__Outcome outcome;

    request.worker_id = ID;
    request.session = session;
    call_with(&last_call, "/worker.Dispatcher/Report", &request);
    loop_until(turn_and(last_call.done));
    ck_assert_int_eq(last_call.status, GRPC_OK);
    response = worker__report_response__unpack(NULL, last_call.reply.len, last_call.reply.base);
    ck_assert_ptr_nonnull(response);
    outcome = response->outcome;
    worker__report_response__free_unpacked(response, NULL);
    return outcome;
}

/* The calls that name their worker. The first three run in the core. */
static const char *const calls[] = {
    "/worker.Dispatcher/Register",    "/worker.Dispatcher/Pull",
    "/worker.Dispatcher/Report",      "/worker.Dispatcher/Renew",
    "/worker.Dispatcher/Prefetch",    "/worker.Dispatcher/Listen",
    "/worker.Dispatcher/Protect",     "/worker.Dispatcher/Credentials",
    "/worker.Dispatcher/KeepLines",   "/worker.Dispatcher/Balance",
    "/worker.Dispatcher/Watch",       "/worker.Dispatcher/Impair",
    "/worker.Dispatcher/SyncVolumes", "/worker.Dispatcher/Shutdown",
    "/worker.Dispatcher/AwaitLeader"};

TEST(a_worker_registers_pulls_and_reports)
{
    ck_assert_int_eq(report(SESSION), WORKER__OUTCOME__REGISTER); /* Not known yet. */
    ck_assert_int_eq(register_worker(), WORKER__OUTCOME__OK);
    ck_assert_uint_gt(pull_all(), 0);
    ck_assert_int_eq(report(SESSION), WORKER__OUTCOME__OK);
    ck_assert_int_eq(report(SESSION + 1), WORKER__OUTCOME__REGISTER);
}

TEST(a_malformed_message_is_an_invalid_argument)
{
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        call(&last_call, calls[i], (struct bytes){"\xff\xff\xff", 3});
        loop_until(turn_and(last_call.done));
        ck_assert_int_eq(last_call.status, GRPC_INVALID_ARGUMENT);
    }
}

TEST(a_worker_speaks_for_itself_alone)
{
    for (size_t i = 0; i < ROWS(calls); i++)
        ck_assert_msg(status_of(calls[i], OTHER) == GRPC_PERMISSION_DENIED, "%s", calls[i]);
    ck_assert_int_eq(status_of("/worker.Dispatcher/Certify", OTHER), GRPC_PERMISSION_DENIED);
}

TEST(without_a_certificate_there_is_nothing_but_the_first_one)
{
    dial(NULL);
    for (size_t i = 0; i < ROWS(calls); i++)
        ck_assert_msg(status_of(calls[i], ID) == GRPC_UNAUTHENTICATED, "%s", calls[i]);
}

/* These requests have the session 0. */
TEST(only_the_registered_session_of_a_worker_is_served)
{
    ck_assert_int_eq(register_worker(), WORKER__OUTCOME__OK);
    ck_assert_int_eq(status_of("/worker.Dispatcher/Listen", ID), GRPC_FAILED_PRECONDITION);
    ck_assert_int_eq(status_of("/worker.Dispatcher/Measure", ID), GRPC_FAILED_PRECONDITION);
    ck_assert_int_eq(status_of("/worker.Dispatcher/Watch", ID), GRPC_FAILED_PRECONDITION);
    ck_assert_int_eq(status_of("/worker.Dispatcher/Shutdown", ID), GRPC_UNAVAILABLE);
}

TEST(a_manager_is_no_worker, .rows = 3)
{
    struct tls_identity *manager = identity_of_role(IDENTITY_MANAGER);

    dial(manager);
    ck_assert_int_eq(status_of(calls[_i], ID), GRPC_PERMISSION_DENIED);
    ck_assert_int_eq(status_of(calls[_i], ""), GRPC_PERMISSION_DENIED);
    tls_identity_free(manager);
}

static void assert_refused(const char *token_text, const struct buffer *request, const char *why)
{
    Worker__CertifyResponse *response = certify(token_text, request);

    ck_assert_int_eq(response->outcome, WORKER__OUTCOME__REFUSED);
    ck_assert_msg(strstr(response->message, why) != NULL, "%s", response->message);
    ck_assert_uint_eq(response->certificate.len, 0);
    worker__certify_response__free_unpacked(response, NULL);
}

/* Get a certificate with Certify, and use it for all later calls. */
static void become_certified(const char *token_text, const struct buffer *key,
                             const struct buffer *request)
{
    Worker__CertifyResponse *response = certify(token_text, request);
    const struct tls_files files = {{response->ca.data, response->ca.len},
                                    {response->certificate.data, response->certificate.len},
                                    bytes_of(key)};

    ck_assert_int_eq(response->outcome, WORKER__OUTCOME__OK);
    ck_assert(response->pass.len == 0 || response->pass.len == sizeof(struct tls_pass));
    tls_identity_free(worker);
    ck_assert_int_eq(tls_identity_new(&files, &worker), 0);
    worker__certify_response__free_unpacked(response, NULL);
    dial(worker);
}

TEST(a_token_gives_the_first_certificate_and_the_key_every_other)
{
    scope(buffer_fini) struct buffer key = {0}, request = {0}, thief = {0}, theft = {0};
    struct token other = token;
    char text[TOKEN_TEXT];

    authority_request(&key, &request);
    authority_request(&thief, &theft);
    dial(NULL);
    assert_refused("", &request, "a worker's token is needed");
    other.secret[0]++;
    assert_refused(token_format(&other, text), &request, "this token is not valid");
    other = token;
    other.role = TOKEN_MANAGER;
    assert_refused(token_format(&other, text), &request, "not a worker's token");

    become_certified(token_format(&token, text), &key, &request);
    ck_assert_int_eq(register_worker(), WORKER__OUTCOME__OK);
    dial(NULL);
    assert_refused(token_format(&token, text), &theft, "registered with another key");
    become_certified("", &key, &request);
    ck_assert_int_eq(report(SESSION), WORKER__OUTCOME__OK);
}

TEST(a_request_for_no_key_is_an_invalid_argument)
{
    ck_assert_int_eq(status_of("/worker.Dispatcher/Certify", ID), GRPC_INVALID_ARGUMENT);
}

/* Existing connections are unaffected; new ones get the new certificate. */
TEST(the_server_s_certificate_is_exchanged_while_it_serves)
{
    struct node_files node;
    struct tls_files files;

    ck_assert_int_eq(register_worker(), WORKER__OUTCOME__OK);
    node_files_init(&node, &pki, grant_of("c", IDENTITY_MANAGER, 1));
    files = node_files_tls(&node, &pki);
    rpc_server_renew(server, &files);
    node_files_fini(&node);
    ck_assert_int_eq(report(SESSION), WORKER__OUTCOME__OK);
    dial(worker);
    ck_assert_int_eq(report(SESSION), WORKER__OUTCOME__OK);
}

TEST(an_unknown_call_is_unimplemented)
{
    call(&last_call, "/worker.Dispatcher/Nothing", (struct bytes){"", 0});
    loop_until(turn_and(last_call.done));
    ck_assert_int_eq(last_call.status, GRPC_UNIMPLEMENTED);
}

TEST(a_second_pull_completes_the_first)
{
    uint64_t version;
    struct test_call first = {0};
    Worker__PullRequest request = WORKER__PULL_REQUEST__INIT;

    register_worker();
    version = pull_all();
    request.worker_id = ID;
    request.session = SESSION;
    request.version = version;
    call_with(&first, "/worker.Dispatcher/Pull", &request);
    send_pull(version);
    loop_until(turn_and(first.done));
    ck_assert_int_eq(first.status, GRPC_OK);
    ck_assert_int_eq(pull.done, 0);
    buffer_fini(&first.reply);
}

TEST(shutting_down_completes_a_waiting_pull)
{
    register_worker();
    send_pull(pull_all());
    ck_assert_int_eq(report(SESSION), WORKER__OUTCOME__OK); /* The Pull has arrived by now. */
    ck_assert_int_eq(pull.done, 0);
    shut_down();
    loop_until(turn_and(pull.done));
    ck_assert_int_eq(pull.done, 1);
}

TEST(a_lone_leader_with_nothing_to_do_sleeps)
{
    uint64_t at = now(CLOCK_MONOTONIC);

    ck_assert_int_eq(core_turn(core, at, now(CLOCK_REALTIME)), 0);
    ck_assert_int_eq(core_turn(core, at, now(CLOCK_REALTIME)), 0);
    ck_assert_uint_gt(core_deadline(core), at);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
