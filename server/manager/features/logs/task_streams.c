#include "server/manager/features/logs/task_streams.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/operator.pb-c.h"
#include "server/api/logs/streams.h"
#include "server/api/logs/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/logs/log_service_internal.h"
#include "server/model/arn/arn.h"
#include "server/model/task/short_id.h"

/* More than one task has containers, so reaching this means that several tasks match. */
enum { FOUND_MAX = 200 };

struct group {
    uint64_t id;
    char *name;
};

struct groups {
    struct group *items;
    size_t count;
};

static int read_groups(struct txn *txn, struct groups *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &log_group_table);
    const State__LogGroup *record;

    while (scan_next(&scan, &record)) {
        out->items = mem_grow(out->items, out->count, sizeof *out->items);
        out->items[out->count++] = (struct group){record->id, mem_string(record->name)};
    }
    return err_up(scan.error);
}

/* No transaction stays open while files are read. */
static int list_groups(struct env *env, struct groups *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return err_up(r < 0 ? r : read_groups(txn, out));
}

static void add_stream(const char *group, const struct log_stream_entry *stream, const char *prefix,
                       Operator__FindTaskLogsResponse *found)
{
    const char *slash = strrchr(stream->name, '/'), *container = slash;
    Operator__TaskLog *log;

    if (!slash || !short_id_matches(slash + 1, prefix) || !id_is_valid(slash + 1) ||
        !log_stream_is_live(stream))
        return;
    while (container > stream->name && container[-1] != '/')
        container--;
    log = mem_new(Operator__TaskLog);
    operator__task_log__init(log);
    log->task = mem_string(slash + 1);
    log->container = mem_format("%.*s", (int)(slash - container), container);
    log->log_group_name = mem_string(group);
    log->log_stream_name = mem_string(stream->name);
    SET(log, oldest_ms, (int64_t)stream->oldest_ms);
    SET(log, newest_ms, (int64_t)stream->newest_ms);
    ADD(found, logs, log);
}

static int find(const struct log_service *service, const char *task,
                Operator__FindTaskLogsResponse *found)
{
    struct groups groups = {0};
    int r = list_groups(service->env, &groups);

    for (size_t i = 0; i < groups.count; i++) {
        scope(log_batch_fini) struct log_batch known = {0};

        log_store_streams(service->store, groups.items[i].id, false, &known);
        for (size_t j = 0; j < known.stream_count && found->n_logs < FOUND_MAX; j++)
            add_stream(groups.items[i].name, &known.streams[j], task, found);
        free(groups.items[i].name);
    }
    free(groups.items);
    return err_up(r);
}

int task_streams_answer(void *context, const struct peer_query *query, struct buffer *out)
{
    const struct operation *operation = operation_named(query->action);
    scope(message_free) ProtobufCMessage *request = NULL, *found = NULL;
    int r;

    if (!operation || operation->request != &operator__find_task_logs_request__descriptor)
        return -ENOSYS;
    r = context ? peer_query_unpack(query, operation, &request) : err_new(-ENOENT);
    if (r < 0)
        return err_up(r);
    found = message_new(operation->response);
    r = find(context, ((const Operator__FindTaskLogsRequest *)request)->task, (void *)found);
    if (r == 0)
        peer_query_pack(found, out);
    return err_up(r);
}
