/* Tasks' connections, through a worker and over TLS to a manager, and on to an API that is ours. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/limits/rpc.h"
#include "server/manager/remote/task_api.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_server.h"
#include "server/net/tunnel.h"
#include "server/worker/metadata/api_proxy.h"
#include "server/worker/session/enrolment.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"
#include "tests/unit/pki.h"

enum { MANAGERS = 2, MUCH = 1 << 20, PIECE = 4096 };

struct manager {
    struct grpc_server *grpc;
    struct task_api *tasks;
    bool is_full;
    int taken;
    int api; /* The API's end of the last connection. */
};

static struct pki pki;
static struct tls_identity *identity;
static struct manager managers[MANAGERS];
static struct listener *old; /* A manager that does not know the protocol. */
static struct directory directory;
static struct enrolment *enrolment;
static struct manager_link *dialler;
static struct api_proxy *proxy;
static int task; /* The task's end. */

/* ---- managers */

static bool take(void *context, int fd)
{
    struct manager *manager = context;

    if (manager->is_full) {
        close(fd);
        return false;
    }
    manager->taken++;
    manager->api = fd;
    return true;
}

static void tunnelled(void *context, struct stream *stream)
{
    task_api_took(((struct manager *)context)->tasks, stream);
}

static void called(void *context, struct grpc_call *call, const char *path, struct bytes message)
{
    (void)context, (void)message;
    grpc_fail(call, GRPC_UNIMPLEMENTED, path);
}

static void know(uint16_t port)
{
    scope(text_free) char *address = mem_format("127.0.0.1:%u", port);

    directory_add(&directory, address);
}

static void manager_open(struct manager *manager)
{
    const struct task_api_door door = {take, manager};
    struct sockaddr_storage at;
    const struct grpc_server_config config = {.listen = &at,
                                              .tls = identity,
                                              .called = called,
                                              .tunnelled = tunnelled,
                                              .context = manager};

    *manager = (struct manager){.api = -1};
    manager->tasks = task_api_new(&loop, &door);
    ck_assert_int_eq(address_parse("127.0.0.1:0", &at, NULL), 0);
    ck_assert_int_eq(grpc_server_open(&loop, &config, &manager->grpc), 0);
    know(grpc_server_port(manager->grpc));
}

static void manager_close(struct manager *manager)
{
    if (!manager->grpc)
        return;
    grpc_server_close(manager->grpc, NULL, NULL);
    task_api_close(manager->tasks);
    manager->grpc = NULL;
}

static void stranger_heard(void *context, struct bytes bytes)
{
    (void)context, (void)bytes;
    ck_abort_msg("nobody gets in there");
}

static void stranger_ended(void *context, int reason)
{
    (void)reason;
    stream_close(*(struct stream **)context, NULL, NULL);
    free(context);
}

static void stranger_came(void *context, struct stream *stream)
{
    struct stream_owner owner = {.received = stranger_heard, .ended = stranger_ended};

    (void)context;
    owner.context = mem_copy(&stream, sizeof(struct stream *));
    stream_own(stream, &owner);
}

static void old_open(void)
{
    struct sockaddr_storage at;
    const struct listener_config config = {
        .at = &at, .tls = identity, .connections_max = 9, .accepted = stranger_came};

    ck_assert_int_eq(address_parse("127.0.0.1:0", &at, NULL), 0);
    ck_assert_int_eq(listener_open(&loop, &config, &old), 0);
    know(listener_port(old));
}

/* ---- the worker */

static int keep(void *context, const Supervise__Credentials *credentials)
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
    Supervise__Credentials kept = SUPERVISE__CREDENTIALS__INIT;
    const struct enrolment_config config = {.worker_id = PKI_WORKER, .kept = &kept, .keep = keep};
    struct manager_link_config dial = {.connect_timeout_ms = HANG_MS};
    struct node_files node;

    node_files_init(&node, &pki, grant_of("one", IDENTITY_WORKER, 0));
    kept.authority = pem_of(&pki.ca);
    kept.certificate = pem_of(&node.certificate);
    kept.key = pem_of(&node.key);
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
    directory_init(&directory);
    worker_open();
    task = -1;
}

static void tear_down(void)
{
    api_proxy_close(proxy);
    dialler->ops->close(dialler);
    for (int i = 0; i < MANAGERS; i++)
        manager_close(&managers[i]);
    if (old)
        listener_close(old, NULL, NULL);
    old = NULL;
    loop_tear_down();
    enrolment_free(enrolment);
    tls_identity_free(identity);
    directory_fini(&directory);
    pki_fini(&pki);
}

/* ---- the task */

