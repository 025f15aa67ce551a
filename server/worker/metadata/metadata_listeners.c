/*
 * The listener of a task with its own network, or one listener for each of its containers:
 *
 *   WAITING ──its containers/ exists──> POLLING ──its network exists──> OPEN
 *      (pulls images: minutes)             └──it runs without one──> NONE
 *
 * In WAITING, inotify reports changes in the task's directory. In POLLING the containers are about
 * to start, and the network is polled for.
 */
#include "server/worker/metadata/metadata_listeners.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/log.h"
#include "server/worker/network/network.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

enum {
    POLL_MS = 10,
    MAX_POLL_MS = 250, /* The poll interval doubles up to this. */
};

enum listener_state { WAITING, POLLING, NONE, OPEN };

struct listener {
    struct list link;
    struct metadata_listeners *listeners;
    enum listener_state state;
    enum network_service service;
    unsigned number;
    char *task_id; /* NULL for a listener in the host network. */
    char *path;    /* The task's directory. */
    uv_fs_event_t changes;
    uv_poll_t poll;
    int fd;
    unsigned handles;
};

struct metadata_listeners {
    uv_loop_t *loop;
    char *dir, *tasks;
    struct metadata_listeners_owner owner;
    struct list all;
    unsigned last_number;
    uv_fs_event_t changes; /* Watches DIR/tasks. */
    uv_timer_t timer;
    uint64_t pause_ms;
    unsigned references; /* Count of open handles, and of listeners that have open handles. */
    void (*closed)(void *context);
    void *closed_context;
};

static void release(struct metadata_listeners *listeners)
{
    if (--listeners->references > 0)
        return;
    listeners->closed(listeners->closed_context);
    free(listeners->dir);
    free(listeners->tasks);
    free(listeners);
}

/* ---- one listener */

