#include "server/manager/remote/task_api.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/limits/rpc.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/net/tunnel.h"
#include "server/system/log.h"

struct task_api {
    uv_loop_t *loop;
    struct task_api_server server;
    struct list connections;
    size_t count;
    bool is_closing;
    struct log_quota refused; /* For logging refused workers. */
};

/* A task's connection. */
struct task_connection {
    struct list link;
    struct task_api *tasks;
    struct tunnel *tunnel;
    char worker[IDENTITY_WORKER_CHARS + 1];
};

static void free_if_done(struct task_api *tasks)
{
    if (tasks->is_closing && tasks->count == 0)
        free(tasks);
}

static void on_tunnel_closed(void *context)
{
    struct task_connection *task_connection = context;
    struct task_api *tasks = task_connection->tasks;

    free(task_connection);
    tasks->count--;
    free_if_done(tasks);
}

static void close_connection(struct task_connection *task_connection)
{
    list_remove(&task_connection->link);
    tunnel_close(task_connection->tunnel, on_tunnel_closed, task_connection);
}

static void tunnel_ended(void *context)
{
    close_connection(context);
}

static bool has_capacity(const struct task_api *tasks, const char *worker)
{
    size_t worker_count = 0;

    list_each (link, &tasks->connections)
        worker_count += strcmp(list_entry(link, struct task_connection, link)->worker, worker) == 0;
    return tasks->count < LIMIT_TUNNELS && worker_count < LIMIT_WORKER_TUNNELS;
}

/* Connect to the API's server through a socket pair. The caller closes *out. */
static bool connect_to_api(const struct task_api *tasks, int *out)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) < 0)
        return false;
    if (!tasks->server.adopt(tasks->server.context, ends[1])) {
        close(ends[0]);
        return false;
    }
    *out = ends[0];
    return true;
}

static void reject(struct task_api *tasks, struct stream *stream, const char *worker)
{
    uint64_t suppressed;

    if (log_quota_admits(&tasks->refused, uv_now(tasks->loop), &suppressed))
        log_warning("api.tasks_full worker=%s connections=%zu unsaid=%llu", worker, tasks->count,
                    (unsigned long long)suppressed);
    stream_close(stream, NULL, NULL);
}

void task_api_accept(struct task_api *tasks, struct stream *stream)
{
    static const uint8_t taken = TUNNEL_ACCEPTED;
    const char *worker = stream_identity(stream)->worker_id; /* TLS_API needs a certificate. */
    struct task_connection *task_connection;
    struct tunnel_config config = {
        .stream = stream, .idle_ms = LIMIT_TUNNEL_IDLE_S * 1000, .ended = tunnel_ended};

    if (tasks->is_closing || !has_capacity(tasks, worker) || !connect_to_api(tasks, &config.fd)) {
        reject(tasks, stream, worker);
        return;
    }
    task_connection = mem_new(struct task_connection);
    task_connection->tasks = tasks;
    snprintf(task_connection->worker, sizeof task_connection->worker, "%s", worker);
    config.context = task_connection;
    if (stream_write(stream, (struct bytes){&taken, 1}) < 0 ||
        tunnel_open(tasks->loop, &config, &task_connection->tunnel) < 0) {
        free(task_connection);
        return;
    }
    list_append(&tasks->connections, &task_connection->link);
    tasks->count++;
}

/* ---- lifecycle */

struct task_api *task_api_new(uv_loop_t *loop, const struct task_api_server *server)
{
    struct task_api *tasks = mem_new(struct task_api);

    tasks->loop = loop;
    tasks->server = *server;
    list_init(&tasks->connections);
    return tasks;
}

void task_api_close(struct task_api *tasks)
{
    if (!tasks)
        return;
    tasks->is_closing = true;
    list_each (link, &tasks->connections)
        close_connection(list_entry(link, struct task_connection, link));
    free_if_done(tasks);
}
