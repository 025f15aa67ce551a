#include "server/worker/network/names/name_server.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/network/cidr.h"
#include "server/net/local.h"
#include "server/system/descriptors.h"
#include "server/worker/network/names/aws_names.h"
#include "server/worker/network/names/cluster_names.h"
#include "server/worker/network/names/failing_names.h"
#include "server/worker/network/names/forwarding.h"
#include "server/worker/network/names/hosted_names.h"
#include "server/worker/network/names/member_names.h"
#include "server/worker/network/names/name_control.h"
#include "server/worker/network/names/served_tasks.h"
#include "server/worker/network/names/short_names.h"
#include "server/worker/runtime/task_dir.h"

enum {
    SWEEP_MS = 1000,
    TURN_MS = 100, /* Tick interval while requests are waiting for the managers. */
};

struct name_server {
    const char *dir;
    ino_t socket_file;
    uv_loop_t loop;
    uv_poll_t listener;
    uv_timer_t sweep, turn;
    struct list callers;
    struct caller *agent; /* One of `callers`; NULL if the agent is gone. */
    struct name_sources *sources;
    struct cluster_names *cluster;
    struct served_tasks served;
};

/* A process that is connected to the server's socket. */
struct caller {
    struct list link;
    struct name_server *server;
    struct dns_socket *socket;
};

/* ---- queries */

static void on_turn(uv_timer_t *timer)
{
    struct name_server *server = timer->data;

    if (!cluster_names_turn(server->cluster, uv_now(&server->loop)))
        uv_timer_stop(timer);
}

static bool query_agent(void *context, struct bytes query)
{
    struct name_server *server = context;

    if (!uv_is_active((uv_handle_t *)&server->turn))
        must_succeed(uv_timer_start(&server->turn, on_turn, TURN_MS, TURN_MS));
    return server->agent && name_control_send(server->agent->socket, NAME_CONTROL_DNS, query);
}

/* Managers know virtual addresses too, and sooner, but may be down. */
static void resolve(void *context, struct name_request *request, struct bytes message)
{
    struct name_server *server = context;
    bool is_ours = name_sources_is_ours(server->sources, &request->query, request->vpc_id);
    bool is_foreign =
        is_ours && name_sources_is_foreign(server->sources, &request->query, request->vpc_id);
    uint32_t address = is_ours ? name_sources_find_virtual(server->sources, &request->query)
                               : name_sources_find_container(server->sources, request);
    char text[CIDR_TEXT_BYTES];

    if (address && !is_foreign)
        member_names_answer(request, ipv4_print(address, text));
    else if (name_sources_is_hosted(server->sources, &request->query, request->vpc_id))
        hosted_names_resolve(&server->loop, server->cluster, server->sources, request);
    else if (is_ours && !is_foreign)
        cluster_names_resolve(server->cluster, request, uv_now(&server->loop));
    else if (is_foreign || aws_names_is_forbidden(server->dir, request))
        name_request_fail(request, DNS_NXDOMAIN);
    else
        forwarding_begin(&server->loop, name_sources_upstreams(server->sources), request, message);
}

static void on_query(void *context, struct name_request *request, struct bytes message)
{
    struct name_server *server = context;
    const char *address =
        name_sources_find_member(server->sources, &request->query, request->cluster);
    enum dns_code failure = failing_names_check(server->dir, request);
    struct dns_query qualified;

    if (failure != DNS_NOERROR)
        name_request_fail(request, failure);
    else if (address)
        member_names_answer(request, address);
    else if (short_names_qualify(request, &qualified) &&
             name_sources_is_ours(server->sources, &qualified, request->vpc_id))
        short_names_resolve(request, message, &qualified, resolve, server);
    else
        resolve(server, request, message);
}

/* ---- exiting */

/* Return the inode of the socket file, or 0. */
static ino_t socket_file(const char *dir)
{
    scope(text_free) char *path = mem_format("%s/" NAME_SOCKET, dir);
    struct stat file;

    return stat(path, &file) == 0 ? file.st_ino : 0;
}

struct supervisors {
    const char *dir;
    bool any;
};

static void check_supervisor(void *context, const char *task_id)
{
    struct supervisors *found = context;
    scope(text_free) char *path = task_dir_path(found->dir, task_id);

    found->any = found->any || task_dir_lock_holder(path) > 0;
}

/* A task that is still waiting for its images will need the server too. If the tasks
 * cannot be listed, assume that there are some. */
static bool has_tasks(const struct name_server *server)
{
    struct supervisors found = {server->dir, !list_is_empty(&server->served.tasks)};
    int r = found.any ? 0 : task_dir_each(server->dir, check_supervisor, &found);

    return found.any || (r < 0 && r != -ENOENT);
}

static bool accept_caller(struct name_server *server);

static void exit_if_done(struct name_server *server)
{
    ino_t file;
    bool is_replaced;

    if (!list_is_empty(&server->callers) || accept_caller(server))
        return;
    file = socket_file(server->dir);
    is_replaced = file != 0 && file != server->socket_file;
    if (!is_replaced && has_tasks(server))
        return;
    if (!is_replaced)
        local_remove(server->dir, NAME_SOCKET);
    served_tasks_close(&server->served);
    uv_close((uv_handle_t *)&server->listener, NULL);
    uv_close((uv_handle_t *)&server->sweep, NULL);
    uv_close((uv_handle_t *)&server->turn, NULL);
}

