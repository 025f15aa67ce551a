#include "server/worker/runtime/cleanup.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/scope.h"
#include "server/system/log.h"
#include "server/worker/images/image_store.h"
#include "server/worker/logs/ended_logs.h"
#include "server/worker/network/network.h"
#include "server/worker/runtime/task_dir.h"

enum { RETRY_FIRST_MS = 1000, INTERVAL_MS = 60 * 1000 };

struct ids {
    char **list;
    size_t count, capacity;
};

struct task_cleanup {
    uv_loop_t *loop;
    char *dir;
    uint64_t ended_bytes;
    struct ids waiting;
    /* Owned by the thread while it runs. Afterwards holds the ids that failed. */
    struct ids in_progress;
    struct ids failed; /* Waiting for the timer. */
    uv_work_t work;
    uv_timer_t timer;
    uint64_t retry_ms;
    bool is_busy, is_closed;
};

static void ids_fini(struct ids *ids)
{
    for (size_t i = 0; i < ids->count; i++)
        free(ids->list[i]);
    free(ids->list);
    *ids = (struct ids){0};
}

/* Takes ownership of `id`. */
static void ids_add(struct ids *ids, char *id)
{
    mem_reserve(ids->list, ids->count, ids->capacity);
    ids->list[ids->count++] = id;
}

static void ids_move(struct ids *from, struct ids *to)
{
    for (size_t i = 0; i < from->count; i++)
        ids_add(to, steal(from->list[i]));
    ids_fini(from);
}

static void cleanup_free(struct task_cleanup *cleanup)
{
    ids_fini(&cleanup->waiting);
    ids_fini(&cleanup->failed);
    free(cleanup->dir);
    free(cleanup);
}

static void on_timer(uv_timer_t *timer);

struct task_cleanup *task_cleanup_open(uv_loop_t *loop, const char *dir, uint64_t ended_bytes)
{
    struct task_cleanup *cleanup = mem_new(struct task_cleanup);

    cleanup->loop = loop;
    cleanup->dir = mem_string(dir);
    cleanup->ended_bytes = ended_bytes;
    cleanup->work.data = cleanup;
    cleanup->retry_ms = RETRY_FIRST_MS;
    uv_timer_init(loop, &cleanup->timer);
    cleanup->timer.data = cleanup;
    uv_timer_start(&cleanup->timer, on_timer, INTERVAL_MS, INTERVAL_MS);
    return cleanup;
}

static void remove_unused_images(const char *dir)
{
    size_t count;
    int r = image_tidy(dir, &count);

    if (r < 0)
        log_error("images.tidy_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    else if (count)
        log_info("images.removed count=%zu", count);
}

static void run_batch(uv_work_t *work)
{
    struct task_cleanup *cleanup = work->data;
    struct ids failed = {0};
    int r;

    for (size_t i = 0; i < cleanup->in_progress.count; i++) {
        const char *id = cleanup->in_progress.list[i];

        r = task_dir_retire(cleanup->dir, id);
        if (r == 0)
            continue;
        log_error("task.retire_failed task=%s error=\"%s\" trace=\"%s\"", id, strerror(-r),
                  err_trace());
        ids_add(&failed, mem_string(id));
    }
    ids_fini(&cleanup->in_progress);
    cleanup->in_progress = failed;
    r = ended_prune(cleanup->dir, cleanup->ended_bytes);
    if (r < 0)
        log_error("task.prune_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    remove_unused_images(cleanup->dir);
}

static void on_batch_done(uv_work_t *work, int status);

static void start_batch(struct task_cleanup *cleanup)
{
    if (cleanup->is_busy)
        return;
    cleanup->is_busy = true;
    cleanup->in_progress = cleanup->waiting;
    cleanup->waiting = (struct ids){0};
    uv_queue_work(cleanup->loop, &cleanup->work, run_batch, on_batch_done);
}

/* Images age and the disk fills even if no task ends. */
static void on_timer(uv_timer_t *timer)
{
    struct task_cleanup *cleanup = timer->data;

    cleanup->retry_ms = MIN(2 * cleanup->retry_ms, INTERVAL_MS);
    ids_move(&cleanup->failed, &cleanup->waiting);
    start_batch(cleanup);
}

static void schedule_retry(struct task_cleanup *cleanup)
{
    if (cleanup->failed.count == 0)
        cleanup->retry_ms = RETRY_FIRST_MS;
    else if (uv_timer_get_due_in(&cleanup->timer) > cleanup->retry_ms)
        uv_timer_start(&cleanup->timer, on_timer, cleanup->retry_ms, INTERVAL_MS);
}

static void on_timer_closed(uv_handle_t *timer)
{
    cleanup_free(timer->data);
}

static void on_batch_done(uv_work_t *work, int status)
{
    struct task_cleanup *cleanup = work->data;

    (void)status; /* The work is never cancelled. */
    cleanup->is_busy = false;
    ids_move(&cleanup->in_progress, &cleanup->failed);
    if (cleanup->is_closed) {
        uv_close((uv_handle_t *)&cleanup->timer, on_timer_closed);
        return;
    }
    schedule_retry(cleanup);
    if (cleanup->waiting.count > 0)
        start_batch(cleanup);
}

void task_cleanup_add(struct task_cleanup *cleanup, const char *task_id)
{
    ids_add(&cleanup->waiting, mem_string(task_id));
    start_batch(cleanup);
}

void task_cleanup_close(struct task_cleanup *cleanup)
{
    cleanup->is_closed = true;
    if (!cleanup->is_busy)
        uv_close((uv_handle_t *)&cleanup->timer, on_timer_closed);
}
