#include "server/manager/remote/task_api.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/limits/rpc.h"
#include "server/base/log.h"
#include "server/net/tunnel.h"

struct task_api {
    uv_loop_t *loop;
    struct task_api_door door;
    struct list carried;
    size_t count;
    bool is_closing;
    struct log_quota refused; /* For logging refused workers. */
};

/* A task's connection. */
struct carried {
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

static void tunnel_gone(void *context)
{
    struct carried *carried = context;
    struct task_api *tasks = carried->tasks;

    free(carried);
    tasks->count--;
    free_if_done(tasks);
}

static void part(struct carried *carried)
{
    list_remove(&carried->link);
    tunnel_close(carried->tunnel, tunnel_gone, carried);
}

static void tunnel_ended(void *context)
{
    part(context);
}

static bool has_room(const struct task_api *tasks, const char *worker)
{
    size_t of_worker = 0;

    list_each (link, &tasks->carried)
        of_worker += strcmp(list_entry(link, struct carried, link)->worker, worker) == 0;
    return tasks->count < LIMIT_TUNNELS && of_worker < LIMIT_WORKER_TUNNELS;
}

/* Open the way to the API's server. Gives *out. */
static bool reach(const struct task_api *tasks, int *out)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) < 0)
        return false;
    if (!tasks->door.take(tasks->door.context, ends[1])) {
        close(ends[0]);
        return false;
    }
    *out = ends[0];
    return true;
}

static void turn_away(struct task_api *tasks, struct stream *stream, const char *worker)
{
    uint64_t unsaid;

    if (log_quota_admits(&tasks->refused, uv_now(tasks->loop), &unsaid))
        log_warning("api.tasks_full worker=%s connections=%zu unsaid=%llu", worker, tasks->count,
                    (unsigned long long)unsaid);
    stream_close(stream, NULL, NULL);
}

void task_api_took(struct task_api *tasks, struct stream *stream)
{
    static const uint8_t taken = TUNNEL_TAKEN;
    const char *worker = stream_identity(stream)->worker_id; /* TLS_API needs a certificate. */
    struct carried *carried;
    struct tunnel_config config = {
        .stream = stream, .idle_ms = LIMIT_TUNNEL_IDLE_S * 1000, .ended = tunnel_ended};

    if (tasks->is_closing || !has_room(tasks, worker) || !reach(tasks, &config.fd)) {
        turn_away(tasks, stream, worker);
        return;
    }
    carried = mem_new(struct carried);
    carried->tasks = tasks;
    snprintf(carried->worker, sizeof carried->worker, "%s", worker);
    config.context = carried;
    if (stream_write(stream, (struct bytes){&taken, 1}) < 0 ||
        tunnel_open(tasks->loop, &config, &carried->tunnel) < 0) {
        free(carried);
        return;
    }
    list_append(&tasks->carried, &carried->link);
    tasks->count++;
}

/* ---- life */

struct task_api *task_api_new(uv_loop_t *loop, const struct task_api_door *door)
{
    struct task_api *tasks = mem_new(struct task_api);

    tasks->loop = loop;
    tasks->door = *door;
    list_init(&tasks->carried);
    return tasks;
}

void task_api_close(struct task_api *tasks)
{
    if (!tasks)
        return;
    tasks->is_closing = true;
    list_each (link, &tasks->carried)
        part(list_entry(link, struct carried, link));
    free_if_done(tasks);
}
