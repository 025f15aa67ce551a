#include "server/lab/report/kept_logs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/rehearsal/task_logs.h"
#include "server/lab/report/report.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define OPERATIONS_SUFFIX ".operations.jsonl"

/* Takes ownership of `value`, which may be NULL. */
static void append_member(struct buffer *out, const char *name, json_t *value)
{
    scope(text_free) char *text = op_canonical_text(value);

    buffer_append_format(out, ",\"%s\":%s", name, text);
    json_decref(value);
}

static int write_operations(const struct op_history *history, const char *service, const char *to)
{
    scope(text_free) char *path = mem_format("%s/%s" OPERATIONS_SUFFIX, to, service);
    scope(buffer_fini) struct buffer text = {0};

    for (char *at = path + strlen(to) + 1; (at = strchr(at, '/'));)
        *at = '.';
    for (const struct op_record *op = history->ops; op < history->ops + history->count; op++) {
        buffer_append_format(&text, "{\"atMs\":%.3f,\"latencyUs\":%llu,\"type\":\"%s\"",
                             (double)op->invoked_us / 1000, (unsigned long long)op->latency_us,
                             op_outcome_name(op->outcome));
        append_member(&text, "f", json_string(op->function));
        append_member(&text, "error", json_string(op->error));
        buffer_append_format(&text, ",\"isBlamed\":%s,\"key\":%s,\"value\":",
                             op->is_blamed ? "true" : "false", op->key);
        if (op->expected)
            buffer_append_format(&text, "[%s,%s]}\n", op->expected, op->value);
        else
            buffer_append_format(&text, "%s}\n", op->value);
    }
    return err_up(file_write(path, O_CREAT | O_TRUNC | O_NOFOLLOW, 0666, buffer_bytes(&text)));
}

static int write_all_logs(const struct scenario_run *run, const char *lab_dir, const char *to)
{
    const struct scenario *scenario = run->scenario;
    int r = task_logs_copy(scenario->layout, lab_dir, to);

    for (size_t i = 0; i < scenario->service_count && r == 0; i++)
        if (run->timeline->operations[i].count > 0)
            r = write_operations(&run->timeline->operations[i], scenario->services[i], to);
    return err_up(r);
}

/* Unlike directory_make(), this lets CI's other users read them, like the report. */
static int create_directories(const char *path)
{
    scope(text_free) char *parent = mem_string(path);
    char *slash = strrchr(parent, '/');

    if (slash && slash > parent) {
        *slash = '\0';
        if (access(parent, F_OK) < 0 && mkdir(parent, 0777) < 0 && errno != EEXIST)
            return err_new(-errno);
    }
    return mkdir(path, 0777) < 0 && errno != EEXIST ? err_new(-errno) : 0;
}

void kept_logs_write(const struct scenario_run *run, const char *lab_dir, const char *to,
                     json_t *result)
{
    scope(text_free) char *note = NULL;
    int r;

    if (run->timeline->line_count == 0 || report_is(result, "verdict", "held") ||
        report_is(result, "verdict", "unchecked"))
        return;
    kept_logs_remove(to);
    r = create_directories(to);
    if (r == 0)
        r = write_all_logs(run, lab_dir, to);
    if (rmdir(to) < 0 && errno == ENOTEMPTY)
        json_object_set_new(result, "logs", reply_string(to));
    if (r == 0)
        return;
    note = mem_format("the logs could not be written to %s: %s", to, strerror(-r));
    json_array_append_new(json_object_get(result, "notes"), reply_string(note));
}

void kept_logs_remove(const char *dir)
{
    scope(directory_close) DIR *files = opendir(dir);

    for (const char *name; (name = directory_read(files, NULL));)
        if (text_ends_with(name, ".stdout.log") || text_ends_with(name, ".stderr.log") ||
            text_ends_with(name, OPERATIONS_SUFFIX))
            unlinkat(dirfd(files), name, 0);
    rmdir(dir);
}
