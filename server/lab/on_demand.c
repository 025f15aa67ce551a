#include "server/lab/on_demand.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/wait.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/lab/down/force_kill.h"
#include "server/lab/network/nodes/acceptor.h"
#include "server/lab/network/nodes/relay.h"
#include "server/net/local.h"
#include "server/net/owner.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

enum { TICK_MS = 50, START_MS = 55000, WAITING_MAX = 1024 };

struct on_demand {
    struct on_demand_options options;
    char *dir; /* The server's directory. */
    struct acceptor *gate;
    uv_timer_t timer; /* Runs while connections wait. */
    pid_t pid;        /* 0 while the server is not running. */
    uint64_t deadline_ms;
    int waiting[WAITING_MAX];
    size_t waiting_count;
    struct list connections;
};

struct joined_connection {
    struct list link;
    struct relay *relay;
};

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

/* Each port stays bound until the rest have been found. */
int on_demand_find_ports(uint16_t *ports, size_t count)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = loopback(0);
    socklen_t len = sizeof at;

    if (fd < 0 || bind(fd, (struct sockaddr *)&at, len) < 0 ||
        getsockname(fd, (struct sockaddr *)&at, &len) < 0)
        return err_new(-errno);
    *ports = ntohs(at.sin_port);
    return count > 1 ? on_demand_find_ports(ports + 1, count - 1) : 0;
}

/* ---- the process */

int on_demand_spawn(const struct on_demand *server, const char *const *argv,
                    const char *const *variables, pid_t *out_pid)
{
    scope(text_free) char *log = mem_format("%s.log", server->dir);
    scope(text_free) char *marker = force_kill_marker(server->options.lab_dir);
    scope(file_close) int output = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    const struct spawn_fd fds[] = {
        {SPAWN_DEV_NULL, STDIN_FILENO}, {output, STDOUT_FILENO}, {output, STDERR_FILENO}};
    scope(buffer_fini) struct buffer environment = {0};

    if (output < 0)
        return err_new(-errno);
    buffer_append(&environment, &marker, sizeof marker);
    do
        buffer_append(&environment, variables, sizeof *variables);
    while (*variables++);
    return err_up(spawn_start(&(struct spawn){.argv = argv,
                                              .environment = (const void *)environment.base,
                                              .dir = server->dir,
                                              .fds = fds,
                                              .fd_count = sizeof fds / sizeof *fds,
                                              .group = SPAWN_NEW_GROUP,
                                              .is_isolated = true},
                              out_pid));
}

static bool is_running(struct on_demand *server)
{
    if (server->pid && waitpid(server->pid, NULL, WNOHANG) != 0)
        server->pid = 0;
    return server->pid != 0;
}

/* ---- connections */

static void refuse_waiting(struct on_demand *server)
{
    while (server->waiting_count > 0)
        acceptor_refuse(server->waiting[--server->waiting_count]);
    uv_timer_stop(&server->timer);
}

static void fail(struct on_demand *server, int r)
{
    server->options.failed(server->options.owner, r);
    refuse_waiting(server);
}

static void on_relay_ended(void *owner)
{
    struct joined_connection *connection = owner;

    list_remove(&connection->link);
    free(connection);
}

/* Takes ownership of both sockets. */
static int join(struct on_demand *server, int caller, int callee)
{
    struct joined_connection *connection = mem_new(struct joined_connection);
    const struct relay_options options = {
        .caller = caller, .ended = on_relay_ended, .owner = connection};
    int r;

    list_append(&server->connections, &connection->link);
    r = relay_join(server->timer.loop, &options, callee, &connection->relay);
    if (r < 0)
        on_relay_ended(connection);
    return err_up(r);
}

static void on_tick(uv_timer_t *timer)
{
    struct on_demand *server = timer->data;
    int callee, r = 0;

    if (!is_running(server) || uv_now(timer->loop) > server->deadline_ms) {
        fail(server, 0);
        return;
    }
    while (server->waiting_count > 0 && r == 0) {
        if (local_dial(server->dir, ON_DEMAND_SOCKET, &callee) < 0)
            return;
        r = join(server, server->waiting[--server->waiting_count], callee);
    }
    uv_timer_stop(timer);
    if (r < 0)
        fail(server, r);
}

static void on_accepted(void *owner, int fd, const struct sockaddr_in *from)
{
    struct on_demand *server = owner;
    int r;

    (void)from;
    if (server->waiting_count == WAITING_MAX || !owner_is_peer(fd)) {
        acceptor_refuse(fd);
        return;
    }
    server->waiting[server->waiting_count++] = fd;
    if (server->waiting_count > 1)
        return;
    server->deadline_ms = uv_now(server->timer.loop) + START_MS;
    uv_timer_start(&server->timer, on_tick, 0, TICK_MS);
    r = is_running(server) ? 0 : server->options.start(server->options.owner, &server->pid);
    if (r < 0)
        fail(server, r);
}

/* ---- lifecycle */

static int listen_for_managers(uv_loop_t *loop, struct on_demand *server)
{
    scope(text_free) char *url = NULL;
    uint16_t port = 0;
    int r = on_demand_find_ports(&port, 1);

    if (r < 0)
        return err_up(r);
    url = mem_format("http://127.0.0.1:%u", port);
    if (setenv(server->options.variable, url, 1) < 0)
        return err_new(-errno);
    return err_up(acceptor_open(
        loop, &(struct acceptor_options){loopback(port), on_accepted, server}, &server->gate));
}

int on_demand_open(uv_loop_t *loop, const struct on_demand_options *options, struct on_demand **out)
{
    struct on_demand *server = mem_new(struct on_demand);
    int r;

    server->options = *options;
    list_init(&server->connections);
    r = listen_for_managers(loop, server);
    if (r < 0) {
        free(server);
        return err_up(r);
    }
    server->dir = mem_format("%s/%s", options->lab_dir, options->name);
    uv_timer_init(loop, &server->timer);
    server->timer.data = server;
    *out = server;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct on_demand *server = handle->data;

    free(server->dir);
    free(server);
}

void on_demand_close(struct on_demand *server)
{
    acceptor_close(server->gate);
    refuse_waiting(server);
    list_each (link, &server->connections) { /* An idle client would keep the loop running. */
        list_remove(link);
        relay_reset(list_entry(link, struct joined_connection, link)->relay);
    }
    if (is_running(server)) {
        kill(-server->pid, SIGKILL); /* A launcher may have started the server as its child. */
        spawn_wait(server->pid);
    }
    uv_close((uv_handle_t *)&server->timer, on_closed);
}
