/* Test task connections that go through a worker, over TLS to a manager, and on to a fake API. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/limits/rpc.h"
#include "server/base/mem.h"
#include "server/manager/remote/task_api.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_server.h"
#include "server/net/tunnel.h"
#include "server/worker/metadata/api_proxy.h"
#include "server/worker/session/enrolment.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"
#include "tests/unit/pki.h"

enum { MANAGERS = 2, MEBIBYTE = 1 << 20, CHUNK_SIZE = 4096 };

struct manager {
    struct grpc_server *grpc;
    struct task_api *tasks;
    bool is_full;
    int accepted_count;
    int api; /* The API's end of the last connection. */
};

static struct pki pki;
static struct tls_identity *identity;
static struct manager managers[MANAGERS];
static struct listener *old_manager; /* A manager that does not support the protocol. */
static struct manager_list directory;
static struct enrolment *enrolment;
static struct manager_link *dialler;
static struct api_proxy *proxy;
static int task; /* The task's end. */

/* ---- managers */

static bool accept_connection(void *context, int fd)
{
    struct manager *manager = context;

    if (manager->is_full) {
        close(fd);
        return false;
    }
    manager->accepted_count++;
    manager->api = fd;
    return true;
}

static void on_tunnel(void *context, struct stream *stream)
{
    task_api_accept(((struct manager *)context)->tasks, stream);
}

static void on_call(void *context, struct grpc_call *call, const char *path, struct bytes message)
{
    (void)context, (void)message;
    grpc_fail(call, GRPC_UNIMPLEMENTED, path);
}

static void add_manager_address(uint16_t port)
{
    scope(text_free) char *address = mem_format("127.0.0.1:%u", port);

    manager_list_add(&directory, address);
}

static void manager_open(struct manager *manager)
{
    const struct task_api_server handle = {accept_connection, manager};
    struct sockaddr_storage at;
    const struct grpc_server_config config = {.listen = &at,
                                              .tls = identity,
                                              .called = on_call,
                                              .tunnelled = on_tunnel,
                                              .context = manager};

    *manager = (struct manager){.api = -1};
    manager->tasks = task_api_new(&loop, &handle);
    ck_assert_int_eq(address_parse("127.0.0.1:0", &at, NULL), 0);
    ck_assert_int_eq(grpc_server_open(&loop, &config, &manager->grpc), 0);
    add_manager_address(grpc_server_port(manager->grpc));
}

static void manager_close(struct manager *manager)
{
    if (!manager->grpc)
        return;
    grpc_server_close(manager->grpc, NULL, NULL);
    task_api_close(manager->tasks);
    manager->grpc = NULL;
}

static void old_manager_on_data(void *context, struct bytes bytes)
{
    (void)context, (void)bytes;
    ck_abort_msg("nobody gets in there");
}

static void old_manager_on_end(void *context, int reason)
{
    (void)reason;
    stream_close(*(struct stream **)context, NULL, NULL);
    free(context);
}

static void old_manager_on_accept(void *context, struct stream *stream)
{
    struct stream_owner owner = {.received = old_manager_on_data, .ended = old_manager_on_end};

    (void)context;
    owner.context = mem_copy(&stream, sizeof(struct stream *));
    stream_own(stream, &owner);
}

static void old_manager_open(void)
{
    struct sockaddr_storage at;
    const struct listener_config config = {
        .at = &at, .tls = identity, .connections_max = 9, .accepted = old_manager_on_accept};

    ck_assert_int_eq(address_parse("127.0.0.1:0", &at, NULL), 0);
    ck_assert_int_eq(listener_open(&loop, &config, &old_manager), 0);
    add_manager_address(listener_port(old_manager));
}

/* ---- the worker */

static int save_credentials(void *context, const Supervise__Credentials *credentials)
{
    (void)context, (void)credentials;
    return 0;
}

static ProtobufCBinaryData pem_of(const struct buffer *buffer)
{
    return (ProtobufCBinaryData){buffer->len, buffer->base};
}

static void worker_open(void)
{
    Supervise__Credentials saved = SUPERVISE__CREDENTIALS__INIT;
    const struct enrolment_config config = {
        .worker_id = PKI_WORKER, .saved = &saved, .save = save_credentials};
    struct manager_link_config dial = {.connect_timeout_ms = HANG_MS};
    struct node_files node;

    node_files_init(&node, &pki, grant_of("one", IDENTITY_WORKER, 0));
    saved.authority = pem_of(&pki.ca);
    saved.certificate = pem_of(&node.certificate);
    saved.key = pem_of(&node.key);
    ck_assert_int_eq(enrolment_new(&config, &enrolment), 0);
    node_files_fini(&node);
    ck_assert_int_eq(address_parse("127.0.0.1:0", &dial.source, NULL), 0);
    dial.enrolment = enrolment;
    dialler = manager_link_grpc_new(&loop, &dial);
    proxy = api_proxy_new(&loop);
    api_proxy_use(proxy, dialler, &directory);
}

static void set_up(void)
{
    struct node_files node;
    struct tls_files files;

    loop_set_up();
    pki_init(&pki, "one");
    node_files_init(&node, &pki, grant_of("one", IDENTITY_MANAGER, 7));
    files = node_files_tls(&node, &pki);
    ck_assert_int_eq(tls_identity_new(&files, &identity), 0);
    node_files_fini(&node);
    manager_list_init(&directory);
    worker_open();
    task = -1;
}

