#include "server/worker/logs/log_gather.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zstd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/log.h"
#include "server/worker/logs/access_log.h"
#include "server/worker/logs/log_output.h"
#include "server/worker/logs/shipping.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/supervisor/message_file.h"

enum {
    CALL_BYTES = 1 << 20,     /* Approximate text bytes per call. */
    OUTPUT_BYTES = 128 << 10, /* Bytes per output in a call. */
    HOLD_MS = 500,            /* Delay after lines were refused. */
    REFUSED_BYTES = 8 << 20,  /* Refused lines beyond this are read from their files again. */
};

struct shipped_task {
    char *path; /* The task's directory. */
    Supervise__Shipping *shipping;
    struct log_output *outputs;
    size_t turn;    /* The output that is read next. */
    bool has_ended; /* Nothing more will be written. */
};

struct log_gather {
    char *dir;
    struct shipped_task **tasks;
    size_t count;
    size_t turn;
    uint64_t dropped;
    bool is_behind;
    bool is_awaited;      /* The last call promised that another would follow. */
    Worker__Lines *lines; /* The lines of the call that is being gathered or sent. */
};

/* ---- tasks */

static void task_free(struct shipped_task *task)
{
    for (size_t i = 0; i < task->shipping->n_outputs; i++)
        log_output_fini(&task->outputs[i]);
    supervise__shipping__free_unpacked(task->shipping, NULL);
    free(task->outputs);
    free(task->path);
    free(task);
}

static void add_task(void *context, const char *task_id)
{
    struct log_gather *gather = context;
    Supervise__Shipping *shipping;
    struct shipped_task *task;
    int r;

    for (size_t i = 0; i < gather->count; i++)
        if (strcmp(gather->tasks[i]->shipping->task_id, task_id) == 0)
            return;
    r = shipping_read(gather->dir, task_id, &shipping);
    if (r == MESSAGE_FILE_DAMAGED) { /* By a power cut, which has also ended the task. */
        log_warning("logs.abandoned task=%s", task_id);
        shipping_end(gather->dir, task_id);
    }
    if (r != 0)
        return;
    task = mem_new(struct shipped_task);
    task->shipping = shipping;
    task->outputs = mem_new_array(struct log_output, shipping->n_outputs + 1);
    for (size_t i = 0; i < shipping->n_outputs; i++)
        log_output_init(&task->outputs[i], shipping->outputs[i]);
    gather->tasks = mem_resize(gather->tasks, gather->count + 1, sizeof(struct shipped_task *));
    gather->tasks[gather->count++] = task;
}

static bool is_access_log(const struct shipped_task *task)
{
    return *task->shipping->load_balancer;
}

/* Return false if the log no longer exists. */
static bool find_access_log(const struct log_gather *gather, struct shipped_task *task)
{
    if (!task->path)
        task->path = access_log_path(gather->dir, task->shipping->task_id);
    if (!task->has_ended && !access_log_is_open(task->path)) {
        task->has_ended = true;
        /* Its last lines may have been written since the last read. */
        for (size_t i = 0; i < task->shipping->n_outputs; i++)
            task->outputs[i].is_at_end = false;
    }
    return access(task->path, F_OK) == 0;
}

/* Locate the task's directory, which moves when the task ends. Return false if it no longer
 * exists. If the search fails, task->path is NULL until the next round. */
static bool find_task(const struct log_gather *gather, struct shipped_task *task)
{
    scope(text_free) char *running = task_dir_path(gather->dir, task->shipping->task_id);
    int r;

    if (is_access_log(task))
        return find_access_log(gather, task);
    if (task->path && access(task->path, F_OK) == 0)
        return true;
    free(steal(task->path));
    for (size_t i = 0; i < task->shipping->n_outputs; i++)
        log_output_rewind(&task->outputs[i]);
    r = task_dir_find(gather->dir, task->shipping->task_id, &task->path);
    if (r != 0)
        return r < 0;
    task->has_ended = strcmp(task->path, running) != 0;
    return true;
}

/* ---- lines */

static Worker__ContainerLines *container_new(const struct shipped_task *task,
                                             const struct log_output *output)
{
    Worker__ContainerLines *container = mem_new(Worker__ContainerLines);

    worker__container_lines__init(container);
    container->task_id = mem_string(task->shipping->task_id);
    container->container = mem_string(output->sent->container);
    container->load_balancer = mem_string(task->shipping->load_balancer);
    container->source = output->sent->source;
    return container;
}