/* ---- callers */

static void set_agent(struct name_server *server, struct caller *agent)
{
    server->agent = agent;
    cluster_names_reset(server->cluster, uv_now(&server->loop));
}

static void caller_close(void *context)
{
    struct caller *caller = context;
    struct name_server *server = caller->server;

    if (caller == server->agent)
        set_agent(server, NULL);
    dns_socket_close(caller->socket);
    list_remove(&caller->link);
    free(caller);
    exit_if_done(server);
}

/* A new server opens the tasks' sockets only now. Without an agent and with an empty cache, it
 * would fail the queries that it takes away from the server that it replaces. */
static void greet(struct caller *caller)
{
    scope(text_free) char *program = name_control_program_id();

    set_agent(caller->server, caller);
    served_tasks_sweep(&caller->server->served);
    (void)name_control_send(caller->socket, NAME_CONTROL_GREETING, text_bytes(program));
}

static void update_task(struct caller *caller, struct bytes id)
{
    scope(text_free) char *task_id = mem_format("%.*s", (int)id.len, (const char *)id.base);

    if (id_is_valid(task_id))
        served_tasks_update(&caller->server->served, task_id);
    caller_close(caller);
}

static void on_caller_message(void *context, struct bytes message)
{
    struct caller *caller = context;
    struct bytes body;
    int kind = name_control_read(message, &body);

    if (kind == NAME_CONTROL_GREETING)
        greet(caller);
    else if (kind == NAME_CONTROL_DNS)
        cluster_names_receive(caller->server->cluster, body, uv_now(&caller->server->loop));
    else if (kind == NAME_CONTROL_TASK)
        update_task(caller, body);
}

static bool accept_caller(struct name_server *server)
{
    int fd = accept4(NAME_SERVER_LISTENER, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    struct caller *caller;

    if (fd < 0)
        return false;
    caller = mem_new(struct caller);
    caller->server = server;
    caller->socket =
        dns_socket_open(&server->loop, fd, true,
                        &(struct dns_socket_owner){on_caller_message, caller_close, caller});
    list_append(&server->callers, &caller->link);
    return true;
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
    (void)status, (void)events;
    (void)accept_caller(poll->data);
}

/* The server has no log of its own, so events while the agent is gone are lost. */
static void forward_log(void *context, enum log_level level, const char *event)
{
    struct name_server *server = context;
    scope(buffer_fini) struct buffer body = {0};

    *buffer_extend(&body, 1) = (uint8_t)level;
    buffer_append_text(&body, event);
    if (server->agent)
        (void)name_control_send(server->agent->socket, NAME_CONTROL_EVENT,
                                (struct bytes){body.base, body.len});
}

/* ---- lifecycle */

static void sweep(uv_timer_t *timer)
{
    struct name_server *server = timer->data;

    served_tasks_sweep(&server->served);
    exit_if_done(server);
}

static void serve(struct name_server *server)
{
    server->socket_file = socket_file(server->dir);
    server->sources = name_sources_new(server->dir, "/etc/resolv.conf");
    server->cluster = cluster_names_new(query_agent, server);
    server->served = (struct served_tasks){
        .loop = &server->loop, .dir = server->dir, .on_query = on_query, .context = server};
    list_init(&server->served.tasks);
    list_init(&server->callers);
    must_succeed(uv_timer_init(&server->loop, &server->sweep));
    must_succeed(uv_timer_init(&server->loop, &server->turn));
    server->listener.data = server->sweep.data = server->turn.data = server;
    log_divert(forward_log, server);
    must_succeed(uv_poll_start(&server->listener, UV_READABLE, on_connection));
    must_succeed(uv_timer_start(&server->sweep, sweep, SWEEP_MS, SWEEP_MS));
    uv_run(&server->loop, UV_RUN_DEFAULT);
    log_divert(NULL, NULL);
    cluster_names_free(server->cluster);
    name_sources_free(server->sources);
}

static bool has_listener(void)
{
    int listens = 0;
    socklen_t len = sizeof listens;

    return getsockopt(NAME_SERVER_LISTENER, SOL_SOCKET, SO_ACCEPTCONN, &listens, &len) == 0 &&
           listens;
}

int name_server_main(int argc, char **argv)
{
    struct name_server server = {0};

    if (argc != 2 || !has_listener()) {
        fprintf(stderr, "usage: cais names DIR (started by the worker)\n");
        return 2;
    }
    close_range(NAME_SERVER_LISTENER + 1, ~0U, 0); /* LMDB's descriptor is not closed on exec. */
    prctl(PR_SET_NAME, "cais-names");
    descriptors_raise();
    server.dir = argv[1];
    if (uv_loop_init(&server.loop) < 0 ||
        uv_poll_init(&server.loop, &server.listener, NAME_SERVER_LISTENER) < 0)
        return 1;
    serve(&server);
    must_succeed(uv_loop_close(&server.loop));
    return 0;
}
