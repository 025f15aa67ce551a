/* GetOverview: its services, and the condition of each. read_zones.c adds zones and workers. */
#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/api/operator/console/api.h"
#include "server/api/operator/console/summaries.h"
#include "server/api/operator/services/condition.h"
#include "server/base/mem.h"

struct row {
    enum condition condition;
    Operator__ServiceSummary *summary;
};

struct rows {
    const struct render *render;
    struct alarm_links *alarms;
    struct coverage *coverage;
    const Operator__GetOverviewRequest *request;
    Operator__GetOverviewResponse *response;
    State__Cluster *cluster;
    struct row *all;
    size_t count;
};

static int examine(const struct rows *rows, const State__Service *service, struct row *row)
{
    scope(assessment_fini) struct assessment found = {0};
    int r = service_assess(rows->render, rows->alarms, rows->coverage, service, &found);
    Operator__ServiceCondition *report = found.report;

    row->condition = found.condition;
    row->summary->name = steal(report->name);
    row->summary->condition = steal(report->condition);
    row->summary->reason = steal(found.event);
    row->summary->problem = report->n_problems > 0 ? steal(report->problems[0]->text) : NULL;
    row->summary->task_definition = steal(report->task_definition);
    SET(row->summary, desired_count, report->desired_count);
    SET(row->summary, running_count, report->running_count);
    SET(row->summary, pending_count, report->pending_count);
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
    r = examine(rows, service, &row);
    if (r == 0)
        r = summary_cluster(rows->render->txn, service->cluster_seq, &rows->cluster,
                            &row.summary->cluster);
    if (r < 0)
        return err_up(r);
    rows->response->service_count++;
    rows->response->troubled_services += row.condition <= CONDITION_DEGRADED;
    if (!summary_matches(service->name, rows->request->match))
        return WALK_CONTINUE;
    row.summary = (Operator__ServiceSummary *)steal(summary);
    rows->all = mem_grow(rows->all, rows->count, sizeof *rows->all);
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

static int summarize_services(const struct render *render)
{
    const Operator__GetOverviewRequest *request = render->request;
    Operator__GetOverviewResponse *response = render->response;
    struct rows rows = {.render = render, .request = request, .response = response};
    size_t max_rows =
        request->has_max_services ? (size_t)request->max_services : OVERVIEW_ROWS_DEFAULT;
    int r = alarm_links_read(render->txn, true, &rows.alarms);

    if (r == 0)
        r = coverage_read(render->txn, &rows.coverage);
    if (r == 0)
        r = table_services(render->txn, 0, 0, add_service, &rows);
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
    alarm_links_free(rows.alarms);
    coverage_free(rows.coverage);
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
    return err_up(summarize_services(render));
}