/* Return NULL if the call need not include this output. The caller frees the result. */
static Worker__ContainerLines *read_lines(const struct shipped_task *task,
                                          struct log_output *output, uint64_t now_ms)
{
    const struct log_output_files files = {.path = task->path,
                                           .has_ended = task->has_ended,
                                           .share =
                                               is_access_log(task) ? CALL_BYTES : OUTPUT_BYTES};
    Worker__ContainerLines *container = container_new(task, output);

    if (log_output_gather(output, &files, now_ms, container))
        return container;
    worker__container_lines__free_unpacked(container, NULL);
    return NULL;
}

static void gather_output(struct log_gather *gather, const struct shipped_task *task,
                          struct log_output *output, uint64_t now_ms)
{
    Worker__ContainerLines *container = log_output_resend(output);

    if (!container)
        container = read_lines(task, output, now_ms);
    gather->is_behind |= !output->is_at_end;
    if (!container)
        return;
    output->index = gather->lines->n_containers;
    gather->lines->containers =
        mem_resize(gather->lines->containers, output->index + 1, sizeof *gather->lines->containers);
    gather->lines->containers[gather->lines->n_containers++] = container;
}

/* Add to the call until `space` is filled, and return the bytes added. Managers refuse a much
 * larger call, which all outputs of one task together could produce. */
static size_t gather_task(struct log_gather *gather, struct shipped_task *task, size_t space,
                          uint64_t now_ms)
{
    size_t count = task->shipping->n_outputs, bytes = 0, visited = 0;

    if (!task->path)
        return 0;
    for (; visited < count && bytes < space; visited++) {
        struct log_output *output = &task->outputs[task->turn];

        task->turn = (task->turn + 1) % count;
        if (output->held_until_ms <= now_ms)
            gather_output(gather, task, output, now_ms);
        bytes += output->bytes;
    }
    gather->is_behind |= visited < count;
    /* If this fails, lines may be sent twice. */
    if (bytes > 0)
        (void)shipping_write(gather->dir, task->shipping);
    return bytes;
}

/* Return the time before which all lines are in this call or an earlier one. Refused outputs are
 * ignored, so that readers do not wait for them. */
static uint64_t all_complete_ms(const struct log_gather *gather, uint64_t now_ms)
{
    uint64_t ms = now_ms;

    for (size_t i = 0; i < gather->count; i++)
        for (size_t j = 0; j < gather->tasks[i]->shipping->n_outputs; j++) {
            const struct log_output *output = &gather->tasks[i]->outputs[j];

            if (output->held_until_ms == 0 && output->complete_ms < ms)
                ms = output->complete_ms;
        }
    return ms > 0 ? ms : 1;
}

/* Return whether the task has ended and all its lines have been sent. */
static bool is_done(const struct shipped_task *task)
{
    for (size_t i = 0; i < task->shipping->n_outputs; i++)
        if (!log_output_is_sent(&task->outputs[i]))
            return false;
    return task->path && task->has_ended;
}

static void drop_task(struct log_gather *gather, size_t index)
{
    if (is_access_log(gather->tasks[index]))
        tree_remove(gather->tasks[index]->path);
    shipping_end(gather->dir, gather->tasks[index]->shipping->task_id);
    task_free(gather->tasks[index]);
    gather->tasks[index] = gather->tasks[--gather->count];
}

static void compress(const Worker__Lines *lines, struct buffer *out)
{
    scope(buffer_fini) struct buffer plain = {0};
    size_t len = worker__lines__get_packed_size(lines), capacity = ZSTD_compressBound(len), packed;

    worker__lines__pack(lines, buffer_extend(&plain, len));
    packed = ZSTD_compress(buffer_extend(out, capacity), capacity, plain.base, len, 1);
    must(!ZSTD_isError(packed));
    out->len -= capacity - packed;
}

static void free_lines(struct log_gather *gather)
{
    if (gather->lines)
        worker__lines__free_unpacked(steal(gather->lines), NULL);
}

