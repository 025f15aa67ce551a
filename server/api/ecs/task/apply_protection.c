/* UpdateTaskProtection: protects tasks from scale-in and from deployments. */
#include <errno.h>
#include <stdlib.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/task/apply.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_phase.h"

#define MINUTE_MS                  60000u
#define DEFAULT_PROTECTION_MINUTES 120 /* ECS's default. */

/* ---- a deployment that waits for protected tasks */

struct older {
    struct apply *a;
    uint64_t primary_seq;
    bool has_protected;   /* An older revision has a protected task. */
    bool has_unprotected; /* An older revision has a task that may be stopped. */
};

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    struct older *older = context;
    struct task_pair pair = {0};
    int r = task_load(older->a, seq, &pair);

    (void)txn;
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (pair.task->deployment_seq == older->primary_seq || !task_is_wanted(pair.status))
        return 0;
    if (pair.status->protected_until_ms > older->a->now_ms)
        older->has_protected = true;
    else
        older->has_unprotected = true;
    return 0;
}

/* Set *out to whether the rollout is blocked because all remaining tasks of older revisions are
 * protected. */
static int is_blocked(struct apply *a, uint64_t service_seq, bool *out)
{
    struct older older = {.a = a};
    struct loaded *service, *primary;
    int r = load_service(a, service_seq, &service);

    *out = false;
    if (r == 0)
        r = load_deployment(a, service_seq, service->service->primary_deployment_seq, &primary);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (primary->deployment->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED)
        return 0;
    older.primary_seq = primary->seq;
    r = table_tasks_of_service(a->txn, service_seq, 0, each_task, &older);
    *out = older.has_protected && !older.has_unprotected;
    return err_up(r);
}

/* ---- the request */

/* Find a task in the cluster by id or ARN, or return TABLE_ABSENT. The caller frees *out_id. */
static int find(struct apply *a, uint64_t cluster_seq, const char *text, char **out_id,
                struct task_pair *out)
{
    uint64_t seq;
    int r = arn_parse_member(text, "task", out_id);

    if (r == 0)
        r = table_task_seq(a->txn, *out_id, &seq);
    if (r == 0)
        r = task_load(a, seq, out);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    return out->task->cluster_seq == cluster_seq ? 0 : TABLE_ABSENT;
}

static int protect(struct apply *a, const struct task_pair *pair, uint64_t until_ms,
                   const char **out_reason)
{
    State__TaskStatus after = *pair->status;
    bool is_protected = after.protected_until_ms > a->now_ms, blocked = false;
    int r = 0;

    if (pair->task->service_seq == 0 || !task_is_wanted(pair->status)) {
        *out_reason = "TASK_NOT_VALID";
        return 0;
    }
    if (until_ms && !is_protected)
        r = is_blocked(a, pair->task->service_seq, &blocked);
    if (r < 0)
        return err_up(r);
    if (blocked) {
        *out_reason = "DEPLOYMENT_BLOCKED";
        return 0;
    }
    after.protected_until_ms = until_ms;
    apply_result_task(a, pair->task->id);
    return err_up(task_change(a, pair, &after, false));
}

static int add_failure(struct apply *a, const State__Cluster *cluster, const char *text,
                       const char *id, const char *reason)
{
    const State__Settings *settings;
    char *arn;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    arn = id ? arn_task(settings, cluster->name, id) : NULL;
    apply_result_failure(a, arn ? arn : text, reason, "");
    free(arn);
    return 0;
}

static int protect_requested(struct apply *a, const State__Cluster *cluster, const char *text,
                             uint64_t until_ms)
{
    struct task_pair pair = {0};
    const char *reason = NULL;
    char *id = NULL;
    int r = find(a, cluster->seq, text, &id, &pair);

    if (r == TABLE_ABSENT) {
        reason = "MISSING";
        r = 0;
    } else if (r == 0) {
        r = protect(a, &pair, until_ms, &reason);
    }
    if (r == 0 && reason)
        r = add_failure(a, cluster, text, id, reason);
    free(id);
    return err_up(r);
}

int apply_update_task_protection(struct apply *a, const void *message)
{
    const Command__UpdateTaskProtection *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const Ecs__UpdateTaskProtectionRequest *request = body->request;
    uint64_t minutes, until_ms;
    int r;

    if (!request)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has no request.");
    r = find_cluster(a, request->cluster, &cluster);
    if (r != 0)
        return out_up(r);
    minutes = request->has_expires_in_minutes ? (uint32_t)request->expires_in_minutes
                                              : DEFAULT_PROTECTION_MINUTES;
    until_ms = request->protection_enabled ? a->now_ms + minutes * MINUTE_MS : 0;
    for (size_t i = 0; i < request->n_tasks && r == 0; i++)
        r = protect_requested(a, cluster, request->tasks[i], until_ms);
    return err_up(r);
}
