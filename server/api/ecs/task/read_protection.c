/* GetTaskProtection, UpdateTaskProtection. */
#include <stdlib.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/render.h"
#include "server/model/arn/arn.h"

static Ecs__ProtectedTask *protected_task(char *arn, const State__TaskStatus *status,
                                          uint64_t now_ms)
{
    Ecs__ProtectedTask *out = mem_new(Ecs__ProtectedTask);
    bool is_protected = status->protected_until_ms > now_ms;

    ecs__protected_task__init(out);
    out->task_arn = arn;
    SET(out, protection_enabled, is_protected);
    SET_TIME(out, expiration_date, is_protected ? status->protected_until_ms : 0);
    return out;
}

/* Read the status of a task in this cluster, and whether the task belongs to a service. *out stays
 * NULL if there is no such task. */
static int status_by_id(struct render *render, const State__Cluster *cluster, const char *id,
                        State__TaskStatus **out, bool *out_in_service)
{
    scope(task_record_free) State__Task *task = NULL;
    uint64_t seq;
    int r = id_is_valid(id) ? table_task_seq(render->txn, id, &seq) : TABLE_ABSENT;

    if (r == 0)
        r = table_task(render->txn, seq, &task);
    if (r == 0 && task->cluster_seq == cluster->seq) {
        *out_in_service = task->service_seq != 0;
        r = table_task_status(render->txn, seq, out);
    }
    return r < 0 ? err_up(r) : 0;
}

static int get_one(struct render *render, const State__Cluster *cluster, const char *requested)
{
    Ecs__GetTaskProtectionResponse *response = render->response;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    bool in_service = false;
    char *id = NULL, *arn;
    int r;

    if (arn_parse_member(requested, "task", &id) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid task: '%s'.", requested);
    r = status_by_id(render, cluster, id, &status, &in_service);
    arn = arn_task(render->settings, cluster->name, id);
    free(id);
    if (status && in_service)
        ADD(response, protected_tasks, protected_task(arn, status, render->now_ms));
    else
        ADD(response, failures, render_failure(arn, status ? "TASK_NOT_VALID" : "MISSING"));
    return err_up(r);
}

int render_get_task_protection(struct render *render)
{
    const Ecs__GetTaskProtectionRequest *request = render->request;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    for (size_t i = 0; r == 0 && i < request->n_tasks; i++)
        r = get_one(render, cluster, request->tasks[i]);
    return render_up(r);
}

int render_update_task_protection(struct render *render)
{
    const Ecs__UpdateTaskProtectionRequest *request = render->request;
    Ecs__UpdateTaskProtectionResponse *response = render->response;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    for (size_t i = 0; r == 0 && i < render->result->n_task_ids; i++) {
        scope(task_status_record_free) State__TaskStatus *status = NULL;
        const char *id = render->result->task_ids[i];
        bool in_service;

        r = status_by_id(render, cluster, id, &status, &in_service);
        if (status)
            ADD(response, protected_tasks,
                protected_task(arn_task(render->settings, cluster->name, id), status,
                               render->now_ms));
    }
    for (size_t i = 0; r == 0 && i < render->result->n_failures; i++) {
        const Ecs__Failure *failure = render->result->failures[i];

        ADD(response, failures, render_failure(mem_string(failure->arn), failure->reason));
    }
    return render_up(r);
}
