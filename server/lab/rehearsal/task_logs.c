#include "server/lab/rehearsal/task_logs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/launch.h"
#include "server/lab/rehearsal/service.h"
#include "server/worker/logs/log_reader.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { LOG_CHUNK_BYTES = 64 << 10, SHOWN_NAME_CHARS = 90 };

/* One output of a container. */
struct task_log {
    const char *worker;
    const char *task_dir;
    const char *container;
    bool is_stderr;
};

struct log_visitor {
    bool (*wants)(void *context, const char *task_dir); /* NULL selects all tasks. */
    void (*visit)(void *context, const struct task_log *log);
    void *context;
};

/* ---- listing */

static void visit_task(const struct log_visitor *visitor, const char *worker, const char *task_dir)
{
    scope(directory_close) DIR *files = opendir(task_dir);

    for (const char *name; (name = directory_read(files, NULL));) {
        const char *suffix = strchrnul(name, '.');
        scope(text_free) char *container = mem_format("%.*s", (int)(suffix - name), name);
        const struct task_log log = {worker, task_dir, container,
                                     text_equals(suffix, ".stderr.log")};

        if (log.is_stderr || text_equals(suffix, ".stdout.log"))
            visitor->visit(visitor->context, &log);
    }
}

/* A task that ends meanwhile moves from the first folder to the second, and so is not missed. */
static void visit_logs(const struct layout *layout, const char *lab_dir,
                       const struct log_visitor *visitor)
{
    for (size_t node = layout->manager_count; node < layout->node_count; node++) {
        scope(text_free) char *worker_dir = launch_dir(layout, node, lab_dir);

        for (int has_ended = 0; has_ended <= 1; has_ended++) {
            scope(text_free) char *folder =
                mem_format("%s/%s", worker_dir, has_ended ? "ended" : "tasks");
            scope(directory_close) DIR *tasks = opendir(folder);

            for (const char *id; (id = directory_read(tasks, NULL));) {
                scope(text_free) char *task_dir = mem_format("%s/%s", folder, id);

                if (!visitor->wants || visitor->wants(visitor->context, task_dir))
                    visit_task(visitor, layout->nodes[node].name, task_dir);
            }
        }
    }
}

/* ---- searching */

static bool matches_origin(const struct task_logs_search *search, const char *origin)
{
    scope(text_free) char *member = mem_format("%s.%d", search->service, search->member);

    if (search->member >= 0)
        return strcmp(origin, member) == 0;
    return strcspn(origin, ".") == strlen(search->service) &&
           text_starts_with(origin, search->service);
}

static bool is_searched(void *context, const char *task_dir)
{
    struct task_logs_search *search = context;
    scope(text_free) char *origin =
        json_object_get(search->progress, task_dir) ? NULL : task_dir_read_origin(task_dir);

    if (origin)
        json_object_set_new_nocheck(search->progress, task_dir,
                                    json_boolean(matches_origin(search, origin)));
    return json_is_true(json_object_get(search->progress, task_dir));
}

/* Return when the first recent occurrence in the reader's text was written, or 0. */
static uint64_t find_recent(const struct task_logs_search *search, const struct log_reader *reader)
{
    const struct bytes text = log_reader_text(reader);
    const char *start = text.base, *end = start + text.len;
    size_t len = strlen(search->text);

    for (const char *at = start; (at = memmem(at, (size_t)(end - at), search->text, len)); at++) {
        uint64_t written_ms = log_reader_time_ms(reader, (size_t)(at - start) + len - 1);

        if (written_ms >= search->since_ms)
            return written_ms;
    }
    return 0;
}

/* Returns like find_recent(). The end is not consumed, because it may be the text's start. */
static uint64_t read_until_found(const struct task_logs_search *search, struct log_reader *reader)
{
    size_t overlap = strlen(search->text) - 1;

    for (;;) {
        bool has_more = log_reader_fill(reader, overlap + LOG_CHUNK_BYTES);
        size_t len = log_reader_text(reader).len;
        bool has_gap = len < log_reader_len(reader);
        uint64_t found_ms = find_recent(search, reader);

        log_reader_consume(reader, has_gap ? len : len - MIN(len, overlap));
        log_reader_skip_gap(reader);
        if (found_ms > 0 || (!has_more && !has_gap))
            return found_ms;
    }
}

static void search_log(void *context, const struct task_log *log)
{
    struct task_logs_search *search = context;
    scope(text_free) char *key =
        mem_format("%s/%s.%d", log->task_dir, log->container, log->is_stderr);
    const json_t *saved = json_object_get(search->progress, key);
    struct log_cursor cursor = {0};
    struct log_reader *reader;
    uint64_t found_ms;

    if (saved)
        memcpy(&cursor, json_string_value(saved), sizeof cursor);
    reader = log_reader_new(log->task_dir, log->container, log->is_stderr, cursor);
    found_ms = read_until_found(search, reader);
    cursor = log_reader_cursor(reader);
    log_reader_free(reader);
    json_object_set_new_nocheck(search->progress, key,
                                json_stringn_nocheck((const char *)&cursor, sizeof cursor));
    if (found_ms == 0 || (search->found_task && search->found_ms <= found_ms))
        return;
    free(search->found_task);
    search->found_task = mem_string(strrchr(log->task_dir, '/') + 1);
    search->found_ms = found_ms;
}

bool task_logs_search(struct task_logs_search *search)
{
    if (!search->progress)
        search->progress = json_object();
    visit_logs(search->layout, search->lab_dir,
               &(struct log_visitor){is_searched, search_log, search});
    return search->found_task != NULL;
}

void task_logs_search_fini(struct task_logs_search *search)
{
    free(search->found_task);
    json_decref(search->progress);
}

/* ---- copying */

struct log_copy {
    const char *to;
    int error;
};

/* Rotated files are joined. */
static int copy_log_to(const struct task_log *log, const char *path)
{
    scope(log_files_free) struct log_files *files = log_files_new(
        &(struct log_files_config){log->task_dir, log->container, log->is_stderr, -1});
    scope(buffer_fini) struct buffer chunk = {0};
    const char *container;
    int r = 0;

    for (int mode = O_CREAT | O_TRUNC;
         r == 0 && log_files_read(files, LOG_CHUNK_BYTES, &chunk, &container); mode = O_APPEND) {
        r = file_write(path, mode | O_NOFOLLOW, 0666, buffer_bytes(&chunk));
        buffer_clear(&chunk);
    }
    return err_up(r);
}

static void copy_log(void *context, const struct task_log *log)
{
    struct log_copy *copy = context;
    scope(text_free) char *origin = task_dir_read_origin(log->task_dir);
    scope(text_free) char *path = mem_format(
        "%s/%.*s.%s.%s.%.*s.%s.log", copy->to, SHOWN_NAME_CHARS,
        origin ? service_bare_name(origin) : "task", log->worker, strrchr(log->task_dir, '/') + 1,
        SHOWN_NAME_CHARS, log->container, log->is_stderr ? "stderr" : "stdout");
    int r = copy_log_to(log, path);

    if (copy->error == 0)
        copy->error = r;
}

int task_logs_copy(const struct layout *layout, const char *lab_dir, const char *to)
{
    struct log_copy copy = {.to = to};

    visit_logs(layout, lab_dir, &(struct log_visitor){NULL, copy_log, &copy});
    return err_up(copy.error);
}
