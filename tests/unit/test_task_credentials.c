/* Test task role credentials: a worker requests them for its task, and a manager issues them from
 * its tables. */
#include <sys/socket.h>

#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/api/sts/session.h"
#include "server/manager/remote/task_credentials.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_server.h"
#include "server/system/clock.h"
#include "server/worker/metadata/metadata_credentials.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"

#define TRUST(service)                                                                             \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Principal\":{\"Service\":"  \
    "\"" service "\"},\"Action\":\"sts:AssumeRole\",\"Condition\":{\"ArnLike\":{"                  \
    "\"aws:SourceArn\":\"arn:aws:ecs:us-east-1:000000000000:*\"}}}}"

enum { SHORT_MS = 2000 };

static struct grpc_server *server;
static struct manager_link *worker_link;
static Worker__RegisterRequest identity;
static struct metadata_credentials *credentials;
/* If not 0, short-lived credentials are issued, and this counts them. */
static uint64_t short_lived;
static bool is_follower;
static struct buffer answer;
static unsigned status;

/* ---- time */

static uint64_t wall_ms; /* If not 0, the wall clock is frozen at this time. */

__typeof__(clock_gettime) __wrap_clock_gettime, __real_clock_gettime;
__typeof__(manager_link_grpc_call) __wrap_manager_link_grpc_call, __real_manager_link_grpc_call;

int __wrap_clock_gettime(clockid_t which, struct timespec *out)
{
    if (which != CLOCK_REALTIME || wall_ms == 0)
        return __real_clock_gettime(which, out);
    out->tv_sec = (time_t)(wall_ms / 1000);
    out->tv_nsec = (long)(wall_ms % 1000 * 1000000);
    return 0;
}

/* Extend the worker's timeout, which is shorter than an SDK's and can be exceeded on a busy
 * machine. */
bool __wrap_manager_link_grpc_call(struct manager_link *link, const char *path,
                                   const ProtobufCMessage *request, uint64_t timeout_ms,
                                   grpc_called_fn *done, void *context)
{
    ck_assert_uint_gt(timeout_ms, 0);
    return __real_manager_link_grpc_call(link, path, request, HANG_MS, done, context);
}

/* ---- the manager */

static void issue_short_lived(struct grpc_call *call)
{
    Worker__CredentialsResponse response = WORKER__CREDENTIALS_RESPONSE__INIT;
    scope(buffer_fini) struct buffer packed = {0};
    scope(text_free) char *token = mem_format("token %lu", short_lived++);
    size_t len;

    response.role_arn = "arn:aws:iam::000000000000:role/web";
    response.session_token = token;
    response.expires_ms = clock_wall_ms() + SHORT_MS;
    len = worker__credentials_response__get_packed_size(&response);
    worker__credentials_response__pack(&response, buffer_extend(&packed, len));
    grpc_reply(call, (struct bytes){packed.base, len});
}

/* Make what was written visible to readers, and begin to write again. */
static void commit(void)
{
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
}

static void commit_for_reader(struct core *core, struct call *call)
{
    (void)core;
    commit();
    call->outcome = CALL_DONE;
    call->done(call);
}

static void get_status(struct core *core, struct core_status *out)
{
    (void)core;
    *out = (struct core_status){.ready = !is_follower};
}

static void on_call(void *context, struct grpc_call *call, const char *path, struct bytes message)
{
    const struct core_handle handle = {.submit = commit_for_reader, .status = get_status};

    (void)context;
    ck_assert_str_eq(path, "/worker.Dispatcher/Credentials");
    if (short_lived)
        issue_short_lived(call);
    else
        task_credentials_handle(&handle, w.env, call, message);
}

static void put_role(const char *trust)
{
    State__Identity role = STATE__IDENTITY__INIT;

    role.kind = STATE__IDENTITY_KIND__IDENTITY_ROLE;
    role.name = "web";
    role.path = "/";
    role.id = "AROAWEB";
    role.trust_policy = (char *)trust;
    ck_assert_int_eq(table_put(w.txn, &identity_table, &role), 0);
}

static void set_task_role(unsigned task, const char *arn)
{
    State__Task *record = task_of(task);

    if (record->overrides)
        ecs__task_override__free_unpacked(record->overrides, NULL);
    record->overrides = mem_new(Ecs__TaskOverride);
    ecs__task_override__init(record->overrides);
    record->overrides->task_role_arn = mem_string(arn);
    ck_assert_int_eq(table_put_task(w.txn, record), 0);
    task_record_free(record);
}

/* Worker 1 has tasks 7 and 8, and 7 has a role. */
static void fill_tables(void)
{
    State__Settings settings = current_settings();
    uint64_t service, machine;

    settings.ca_key = (ProtobufCBinaryData){3, (uint8_t *)"key"};
    world_open_with(settings);
    create_cluster("default");
    register_definition("web", 128, 128, 0);
    machine = register_worker(1, "default", 4096, 4096, 1);
    service = create_service("web", "web", 2, 1);
    place_tasks(service, 1, 7, 2, machine);
    put_role(TRUST("ecs-tasks.amazonaws.com"));
    set_task_role(7, "arn:aws:iam::000000000000:role/web");
}

/* ---- the worker */

static void nothing_answered(void *context, const struct manager_reply *result)
{
    (void)context, (void)result;
}

static void nothing_lost(void *context, const char *why, bool silent)
{
    (void)context, (void)why, (void)silent;
}