static void on_acceptable(uv_poll_t *poll, int status, int events)
{
    struct listener *listener = poll->data;
    const struct metadata_listeners_owner *owner = &listener->listeners->owner;
    int fd = accept4(listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    (void)status, (void)events;
    if (fd >= 0)
        owner->on_connection(owner->context, listener->service, listener->number, fd);
}

static void open_listener(struct listener *listener, int fd)
{
    listener->state = OPEN;
    listener->fd = fd;
    must_succeed(uv_poll_init(listener->listeners->loop, &listener->poll, fd));
    listener->poll.data = listener;
    listener->handles++;
    must_succeed(uv_poll_start(&listener->poll, UV_READABLE, on_acceptable));
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct listener *listener = handle->data;
    struct metadata_listeners *listeners = listener->listeners;

    if (--listener->handles > 0)
        return;
    file_close(listener->fd);
    free(listener->task_id);
    free(listener->path);
    free(listener);
    release(listeners);
}

static void close_listener(struct listener *listener)
{
    list_remove(&listener->link);
    uv_close((uv_handle_t *)&listener->changes, on_listener_closed);
    if (listener->state == OPEN)
        uv_close((uv_handle_t *)&listener->poll, on_listener_closed);
}

static struct listener *new_listener(struct metadata_listeners *listeners, const char *task_id,
                                     enum network_service service)
{
    struct listener *listener = mem_new(struct listener);

    listener->listeners = listeners;
    listener->service = service;
    listener->fd = -1;
    listener->number = ++listeners->last_number;
    listener->task_id = mem_string(task_id);
    listener->path = task_id ? task_dir_path(listeners->dir, task_id) : NULL;
    must_succeed(uv_fs_event_init(listeners->loop, &listener->changes));
    listener->changes.data = listener;
    listener->handles = 1;
    listeners->references++;
    list_append(&listeners->all, &listener->link);
    return listener;
}

/* ---- tracking tasks */

/* A task that is RUNNING without a network will not get one. */
static bool may_have_network(const struct listener *listener)
{
    Supervise__State *state = NULL;
    bool may = task_dir_read_state(listener->path, &state) != 0 ||
               state->report->state < STATE__TASK_STATE__TASK_RUNNING;

    if (state)
        supervise__state__free_unpacked(state, NULL);
    return may;
}

static bool has_role(const struct listener *listener)
{
    Supervise__Spec *spec = NULL;
    bool has = task_dir_read_spec(listener->path, &spec) == 0 && *spec->assignment->role;

    if (spec)
        supervise__spec__free_unpacked(spec, NULL);
    return has;
}

static void log_failure(const char *task_id, int r)
{
    log_warning("metadata.unheard task=%s error=\"%s\"", task_id, strerror(-r));
}

/* Open the task's other listeners, in addition to the one that waited for its network. */
static void open_others(const struct listener *listener, enum network_service service,
                        const int *fds, size_t count)
{
    for (size_t i = 0; i < count; i++)
        open_listener(new_listener(listener->listeners, listener->task_id, service), fds[i]);
}

static void open_api_listeners(const struct listener *listener)
{
    int fds[LIMIT_CONTAINERS], r;
    size_t count;

    if (!has_role(listener))
        return;
    r = network_listen(listener->listeners->dir, listener->task_id, NETWORK_API, fds, &count);
    if (r == 0)
        open_others(listener, NETWORK_API, fds, count);
    else if (r < 0)
        log_failure(listener->task_id, r);
}

static void try_listen(struct listener *listener)
{
    int fds[LIMIT_CONTAINERS], r;
    size_t count;

    r = network_listen(listener->listeners->dir, listener->task_id, NETWORK_METADATA, fds, &count);
    if (r == 0) {
        open_listener(listener, fds[0]);
        open_others(listener, NETWORK_METADATA, fds + 1, count - 1);
        open_api_listeners(listener);
    } else if (r < 0) {
        log_failure(listener->task_id, r);
    }
    if (r < 0 || (r == NETWORK_ABSENT && !may_have_network(listener)))
        listener->state = NONE;
}

static void poll_networks(uv_timer_t *timer)
{
    struct metadata_listeners *listeners = timer->data;
    bool again = false;

    list_each (link, &listeners->all) {
        struct listener *listener = list_entry(link, struct listener, link);

        if (listener->state == POLLING)
            try_listen(listener);
        again |= listener->state == POLLING;
    }
    if (!again)
        return;
    uv_timer_start(timer, poll_networks, listeners->pause_ms, 0);
    listeners->pause_ms =
        listeners->pause_ms * 2 < MAX_POLL_MS ? listeners->pause_ms * 2 : MAX_POLL_MS;
}

static void start_polling(struct metadata_listeners *listeners)
{
    listeners->pause_ms = POLL_MS;
    uv_timer_start(&listeners->timer, poll_networks, 0, 0);
}

static void on_task_changed(uv_fs_event_t *changes, const char *name, int events, int status)
{
    struct listener *listener = changes->data;
    scope(text_free) char *containers = mem_format("%s/containers", listener->path);

    (void)name, (void)events, (void)status;
    if (listener->state != WAITING || access(containers, F_OK) < 0)
        return;
    uv_fs_event_stop(changes);
    listener->state = POLLING;
    start_polling(listener->listeners);
}

static void add_task(void *context, const char *task_id)
{
    struct metadata_listeners *listeners = context;
    struct listener *listener;

    list_each (link, &listeners->all) {
        const struct listener *known = list_entry(link, struct listener, link);

        if (known->task_id && strcmp(known->task_id, task_id) == 0)
            return;
    }
    listener = new_listener(listeners, task_id, NETWORK_METADATA);
    if (uv_fs_event_start(&listener->changes, on_task_changed, listener->path, 0) < 0)
        log_warning("metadata.unheard task=%s error=\"its directory cannot be watched\"", task_id);
    /* The directory may have been created before the watch started. */
    on_task_changed(&listener->changes, NULL, 0, 0);
}

static void on_tasks_changed(uv_fs_event_t *changes, const char *name, int events, int status)
{
    struct metadata_listeners *listeners = changes->data;

    (void)name, (void)events, (void)status;
    list_each (link, &listeners->all) {
        struct listener *listener = list_entry(link, struct listener, link);

        if (listener->task_id && access(listener->path, F_OK) < 0)
            close_listener(listener);
    }
    task_dir_each(listeners->dir, add_task, listeners);
}

/* ---- lifecycle */

struct metadata_listeners *metadata_listeners_open(uv_loop_t *loop, const char *dir,
                                                   const struct metadata_listeners_owner *owner)
{
    struct metadata_listeners *listeners = mem_new(struct metadata_listeners);

    listeners->loop = loop;
    listeners->owner = *owner;
    list_init(&listeners->all);
    must_succeed(uv_timer_init(loop, &listeners->timer));
    must_succeed(uv_fs_event_init(loop, &listeners->changes));
    listeners->timer.data = listeners->changes.data = listeners;
    listeners->references = 2;
    if (!dir)
        return listeners;
    listeners->dir = mem_string(dir);
    listeners->tasks = mem_format("%s/tasks", dir);
    if (uv_fs_event_start(&listeners->changes, on_tasks_changed, listeners->tasks, 0) < 0)
        log_warning("metadata.unheard task=all error=\"the tasks directory cannot be watched\"");
    on_tasks_changed(&listeners->changes, NULL, 0, 0);
    return listeners;
}

void metadata_listeners_add(struct metadata_listeners *listeners, enum network_service service,
                            int fd)
{
    open_listener(new_listener(listeners, NULL, service), fd);
}

static void on_handle_closed(uv_handle_t *handle)
{
    release(handle->data);
}

void metadata_listeners_close(struct metadata_listeners *listeners, void (*closed)(void *context),
                              void *context)
{
    listeners->closed = closed;
    listeners->closed_context = context;
    while (!list_is_empty(&listeners->all))
        close_listener(list_entry(listeners->all.next, struct listener, link));
    uv_close((uv_handle_t *)&listeners->timer, on_handle_closed);
    uv_close((uv_handle_t *)&listeners->changes, on_handle_closed);
}