bool log_gather_next(struct log_gather *gather, uint64_t now_ms, struct buffer *out)
{
    bool was_awaited = gather->is_awaited;
    size_t bytes = 0, visited = 0;

    shipping_each(gather->dir, add_task, gather);
    free_lines(gather);
    gather->lines = mem_new(Worker__Lines);
    worker__lines__init(gather->lines);
    gather->is_behind = false;
    for (size_t i = gather->count; i-- > 0;)
        if (!find_task(gather, gather->tasks[i]) || is_done(gather->tasks[i]))
            drop_task(gather, i);
    for (; visited < gather->count && bytes < CALL_BYTES; visited++) {
        gather->turn = (gather->turn + 1) % gather->count;
        bytes += gather_task(gather, gather->tasks[gather->turn], CALL_BYTES - bytes, now_ms);
    }
    gather->is_behind |= visited < gather->count;
    gather->is_awaited = gather->lines->n_containers > 0;
    if (gather->is_awaited)
        gather->lines->complete_ms = all_complete_ms(gather, now_ms);
    if (gather->is_awaited || was_awaited)
        compress(gather->lines, out);
    return gather->is_awaited || was_awaited;
}

static void set_has_task(void *has_task, const char *task_id)
{
    (void)task_id;
    *(bool *)has_task = true;
}

bool log_gather_is_idle(const struct log_gather *gather)
{
    bool has_task = gather->count > 0 || gather->is_awaited;

    if (!has_task)
        shipping_each(gather->dir, set_has_task, &has_task);
    return !has_task;
}

void log_gather_empty(struct buffer *out)
{
    const Worker__Lines none = WORKER__LINES__INIT;

    compress(&none, out);
}

bool log_gather_is_behind(const struct log_gather *gather)
{
    return gather->is_behind;
}

/* ---- after the call */

static const Worker__RefusedLines *refusal_of(const struct log_output *output,
                                              Worker__RefusedLines *const *refused, size_t count)
{
    const Worker__RefusedLines *found = NULL;

    for (size_t i = 0; i < count; i++) /* Lines that one manager will accept later are not lost. */
        if (refused[i]->container == output->index && (!found || refused[i]->later))
            found = refused[i];
    return found;
}

static size_t refused_bytes(const struct log_gather *gather)
{
    size_t bytes = 0;

    for (size_t i = 0; i < gather->count; i++)
        for (size_t j = 0; j < gather->tasks[i]->shipping->n_outputs; j++)
            bytes += gather->tasks[i]->outputs[j].refused.len;
    return bytes;
}

static void commit_output(struct log_gather *gather, struct log_output *output, uint64_t now_ms,
                          const Worker__RefusedLines *refusal, bool may_keep, uint64_t *out_lost)
{
    if (refusal && refusal->later) {
        if (may_keep)
            log_output_keep_refused(output, gather->lines->containers[output->index]);
        log_output_rewind(output);
        output->held_until_ms = now_ms + HOLD_MS;
        return;
    }
    *out_lost += refusal ? output->events : 0;
    gather->dropped += output->dropped;
    output->held_until_ms = 0;
    log_output_commit(output);
}

void log_gather_commit(struct log_gather *gather, uint64_t now_ms,
                       Worker__RefusedLines *const *refused, size_t refused_count,
                       uint64_t *out_lost)
{
    bool may_keep = refused_bytes(gather) < REFUSED_BYTES;

    *out_lost = 0;
    for (size_t i = 0; i < gather->count; i++)
        for (size_t j = 0; j < gather->tasks[i]->shipping->n_outputs; j++) {
            struct log_output *output = &gather->tasks[i]->outputs[j];

            if (log_output_is_in_call(output))
                commit_output(gather, output, now_ms, refusal_of(output, refused, refused_count),
                              may_keep, out_lost);
        }
}

uint64_t log_gather_dropped(const struct log_gather *gather)
{
    return gather->dropped;
}

void log_gather_name(const struct log_gather *gather, const Worker__RefusedLines *refused,
                     const char **out_task, const char **out_container)
{
    bool is_known = gather->lines && refused->container < gather->lines->n_containers;

    *out_task = is_known ? gather->lines->containers[refused->container]->task_id : "";
    *out_container = is_known ? gather->lines->containers[refused->container]->container : "";
}

struct log_gather *log_gather_new(const char *dir)
{
    struct log_gather *gather = mem_new(struct log_gather);

    gather->dir = mem_string(dir);
    return gather;
}

void log_gather_free(struct log_gather *gather)
{
    if (!gather)
        return;
    for (size_t i = 0; i < gather->count; i++)
        task_free(gather->tasks[i]);
    free(gather->tasks);
    free_lines(gather);
    free(gather->dir);
    free(gather);
}
