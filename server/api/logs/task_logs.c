/* The operator's FindTaskLogs operation, which lists the streams that a task has written to. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/operator.pb-c.h"
#include "server/api/logs/api.h"
#include "server/model/task/short_id.h"

static int compare(const void *a, const void *b)
{
    const Operator__TaskLog *first = *(Operator__TaskLog *const *)a;
    const Operator__TaskLog *second = *(Operator__TaskLog *const *)b;

    return strcmp(first->container, second->container);
}

/* Merge a stream into the response. Each manager may have only part of it. */
static void merge(const Operator__TaskLog *log, Operator__FindTaskLogsResponse *response)
{
    for (size_t i = 0; i < response->n_logs; i++) {
        Operator__TaskLog *existing = response->logs[i];

        if (strcmp(existing->log_group_name, log->log_group_name) != 0 ||
            strcmp(existing->log_stream_name, log->log_stream_name) != 0)
            continue;
        existing->oldest_ms =
            log->oldest_ms < existing->oldest_ms ? log->oldest_ms : existing->oldest_ms;
        existing->newest_ms =
            log->newest_ms > existing->newest_ms ? log->newest_ms : existing->newest_ms;
        return;
    }
    ADD(response, logs, (Operator__TaskLog *)message_copy(&log->base));
}

/* `task` may be abbreviated. */
static void merge_all(struct render *render, const char *task)
{
    for (size_t i = 0; i < render->part_count; i++) {
        const Operator__FindTaskLogsResponse *part = (const void *)render->parts[i].response;

        for (size_t j = 0; part && j < part->n_logs; j++) {
            const Operator__TaskLog *log = part->logs[j];

            if (log->task && log->container && log->log_group_name && log->log_stream_name &&
                short_id_matches(log->task, task))
                merge(log, render->response);
        }
    }
}

static int refuse_ambiguous(struct render *render, const char *prefix)
{
    return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                         "several task ids start with %s", prefix);
}

/* A task that is still in the tables takes precedence over tasks that were removed. */
int render_find_task_logs(struct render *render)
{
    const Operator__FindTaskLogsRequest *request = render->request;
    Operator__FindTaskLogsResponse *response = render->response;
    scope(task_record_free) State__Task *task = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    uint64_t seq;
    int r = table_task_seq_by_short_id(render->txn, request->task, &seq);

    if (r == TABLE_SEVERAL)
        return refuse_ambiguous(render, request->task);
    if (r == 0)
        r = table_task(render->txn, seq, &task);
    if (r == 0)
        r = table_cluster(render->txn, task->cluster_seq, &cluster);
    if (r < 0)
        return err_up(r);
    response->cluster = cluster ? mem_string(cluster->name) : NULL;
    merge_all(render, task ? task->id : request->task);
    for (size_t i = 1; i < response->n_logs; i++)
        if (strcmp(response->logs[i]->task, response->logs[0]->task) != 0)
            return refuse_ambiguous(render, request->task);
    if (response->n_logs > 1)
        qsort(response->logs, response->n_logs, sizeof *response->logs, compare);
    return 0;
}