static void tear_down(void)
{
    api_proxy_close(proxy);
    dialler->ops->close(dialler);
    for (int i = 0; i < MANAGERS; i++)
        manager_close(&managers[i]);
    if (old_manager)
        listener_close(old_manager, NULL, NULL);
    old_manager = NULL;
    loop_tear_down();
    enrolment_free(enrolment);
    tls_identity_free(identity);
    manager_list_fini(&directory);
    pki_fini(&pki);
}

/* ---- the task */

static int connect_task(unsigned listener_id)
{
    int ends[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    api_proxy_accept(proxy, listener_id, ends[1]);
    return ends[0];
}

static void send_text(int fd, const char *text)
{
    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
}

/* Read all available data. Set *out_closed if no more will arrive. */
static bool read_available(int fd, struct buffer *out, bool *out_closed)
{
    ssize_t n;

    do {
        n = read(fd, buffer_extend(out, CHUNK_SIZE), CHUNK_SIZE);
        out->len -= CHUNK_SIZE - (n > 0 ? (size_t)n : 0);
    } while (n > 0);
    *out_closed = n == 0 || errno != EAGAIN;
    return *out_closed;
}

static bool has_received(int fd, struct buffer *out, const char *text)
{
    bool closed;

    read_available(fd, out, &closed);
    return strcmp(buffer_text(out), text) == 0;
}

static void read_until_closed(int fd, struct buffer *out)
{
    bool closed;

    loop_until(read_available(fd, out, &closed));
    close(fd);
}

/* Connect a task and wait until its request reaches `manager`. */
static void connect_via(struct manager *manager)
{
    scope(buffer_fini) struct buffer received = {0};
    int before = manager->accepted_count;

    task = connect_task(1);
    send_text(task, "GET");
    loop_until(manager->accepted_count > before);
    loop_until(has_received(manager->api, &received, "GET"));
}

TEST(a_task_talks_with_the_api)
{
    scope(buffer_fini) struct buffer received = {0};

    manager_open(&managers[0]);
    connect_via(&managers[0]);
    send_text(managers[0].api, "answer");
    loop_until(has_received(task, &received, "answer"));
    close(task);
    buffer_clear(&received);
    read_until_closed(managers[0].api, &received);
    ck_assert_uint_eq(received.len, 0);
}

/* Write to `from` until the connection blocks. Return the number of bytes written. */
static size_t fill(int from)
{
    static uint8_t chunk[CHUNK_SIZE];
    size_t sum = 0;
    ssize_t n = 1;

    for (int quiet = 0; quiet < 20; quiet++) {
        while ((n = write(from, chunk, sizeof chunk)) > 0) {
            sum += (size_t)n;
            quiet = 0;
        }
        uv_run(&loop, UV_RUN_NOWAIT);
        usleep(1000); /* Give the TCP windows time to open. */
    }
    return sum;
}

TEST(a_slow_reader_applies_backpressure_to_the_sender, .rows = 2)
{
    scope(buffer_fini) struct buffer received = {0};
    size_t sum;
    int from, to;

    manager_open(&managers[0]);
    connect_via(&managers[0]);
    from = _i ? task : managers[0].api;
    to = _i ? managers[0].api : task;
    sum = fill(from);
    ck_assert_uint_lt(sum, 16 * MEBIBYTE); /* Sockets have buffers, too. */
    close(from);
    read_until_closed(to, &received); /* All data arrives although the sender has closed. */
    ck_assert_uint_eq(received.len, sum);
}

TEST(any_manager_will_do)
{
    old_manager_open();
    manager_open(&managers[0]);
    manager_open(&managers[1]);
    managers[0].is_full = true;
    connect_via(&managers[1]);
    close(task);
    managers[0].is_full = false;
    connect_via(&managers[1]); /* The manager that worked last time is used again. */
    close(task);
    manager_close(&managers[1]);
    connect_via(&managers[0]);
    close(task);
}

static const struct {
    const char *head, *expected;
} forms[] = {
    {"POST / HTTP/1.1\r\nX-Amz-Target: A.B\r\n\r\n{}", "{\"__type\":\"ServiceUnavailable"},
    {"POST / HTTP/1.1\r\nHost: a\r\n\r\nAction=B", "<Code>ServiceUnavailable</Code>"},
    {"POST / HTTP/1.1\r\nsmithy-protocol: rpc-v2-cbor\r\n\r\n", "Content-Length: 0\r\n"},
};

TEST(a_request_that_no_manager_accepts_gets_503_in_its_own_protocol, .rows = ROWS(forms))
{
    scope(buffer_fini) struct buffer received = {0};

    old_manager_open();
    task = connect_task(1);
    send_text(task, forms[_i].head);
    read_until_closed(task, &received);
    ck_assert_msg(strncmp(buffer_text(&received), "HTTP/1.1 503 ", 13) == 0 &&
                      strstr(buffer_text(&received), forms[_i].expected),
                  "%s", buffer_text(&received));
}

TEST(one_task_cannot_use_all_tunnels)
{
    scope(buffer_fini) struct buffer received = {0};
    int silent[LIMIT_TASK_TUNNELS], late;

    manager_open(&managers[0]);
    for (size_t i = 0; i < LIMIT_TASK_TUNNELS; i++)
        silent[i] = connect_task(1);
    late = connect_task(1);
    send_text(late, "GET");
    read_until_closed(late, &received);
    ck_assert_ptr_nonnull(strstr(buffer_text(&received), "too many connections"));
    late = connect_task(2); /* A connection from another task. */
    send_text(late, "GET");
    loop_until(managers[0].accepted_count == 1);
    close(late);
    for (size_t i = 0; i < LIMIT_TASK_TUNNELS; i++)
        close(silent[i]);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
