#include "server/worker/supervisor/container_driver.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/firelens/forwarder.h"
#include "server/worker/firelens/router.h"
#include "server/worker/logs/log_journal.h"
#include "server/worker/metadata/metadata_response.h"

enum {
    QUEUE_BYTES = 32 << 20, /* The supervisor's memory does not count towards the task's. */
    NOTE_INTERVAL_MS = 10000,
};

/* ---- notes */

static struct log_file *file_for_notes(struct container *container)
{
    return &container->logs[container->spec->terminal ? CONTAINER_OUTPUT : CONTAINER_ERRORS].file;
}

static void write_note(struct container *container, const char *text)
{
    struct log_file *file = file_for_notes(container);
    scope(text_free) char *line = mem_format("%s[cais: %s]\n", file->is_in_line ? "\n" : "", text);

    log_file_write(file, line, strlen(line));
}

/* `lost_count` is the total since the container's first start. */
static void note_lost_lines(struct container *container, uint64_t lost_count)
{
    scope(text_free) char *text =
        mem_format("%llu lines of this container did not reach the log router",
                   (unsigned long long)(lost_count - container->noted_lost_count));

    write_note(container, text);
    container->noted_lost_count = lost_count;
    container->note_lost_at_ms = clock_steady_ms() + NOTE_INTERVAL_MS;
}

/* ---- the router */

static void connect_router(struct container *container, const Supervise__Container *router)
{
    static const char *const streams[] = {"stdout", "stderr"};
    const Supervise__Spec *task = container->task;
    const Supervise__Container *spec = container->spec;
    scope(text_free) char *path = router_socket_path(router);
    scope(text_free) char *tag = mem_format("%s-firelens-%s", spec->name, task->task_id);
    scope(text_free) char *id = metadata_container_id(task, spec->name);
    scope(text_free) char *name = mem_format("/ecs-%s-%u-%s", task->assignment->family,
                                             task->assignment->revision, spec->name);

    container->to_router =
        send_queue_open(path, (struct send_queue_limits){spec->log->buffer_limit, QUEUE_BYTES});
    for (int i = CONTAINER_OUTPUT; i <= CONTAINER_ERRORS; i++)
        container->logs[i].sink = forwarder_open(
            container->to_router, &(struct forwarder_source){tag, id, name, streams[i]});
}

void container_driver_open(struct container *container)
{
    const Supervise__Log *log = container->spec->log;
    const Supervise__Container *router = router_of(container->task);

    if (log && log->driver == SUPERVISE__LOG_DRIVER__ROUTED && router)
        connect_router(container, router);
    if (log && log->driver == SUPERVISE__LOG_DRIVER__JOURNAL && !log_journal_is_available())
        write_note(container,
                   "the log driver is journald, but this machine has no journal: the lines "
                   "are only here");
}

static bool has_unnoted_losses(const struct container *container)
{
    return send_queue_dropped(container->to_router) > container->noted_lost_count;
}

void container_driver_run(struct container *container)
{
    if (!container->to_router)
        return;
    send_queue_run(container->to_router);
    if (has_unnoted_losses(container) && clock_steady_ms() >= container->note_lost_at_ms &&
        !file_for_notes(container)->is_in_line)
        note_lost_lines(container, send_queue_dropped(container->to_router));
}

struct pollfd container_driver_poll(const struct container *container)
{
    return container->to_router ? send_queue_poll(container->to_router) : (struct pollfd){.fd = -1};
}

uint64_t container_driver_due_ms(const struct container *container, uint64_t now_ms)
{
    if (!container->to_router)
        return 0;
    if (container_driver_is_behind(container))
        return send_queue_due_ms(container->to_router);
    return has_unnoted_losses(container) && container->note_lost_at_ms > now_ms
               ? container->note_lost_at_ms
               : 0;
}

void container_driver_flush(struct container *container)
{
    for (int i = CONTAINER_OUTPUT; container->to_router && i <= CONTAINER_ERRORS; i++)
        forwarder_flush(container->logs[i].sink);
    container_driver_run(container);
}

bool container_driver_is_behind(const struct container *container)
{
    return container->to_router && send_queue_count(container->to_router) > 0;
}

void container_driver_end(struct container *container)
{
    const struct send_queue *queue = container->to_router;
    uint64_t lost_count = queue ? send_queue_dropped(queue) + send_queue_count(queue) : 0;

    if (lost_count > container->noted_lost_count)
        note_lost_lines(container, lost_count);
}
