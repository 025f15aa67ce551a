/*
 * Evaluates expressions of the cluster query language for container instances.
 */
#include <stdlib.h>

#include "server/api/ecs/render_shared.h"
#include "server/api/render.h"
#include "server/model/task/attributes.h"

struct groups {
    char **names;
    size_t count;
};

static int add_group(void *context, struct txn *txn, uint64_t task_seq)
{
    struct groups *groups = context;
    scope(task_record_free) State__Task *task = NULL;
    int r = table_task(txn, task_seq, &task);

    if (r != 0)
        return r > 0 ? WALK_CONTINUE : err_up(r);
    groups->names = mem_resize(groups->names, groups->count + 1, sizeof *groups->names);
    groups->names[groups->count++] = mem_string(task->group);
    return WALK_CONTINUE;
}

static void groups_fini(struct groups *groups)
{
    for (size_t i = 0; i < groups->count; i++)
        free(groups->names[i]);
    free(groups->names);
}

static bool worker_matches(const struct query *query, const State__Worker *worker,
                           const State__WorkerUsage *usage, const struct groups *groups)
{
    struct query_subject subject = {
        .instance_id = worker->name,
        .agent_version = worker->version,
        .agent_connected = usage && usage->connected,
        .running_tasks = usage ? usage->running_tasks : 0,
        .registered_ms = worker->registered_ms,
        .task_groups = (const char *const *)groups->names,
        .task_group_count = groups->count,
    };
    struct query_attribute *attributes = attributes_of(worker, &subject.attribute_count);
    bool matches;

    subject.attributes = attributes;
    matches = query_matches(query, &subject);
    free(attributes);
    return matches;
}

int render_filter(struct txn *txn, const struct query *query, const State__Worker *worker,
                  bool *out_matches)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    struct groups groups = {0};
    int r = table_worker_usage(txn, worker->seq, &usage);

    if (r >= 0 && query_needs_task_groups(query))
        r = table_tasks_of_worker(txn, worker->seq, 0, add_group, &groups);
    if (r >= 0)
        *out_matches = worker_matches(query, worker, usage, &groups);
    groups_fini(&groups);
    return r < 0 ? err_up(r) : 0;
}
