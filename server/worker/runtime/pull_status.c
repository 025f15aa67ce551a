#include "server/worker/runtime/pull_status.h"

#include <stdbool.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/images/image_store.h"
#include "server/worker/runtime/supervised.h"
#include "server/worker/runtime/task_dir.h"

enum {
    POLL_MS = 1000,
    QUIET_MS = 5000,
    PAUSE_MS = 10000, /* Interval between reports; doubles each time. */
    PAUSE_MAX_MS = 60000,
};

struct pull_status {
    uv_timer_t timer; /* Runs while a task waits for images. */
    const char *dir;
    struct list *tasks;
};

/* `cais task up` creates this directory once all images are pulled. */
static bool has_images(const struct supervised *task)
{
    scope(text_free) char *path = mem_format("%s/containers", task->path);

    return access(path, F_OK) == 0;
}

static bool may_be_pulling(const struct supervised *task)
{
    return task->spec && *task->spec->runtime && task->watch && !task->is_stopped &&
           !task->ready_deadline_ms && (task->pull_status.reported || !has_images(task));
}

/* Set the containers' reasons from the state of their pulls. Returns false if no pull is known. */
static bool set_reasons(const struct pull_status *pull_status, const Supervise__Spec *spec,
                        Command__TaskReport *report)
{
    bool any = false;

    for (size_t i = 0; i < spec->n_containers && i < report->n_containers; i++) {
        const char *image = spec->containers[i]->definition->image;
        char *text =
            image ? image_pull_status(pull_status->dir, image, spec->containers[i]->image_digest)
                  : NULL;

        if (text)
            message_set_text(&report->containers[i]->reason, text);
        any = any || text;
    }
    return any;
}

static void set_waiting(Command__TaskReport *report)
{
    for (size_t i = 0; i < report->n_containers; i++)
        message_set_text(&report->containers[i]->reason,
                         mem_string("Waiting for the image's registry, or for other pulls"));
}

/* Report the supervisor's last state again, with these reasons added. */
static void report_status(const struct pull_status *pull_status, struct supervised *task)
{
    bool is_waiting = !has_images(task);
    Supervise__State *state;

    if (task_dir_read_state(task->path, &state) != 0)
        return;
    if (state->report->state == STATE__TASK_STATE__TASK_PENDING) {
        if (is_waiting && !set_reasons(pull_status, task->spec, state->report))
            set_waiting(state->report);
        task->pull_status.reported = is_waiting;
        task->owner->changed(task->owner->context, task, state->report);
        state->report = NULL;
    }
    supervise__state__free_unpacked(state, NULL);
}

static bool is_due(struct supervised *task, uint64_t now_ms)
{
    uint32_t pause_ms = task->pull_status.pause_ms;

    if (task->pull_status.next_ms && now_ms < task->pull_status.next_ms)
        return false;
    task->pull_status.next_ms = now_ms + (pause_ms ? pause_ms : QUIET_MS);
    task->pull_status.pause_ms = !pause_ms                     ? PAUSE_MS
                                 : 2 * pause_ms < PAUSE_MAX_MS ? 2 * pause_ms
                                                               : PAUSE_MAX_MS;
    return pause_ms != 0;
}

static void on_poll_timer(uv_timer_t *timer)
{
    struct pull_status *pull_status = timer->data;
    uint64_t now_ms = clock_steady_ms();
    bool more = false;

    list_each (link, pull_status->tasks) {
        struct supervised *task = list_entry(link, struct supervised, link);

        if (!may_be_pulling(task))
            continue;
        more = true;
        if (is_due(task, now_ms))
            report_status(pull_status, task);
    }
    if (!more)
        uv_timer_stop(timer);
}

struct pull_status *pull_status_open(uv_loop_t *loop, const char *dir, struct list *tasks)
{
    struct pull_status *pull_status = mem_new(struct pull_status);

    pull_status->dir = dir;
    pull_status->tasks = tasks;
    uv_timer_init(loop, &pull_status->timer);
    pull_status->timer.data = pull_status;
    return pull_status;
}

void pull_status_start_polling(struct pull_status *pull_status)
{
    if (!uv_is_active((uv_handle_t *)&pull_status->timer))
        uv_timer_start(&pull_status->timer, on_poll_timer, POLL_MS, POLL_MS);
}

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void pull_status_close(struct pull_status *pull_status)
{
    if (pull_status)
        uv_close((uv_handle_t *)&pull_status->timer, on_timer_closed);
}