static int connect_task(unsigned door)
{
    int ends[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    api_proxy_take(proxy, door, ends[1]);
    return ends[0];
}

static void say(int fd, const char *text)
{
    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
}

/* What has come; *out_over: and no more will. */
static bool hear(int fd, struct buffer *out, bool *out_over)
{
    ssize_t n;

    do {
        n = read(fd, buffer_extend(out, PIECE), PIECE);
        out->len -= PIECE - (n > 0 ? (size_t)n : 0);
    } while (n > 0);
    *out_over = n == 0 || errno != EAGAIN;
    return *out_over;
}

static bool has_heard(int fd, struct buffer *out, const char *text)
{
    bool over;

    hear(fd, out, &over);
    return strcmp(buffer_text(out), text) == 0;
}

static void hear_all(int fd, struct buffer *out)
{
    bool over;

    loop_until(hear(fd, out, &over));
    close(fd);
}

/* Connect, and reach this manager. */
static void reach(struct manager *manager)
{
    scope(buffer_fini) struct buffer heard = {0};
    int before = manager->taken;

    task = connect_task(1);
    say(task, "GET");
    loop_until(manager->taken > before);
    loop_until(has_heard(manager->api, &heard, "GET"));
}

TEST(a_task_talks_with_the_api)
{
    scope(buffer_fini) struct buffer heard = {0};

    manager_open(&managers[0]);
    reach(&managers[0]);
    say(managers[0].api, "answer");
    loop_until(has_heard(task, &heard, "answer"));
    close(task);
    buffer_clear(&heard);
    hear_all(managers[0].api, &heard);
    ck_assert_uint_eq(heard.len, 0);
}

/* Fill the way from `from` until it takes no more. Returns how much it took. */
static size_t fill(int from)
{
    static uint8_t piece[PIECE];
    size_t sum = 0;
    ssize_t n = 1;

    for (int quiet = 0; quiet < 20; quiet++) {
        while ((n = write(from, piece, sizeof piece)) > 0) {
            sum += (size_t)n;
            quiet = 0;
        }
        uv_run(&loop, UV_RUN_NOWAIT);
        usleep(1000); /* TCP's windows open by themselves. */
    }
    return sum;
}

TEST(who_does_not_read_slows_the_other, .rows = 2)
{
    scope(buffer_fini) struct buffer heard = {0};
    size_t sum;
    int from, to;

    manager_open(&managers[0]);
    reach(&managers[0]);
    from = _i ? task : managers[0].api;
    to = _i ? managers[0].api : task;
    sum = fill(from);
    ck_assert_uint_lt(sum, 16 * MUCH); /* Sockets have buffers, too. */
    close(from);
    hear_all(to, &heard); /* All arrives, though the other has gone. */
    ck_assert_uint_eq(heard.len, sum);
}

TEST(any_manager_will_do)
{
    old_open();
    manager_open(&managers[0]);
    manager_open(&managers[1]);
    managers[0].is_full = true;
    reach(&managers[1]);
    close(task);
    managers[0].is_full = false;
    reach(&managers[1]); /* It was good the last time. */
    close(task);
    manager_close(&managers[1]);
    reach(&managers[0]);
    close(task);
}

static const struct {
    const char *head, *says;
} forms[] = {
    {"POST / HTTP/1.1\r\nX-Amz-Target: A.B\r\n\r\n{}", "{\"__type\":\"ServiceUnavailable"},
    {"POST / HTTP/1.1\r\nHost: a\r\n\r\nAction=B", "<Code>ServiceUnavailable</Code>"},
    {"POST / HTTP/1.1\r\nsmithy-protocol: rpc-v2-cbor\r\n\r\n", "Content-Length: 0\r\n"},
};

TEST(whom_no_manager_takes_learns_it_in_his_own_form, .rows = ROWS(forms))
{
    scope(buffer_fini) struct buffer heard = {0};

    old_open();
    task = connect_task(1);
    say(task, forms[_i].head);
    hear_all(task, &heard);
    ck_assert_msg(strncmp(buffer_text(&heard), "HTTP/1.1 503 ", 13) == 0 &&
                      strstr(buffer_text(&heard), forms[_i].says),
                  "%s", buffer_text(&heard));
}

TEST(one_task_does_not_take_all_places)
{
    scope(buffer_fini) struct buffer heard = {0};
    int silent[LIMIT_TASK_TUNNELS], late;

    manager_open(&managers[0]);
    for (size_t i = 0; i < LIMIT_TASK_TUNNELS; i++)
        silent[i] = connect_task(1);
    late = connect_task(1);
    say(late, "GET");
    hear_all(late, &heard);
    ck_assert_ptr_nonnull(strstr(buffer_text(&heard), "too many connections"));
    late = connect_task(2); /* Another task's. */
    say(late, "GET");
    loop_until(managers[0].taken == 1);
    close(late);
    for (size_t i = 0; i < LIMIT_TASK_TUNNELS; i++)
        close(silent[i]);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
