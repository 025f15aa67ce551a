/* ListServiceConditions: a page of services, each with its condition, addresses and alarms. */
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/elbv2/tables.h"
#include "server/api/operator/console/summaries.h"
#include "server/api/operator/services/api.h"
#include "server/api/operator/services/condition.h"
#include "server/api/operator/services/event_reasons.h"
#include "server/api/operator/services/service_addresses.h"
#include "server/base/text.h"

enum { NAMES_MAX = 1000, PAGE_SERVICES = 200 };

struct listing {
    struct render *render;
    const Operator__ListServiceConditionsRequest *request;
    struct alarm_links *alarms;
    struct entrances *entrances;
    struct coverage *coverage;
    State__LoadBalancer *balancer; /* The request's, or NULL. */
    State__Cluster *cluster;       /* The last one read. */
};

const struct field_rule service_condition_rules[] = {
    {"cluster", .is_name = true},
    {"load_balancer", .is_name = true},
    {"names", .max = NAMES_MAX},
    {"after", .max = INT64_MAX},
    {0},
};

/* ---- filters */

static bool has_alarm(const struct listing *listing, const State__Service *service)
{
    struct alarm_link link;

    for (size_t at = 0; alarm_links_next(listing->alarms, service, &at, &link);)
        if (text_equals(link.alarm->name, listing->request->alarm))
            return true;
    return false;
}

static int is_behind_balancer(const struct listing *listing, const State__Service *service,
                              bool *out)
{
    *out = false;
    for (size_t i = 0; i < service->n_target_group_seqs && !*out; i++) {
        scope(target_group_record_free) State__TargetGroup *group = NULL;
        int r = table_get(listing->render->txn, &target_group_table,
                          key_number(service->target_group_seqs[i]), &group);

        if (r < 0)
            return err_up(r);
        *out = group && group->load_balancer_seq == listing->balancer->seq;
    }
    return 0;
}

static int is_requested(const struct listing *listing, const State__Service *service, bool *out)
{
    const Operator__ListServiceConditionsRequest *request = listing->request;

    *out =
        service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
        (request->n_names == 0 || text_in_array(service->name, request->names, request->n_names)) &&
        (!request->alarm || has_alarm(listing, service));
    return *out && listing->balancer ? err_up(is_behind_balancer(listing, service, out)) : 0;
}

/* ---- one service */

static void add_alarms(const struct alarm_links *alarms, const State__Service *service,
                       Operator__ServiceCondition *report)
{
    struct alarm_link link;

    for (size_t at = 0; alarm_links_next(alarms, service, &at, &link);) {
        Operator__ServiceAlarm *alarm =
            (Operator__ServiceAlarm *)message_new(&operator__service_alarm__descriptor);
        const char *description = alarm_description(link.alarm);

        alarm->name = mem_string(link.alarm->name);
        alarm->state = mem_string(alarm_state_name(link.alarm->state));
        alarm->description = description ? mem_string(description) : NULL;
        ADD(report, alarms, alarm);
    }
}

static int add_last_error(struct txn *txn, const State__Service *service,
                          Operator__ServiceCondition *report)
{
    struct task_failures failures = {.only_newest = true};
    int r = events_find_failures(txn, service->seq, &failures);

    report->last_error = failures.newest ? event_gist(failures.newest) : NULL;
    SET_TIME(report, last_error_at, failures.newest_ms);
    free(failures.newest);
    return err_up(r);
}

static int add_service(void *context, const State__Service *service)
{
    struct listing *listing = context;
    struct render *render = listing->render;
    Operator__ListServiceConditionsResponse *response = render->response;
    scope(assessment_fini) struct assessment found = {0};
    bool is_wanted;
    int r = is_requested(listing, service, &is_wanted);

    if (r < 0 || !is_wanted)
        return err_up(r);
    r = service_assess(render, listing->alarms, listing->coverage, service, &found);
    if (r == 0)
        r = summary_cluster(render->txn, service->cluster_seq, &listing->cluster,
                            &found.report->cluster);
    if (r == 0)
        r = add_last_error(render->txn, service, found.report);
    if (r == 0)
        r = service_add_addresses(render, listing->entrances, service, found.report);
    if (r < 0)
        return err_up(r);
    add_alarms(listing->alarms, service, found.report);
    ADD(response, services, steal(found.report));
    if (response->n_services < PAGE_SERVICES)
        return WALK_CONTINUE;
    SET(response, next, (int64_t)service->seq);
    return WALK_STOP;
}

/* ---- the page */

static int fill_page(struct listing *listing)
{
    const Operator__ListServiceConditionsRequest *request = listing->request;
    struct txn *txn = listing->render->txn;
    int r = request->cluster ? table_cluster_by_name(txn, request->cluster, &listing->cluster) : 0;

    if (r > 0 && !text_equals(request->cluster, "default")) /* That one is created on first use. */
        return render_refuse(listing->render, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                             "There is no cluster %s.", request->cluster);
    if (r == 0 && request->load_balancer)
        r = table_load_balancer_by_name(txn, request->load_balancer, &listing->balancer);
    if (r == 0)
        r = alarm_links_read(txn, false, &listing->alarms);
    if (r == 0)
        r = entrances_read(txn, &listing->entrances);
    if (r == 0)
        r = coverage_read(txn, &listing->coverage);
    if (r == 0)
        r = table_services(txn, listing->cluster ? listing->cluster->seq : 0,
                           (uint64_t)request->after, add_service, listing);
    return r < 0 ? err_up(r) : 0;
}

int render_list_service_conditions(struct render *render)
{
    struct listing listing = {.render = render, .request = render->request};
    int r = fill_page(&listing);

    alarm_links_free(listing.alarms);
    entrances_free(listing.entrances);
    coverage_free(listing.coverage);
    load_balancer_record_free(listing.balancer);
    cluster_record_free(listing.cluster);
    return render_up(r);
}