static void open_link(void)
{
    struct manager_link_config config = {.owner = {nothing_answered, nothing_lost, NULL},
                                         .connect_timeout_ms = HANG_MS};
    scope(text_free) char *manager = mem_format("127.0.0.1:%u", grpc_server_port(server));

    ck_assert_int_eq(address_parse("127.0.0.1:0", &config.source, NULL), 0);
    worker_link = manager_link_grpc_new(&loop, &config);
    ck_assert_int_eq(worker_link->ops->dial(worker_link, manager), 0);
}

static void set_up(void)
{
    struct sockaddr_storage any;
    const struct grpc_server_config grpc = {.listen = &any, .called = on_call};

    loop_set_up();
    fill_tables();
    short_lived = 0;
    ck_assert_int_eq(address_parse("127.0.0.1:0", &any, NULL), 0);
    ck_assert_int_eq(grpc_server_open(&loop, &grpc, &server), 0);
    open_link();
    worker__register_request__init(&identity);
    identity.worker_id = mem_string(id_of(1));
    identity.session = 1;
    credentials = metadata_credentials_new();
}

static void close_server(void)
{
    if (server)
        grpc_server_close(steal(server), NULL, NULL);
}

static void tear_down(void)
{
    worker_link->ops->close(worker_link);
    close_server();
    loop_tear_down();
    metadata_credentials_free(credentials);
    free(identity.worker_id);
    buffer_fini(&answer);
    world_close();
}

static void on_response(void *context, unsigned http)
{
    (void)context;
    status = http;
}

static void request_without_commit(unsigned task)
{
    buffer_clear(&answer);
    status = 0;
    metadata_credentials_get(credentials, id_of(task), worker_link, &identity, &answer, on_response,
                             NULL);
    loop_until(status != 0);
}

static const char *request_credentials(unsigned task)
{
    commit();
    request_without_commit(task);
    return buffer_text(&answer);
}

/* Return the string value of a member of the response. The caller frees the result. */
static char *member(const char *name)
{
    scope(text_free) char *key = mem_format("\"%s\":\"", name);
    const char *at = strstr(buffer_text(&answer), key);

    ck_assert_msg(at != NULL, "%s: %s", name, buffer_text(&answer));
    at += strlen(key);
    return mem_format("%.*s", (int)strcspn(at, "\""), at);
}

static void ck_assert_refused_with(unsigned task, const char *why)
{
    ck_assert_msg(strstr(request_credentials(task), why) != NULL, "%s", buffer_text(&answer));
    ck_assert_ptr_nonnull(strstr(buffer_text(&answer), "\"code\":\"NoCredentialsAssociated\""));
    ck_assert_uint_eq(status, 400);
}

TEST(a_task_has_credentials_of_its_role)
{
    scope(text_free) char *key = NULL, *secret = NULL, *token = NULL, *first = NULL;
    scope(session_free) Sts__Session *session = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    char expected[ACCESS_KEY_SECRET_CHARS + 1];

    first = mem_string(request_credentials(7));
    ck_assert_uint_eq(status, 200);
    ck_assert_ptr_nonnull(strstr(first, "\"RoleArn\":\"arn:aws:iam::000000000000:role/web\""));
    ck_assert_ptr_nonnull(strstr(first, "\"AccountId\":\"000000000000\""));
    key = member("AccessKeyId");
    secret = member("SecretAccessKey");
    token = member("Token");
    ck_assert_int_eq(table_settings(w.txn, &settings), 0);
    ck_assert_int_eq(session_open(settings, key, token, &session, expected), 0);
    ck_assert_str_eq(secret, expected);
    ck_assert_str_eq(session->id, "AROAWEB");
    ck_assert_str_eq(session->name, id_of(7));
    ck_assert_str_eq(request_credentials(7), first); /* The credentials are cached. */
}

TEST(a_task_whose_start_is_not_committed_yet_has_credentials)
{
    request_without_commit(7);
    ck_assert_uint_eq(status, 200);
}

TEST(a_follower_refuses_no_task_for_good)
{
    is_follower = true;
    commit();
    request_without_commit(9);
    ck_assert_uint_eq(status, 503);
}

TEST(a_task_without_credentials_gets_the_reason)
{
    ck_assert_refused_with(8, "role no longer exists");
    put_role(TRUST("ec2.amazonaws.com"));
    ck_assert_refused_with(7, "trust policy of the role web");
    set_task_role(7, "arn:aws:iam::000000000000:role/other");
    ck_assert_refused_with(7, "role no longer exists");
    ck_assert_refused_with(9, "no such task");
}

TEST(other_workers_tasks_and_stopped_ones_have_none)
{
    register_worker(2, "default", 4096, 4096, 1);
    identity.worker_id[31] = '2';
    ck_assert_refused_with(7, "no such task");
    identity.worker_id[31] = '1';
    identity.session = 2; /* The session of an agent that is gone. */
    ck_assert_refused_with(7, "no such task");
    identity.session = 1;
    report(1, 7, STATE__TASK_STATE__TASK_STOPPED, 1, 2, "");
    ck_assert_refused_with(7, "no such task");
}

static bool has_token(const char *token)
{
    return strstr(request_credentials(7), token) != NULL;
}

TEST(credentials_are_renewed_in_time_and_last_while_no_leader_responds)
{
    short_lived = 1;
    wall_ms = clock_wall_ms();
    ck_assert(has_token("token 1"));
    ck_assert(has_token("token 1"));
    wall_ms += SHORT_MS - 1;
    ck_assert(has_token("token 2"));
    close_server();
    wall_ms += SHORT_MS - 1;
    ck_assert(has_token("token 2"));
    wall_ms++;
    ck_assert(!has_token("token 2")); /* It has expired. */
    ck_assert_uint_eq(status, 503);
    ck_assert_ptr_nonnull(strstr(buffer_text(&answer), "\"code\":\"CredentialsUninitialized\""));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
