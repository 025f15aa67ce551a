#include "server/api/operator/services/alarm_links.h"

#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/elbv2/tables.h"
#include "server/base/mem.h"
#include "server/base/text.h"

struct linked_alarm {
    State__Alarm *record;
    uint64_t *service_seqs;
    size_t n_service_seqs;
    bool is_of_balancer;
};

/* A target group, as the dimensions of its metrics name it. */
struct named_group {
    State__TargetGroup *record;
    char *path, *balancer_path; /* The second is NULL if no load balancer uses it. */
};

struct alarm_links {
    struct linked_alarm *alarms;
    size_t n_alarms;
    struct named_group *groups; /* Read when the first alarm needs them. */
    size_t n_groups;
};

static bool is_linked(const struct linked_alarm *alarm, uint64_t service_seq)
{
    for (size_t i = 0; i < alarm->n_service_seqs; i++)
        if (alarm->service_seqs[i] == service_seq)
            return true;
    return false;
}

static void add_link(struct linked_alarm *alarm, uint64_t service_seq)
{
    if (!is_linked(alarm, service_seq))
        ADD(alarm, service_seqs, service_seq);
}

/* ---- from dimensions to services */

static int read_groups(struct txn *txn, struct alarm_links *links)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &target_group_table);
    State__TargetGroup *record;

    while (scan_next(&scan, &record)) {
        scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
        int r =
            table_get(txn, &load_balancer_table, key_number(record->load_balancer_seq), &balancer);

        if (r < 0)
            return err_up(r);
        ADD(links, groups,
            ((struct named_group){scan_take(&scan), target_group_path(record),
                                  balancer ? balancer_path(balancer) : NULL}));
    }
    return err_up(scan.error);
}

static int link_service(struct txn *txn, const char *cluster_name, const char *name,
                        struct linked_alarm *alarm)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(service_record_free) State__Service *service = NULL;
    int r = table_cluster_by_name(txn, cluster_name, &cluster);

    if (r == 0)
        r = table_service_by_name(txn, cluster->seq, name, &service);
    if (r == 0)
        add_link(alarm, service->seq);
    return r < 0 ? err_up(r) : 0;
}

/* Return a dimension's value, or NULL if it is absent or too long to name anything. */
static const char *dimension(const Cloudwatch__Metric *metric, const char *name)
{
    for (size_t i = 0; i < metric->n_dimensions; i++) {
        const char *value = metric->dimensions[i]->value;

        if (text_equals(metric->dimensions[i]->name, name))
            return value && *value && strlen(value) <= LIMIT_NAME_CHARS ? value : NULL;
    }
    return NULL;
}

static int link_metric(struct txn *txn, struct alarm_links *links, const Cloudwatch__Metric *metric,
                       struct linked_alarm *alarm)
{
    const char *cluster = dimension(metric, "ClusterName"),
               *name = dimension(metric, "ServiceName");
    const char *path = dimension(metric, "TargetGroup"),
               *balancer = dimension(metric, "LoadBalancer");
    int r;

    if (cluster && name)
        return err_up(link_service(txn, cluster, name, alarm));
    if (!path && !balancer)
        return 0;
    alarm->is_of_balancer |= !path;
    r = links->groups ? 0 : read_groups(txn, links);
    for (size_t i = 0; i < links->n_groups; i++) {
        const struct named_group *group = &links->groups[i];

        if (path ? text_equals(group->path, path) : text_equals(group->balancer_path, balancer))
            for (size_t j = 0; j < group->record->n_service_seqs; j++)
                add_link(alarm, group->record->service_seqs[j]);
    }
    return err_up(r);
}

/* Takes ownership of `record`, also if it fails. */
static int add_alarm(struct txn *txn, struct alarm_links *links, State__Alarm *record)
{
    const Cloudwatch__PutMetricAlarmRequest *spec = record->metric;
    struct linked_alarm alarm = {.record = record};
    int r = 0;

    if (spec) {
        const Cloudwatch__Metric metric = {.dimensions = spec->dimensions,
                                           .n_dimensions = spec->n_dimensions};

        r = link_metric(txn, links, &metric, &alarm);
    }
    for (size_t i = 0; spec && i < spec->n_metrics && r == 0; i++)
        if (spec->metrics[i]->metric_stat && spec->metrics[i]->metric_stat->metric)
            r = link_metric(txn, links, spec->metrics[i]->metric_stat->metric, &alarm);
    links->alarms = mem_grow(links->alarms, links->n_alarms, sizeof alarm);
    links->alarms[links->n_alarms++] = alarm;
    return err_up(r);
}

int alarm_links_read(struct txn *txn, bool only_firing, struct alarm_links **out)
{
    scope(alarm_links_free) struct alarm_links *links = mem_new(struct alarm_links);
    scope(scan_fini) struct scan scan = scan_all(txn, &alarm_table);
    const State__Alarm *record;

    while (scan_next(&scan, &record))
        if (!only_firing || record->state == STATE__ALARM_STATE__ALARM_ALARM)
            scan.error = add_alarm(txn, links, scan_take(&scan));
    if (scan.error == 0)
        *out = steal(links);
    return err_up(scan.error);
}

void alarm_links_free(struct alarm_links *links)
{
    if (!links)
        return;
    for (size_t i = 0; i < links->n_alarms; i++) {
        alarm_record_free(links->alarms[i].record);
        free(links->alarms[i].service_seqs);
    }
    for (size_t i = 0; i < links->n_groups; i++) {
        target_group_record_free(links->groups[i].record);
        free(links->groups[i].path);
        free(links->groups[i].balancer_path);
    }
    free(links->alarms);
    free(links->groups);
    free(links);
}

/* ---- from a service to its alarms */

static bool deployments_watch(const State__Service *service, const char *name)
{
    const Ecs__DeploymentConfiguration *configuration =
        service->spec ? service->spec->deployment_configuration : NULL;
    const Ecs__DeploymentAlarms *alarms = configuration ? configuration->alarms : NULL;

    return alarms && alarms->enable &&
           text_in_array(name, alarms->alarm_names, alarms->n_alarm_names);
}

/* An alarm that scales in is firing whenever the service is idle. */
static bool scales(const State__Alarm *alarm)
{
    struct alarm_actions actions = alarm_actions_of(alarm, STATE__ALARM_STATE__ALARM_ALARM);

    for (size_t i = 0; i < actions.count; i++)
        if (alarm_action_is_policy(actions.arns[i]))
            return true;
    return false;
}

bool alarm_links_next(const struct alarm_links *links, const State__Service *service, size_t *at,
                      struct alarm_link *out)
{
    while (*at < links->n_alarms) {
        const struct linked_alarm *alarm = &links->alarms[(*at)++];
        bool is_watched = deployments_watch(service, alarm->record->name);
        bool is_shared = alarm->is_of_balancer && alarm->n_service_seqs > 1;

        if (!is_watched && !is_linked(alarm, service->seq))
            continue;
        out->alarm = alarm->record;
        out->is_trouble = alarm->record->state == STATE__ALARM_STATE__ALARM_ALARM &&
                          (is_watched || (!is_shared && !scales(alarm->record)));
        return true;
    }
    return false;
}
