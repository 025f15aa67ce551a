/* GetOverview: its services, and the condition of each. read_zones.c adds zones and workers. */
#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/api/operator/console/api.h"
#include "server/api/operator/console/summaries.h"
#include "server/api/volumes/waits.h"

/* How many of the newest events are searched for a condition's reason. */
enum { EVENTS_SEARCHED = 20 };

/* Worst first. */
enum condition { FAILING, WAITING, DEPLOYING, SCALING, STEADY };

static const char *const condition_names[] = {"FAILING", "WAITING", "DEPLOYING", "SCALING",
                                              "STEADY"};

struct row {
    enum condition condition;
    Operator__ServiceSummary *summary;
};

struct rows {
    struct txn *txn;
    const Operator__GetOverviewRequest *request;
    Operator__GetOverviewResponse *response;
    State__Cluster *cluster;
    struct row *all;
    size_t count;
};

/* What one service's deployments and events show. */
struct findings {
    const State__Service *service;
    Operator__ServiceSummary *summary;
    uint32_t running, pending;
    /* Its primary deployment failed, or tasks have failed since the last healthy one. */
    bool is_failing;
    bool is_short; /* Fewer tasks are placed than desired. */
    bool is_deploying;
    const char
        *reason_prefix; /* The text after the service's name in the event that gives the reason. */
    size_t searched;
};

static int add_deployment(void *context, const State__Deployment *deployment)
{
    struct findings *findings = context;
    uint32_t desired = findings->service->desired_count;

    findings->running += deployment->running_count;
    findings->pending += deployment->pending_count;
    if (deployment->seq != findings->service->primary_deployment_seq)
        return WALK_CONTINUE;
    message_set_text(&findings->summary->task_definition,
                     mem_format("%s:%u", deployment->family, deployment->revision));
    if (deployment->task_set) /* A task set has only a share of the desired count. */
        return WALK_CONTINUE;
    findings->is_deploying = deployment->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS;
    findings->is_short = deployment->running_count + deployment->pending_count < desired;
    findings->is_failing = deployment->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_FAILED ||
                           (deployment->failed_tasks > 0 && !findings->service->steady);
    return WALK_CONTINUE;
}

/* Events before the last steady state no longer apply. */
static int find_reason(void *context, const State__ServiceEvent *event)
{
    struct findings *findings = context;
    const char *text = strchrnul(event->message, ')'); /* After "(service NAME". */

    if (strncmp(text, findings->reason_prefix, strlen(findings->reason_prefix)) == 0) {
        findings->summary->reason = mem_string(event->message);
        return WALK_STOP;
    }
    if (strstr(event->message, "has reached a steady state"))
        return WALK_STOP;
    return ++findings->searched < EVENTS_SEARCHED ? WALK_CONTINUE : WALK_STOP;
}

static enum condition condition_of(const struct findings *findings)
{
    if (findings->is_failing)
        return FAILING;
    if (findings->summary->reason)
        return WAITING;
    if (findings->is_deploying)
        return DEPLOYING;
    return findings->running == findings->service->desired_count ? STEADY : SCALING;
}

static int examine(struct txn *txn, const State__Service *service, struct row *row)
{
    struct findings findings = {.service = service, .summary = row->summary};
    int r = table_deployments(txn, service->seq, add_deployment, &findings);

    findings.reason_prefix = findings.is_failing ? ") (task " : ") was unable to ";
    if (r == 0 && (findings.is_failing || findings.is_short))
        r = table_service_events(txn, service->seq, find_reason, &findings);
    if (r == 0 && service->waits && service->waits->n_items > 0) {
        message_set_text(&row->summary->reason, NULL);
        findings.is_failing = false;
        r = wait_text(txn, service, service->waits->items[0], &row->summary->reason);
    }
    row->condition = condition_of(&findings);
    row->summary->name = mem_string(service->name);
    row->summary->condition = mem_string(condition_names[row->condition]);
    SET(row->summary, desired_count, as_count(service->desired_count));
    SET(row->summary, running_count, as_count(findings.running));
    SET(row->summary, pending_count, as_count(findings.pending));
    return err_up(r);
}

static int add_service(void *context, const State__Service *service)
{
    struct rows *rows = context;
    scope(message_free) ProtobufCMessage *summary = NULL;
    struct row row;
    int r;

    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return WALK_CONTINUE;
    summary = message_new(&operator__service_summary__descriptor);
    row.summary = (Operator__ServiceSummary *)summary;
    r = examine(rows->txn, service, &row);
    if (r == 0)
        r = summary_cluster(rows->txn, service->cluster_seq, &rows->cluster, &row.summary->cluster);
    if (r < 0)
        return err_up(r);
    rows->response->service_count++;
    rows->response->troubled_services += row.condition <= WAITING;
    if (!summary_matches(service->name, rows->request->match))
        return WALK_CONTINUE;
    row.summary = (Operator__ServiceSummary *)steal(summary);
    rows->all = message_array_grow(rows->all, rows->count, sizeof *rows->all);
    rows->all[rows->count++] = row;
    return WALK_CONTINUE;
}

static int compare(const void *a, const void *b)
{
    const struct row *first = a, *second = b;
    int order = (int)first->condition - (int)second->condition;

    if (order == 0)
        order = strverscmp(first->summary->name, second->summary->name);
    return order ? order : strcmp(first->summary->cluster, second->summary->cluster);
}

static int summarize_services(struct txn *txn, const Operator__GetOverviewRequest *request,
                              Operator__GetOverviewResponse *response)
{
    struct rows rows = {.txn = txn, .request = request, .response = response};
    size_t max_rows =
        request->has_max_services ? (size_t)request->max_services : OVERVIEW_ROWS_DEFAULT;
    int r = table_services(txn, 0, 0, add_service, &rows);

    response->has_service_count = response->has_troubled_services = true;
    SET(response, matching_services, as_count((uint32_t)rows.count));
    if (rows.count > 1)
        qsort(rows.all, rows.count, sizeof *rows.all, compare);
    for (size_t i = 0; i < rows.count; i++) {
        if (i < max_rows)
            ADD(response, services, rows.all[i].summary);
        else
            message_free(&rows.all[i].summary->base);
    }
    free(rows.all);
    cluster_record_free(rows.cluster);
    return err_up(r);
}

int summary_cluster(struct txn *txn, uint64_t cluster_seq, State__Cluster **cached, char **out)
{
    int r = 0;

    if (!*cached || (*cached)->seq != cluster_seq) {
        cluster_record_free(steal(*cached));
        r = table_cluster(txn, cluster_seq, cached);
    }
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = mem_string((*cached)->name);
    return 0;
}

int render_get_overview(struct render *render)
{
    int r = summarize_zones(render->txn, render->request, render->response);

    if (r < 0)
        return err_up(r);
    return err_up(summarize_services(render->txn, render->request, render->response));
}
