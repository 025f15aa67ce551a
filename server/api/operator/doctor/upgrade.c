#include "server/api/operator/doctor/upgrade.h"

#include <string.h>

#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/tables.h"
#include "server/api/hooks.h"
#include "server/api/iam/unsupported.h"
#include "server/api/operator/doctor/api.h"
#include "server/api/volumes/policy.h"
#include "server/base/text.h"
#include "server/model/balancing/ssl_policies.h"
#include "server/model/logs/log_options.h"
#include "server/model/task/secret_file.h"

void upgrade_report(const struct upgrade_search *search, char *subject)
{
    const struct finding_kind kind = {SEVERITY_RISK, CHECK_UPGRADE, search->change->fix};

    inspection_add(search->inspection, &kind, subject, "after the upgrade, %s",
                   search->change->text);
    free(subject);
}

/* ---- services and task definitions */

static int check_held_service(const struct upgrade_search *search, const State__Service *service)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct mounted mounted;
    char *subject;
    int r = table_service_definition(search->txn, service, &definition);

    mounted_of(definition, &mounted);
    if (r < 0 || policy_of_tasks(service, &mounted) != VOLUMES_HOLD)
        return r < 0 ? err_up(r) : 0;
    r = service_subject(search->txn, service->seq, &subject);
    if (r == 0)
        upgrade_report(search, subject);
    return err_up(r);
}

static int find_held_services(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &ecs_service_table);
    const State__Service *service;

    while (scan_next(&scan, &service))
        if (service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
            scan.error = check_held_service(search, service);
    return err_up(scan.error);
}

int upgrade_find_families(const struct upgrade_search *search, definition_test *test)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &task_definition_table);
    scope(text_free) char *reported = NULL;
    const State__TaskDefinition *definition;

    while (scan_next(&scan, &definition)) {
        bool is_changed = false;

        if (definition->spec && !text_equals(reported, definition->family))
            scan.error = test(search, definition->spec, &is_changed);
        if (!is_changed)
            continue;
        free(reported);
        reported = mem_string(definition->family);
        upgrade_report(search, mem_format("task definition %s", definition->family));
    }
    return err_up(scan.error);
}

static int has_secret_files(const struct upgrade_search *search,
                            const Ecs__RegisterTaskDefinitionRequest *spec, bool *out)
{
    (void)search;
    *out = secret_files_are_used(spec);
    return 0;
}

static int find_secret_files(struct upgrade_search *search)
{
    return err_up(upgrade_find_families(search, has_secret_files));
}

static int has_blocking_logs(const struct upgrade_search *search,
                             const Ecs__RegisterTaskDefinitionRequest *spec, bool *out)
{
    struct log_bounds bounds = {0};

    (void)search;
    for (size_t i = 0; i < spec->n_container_definitions && !bounds.blocking; i++)
        log_options_bounds(spec->container_definitions[i]->log_configuration, &bounds);
    *out = bounds.blocking;
    return 0;
}

static int find_blocking_logs(struct upgrade_search *search)
{
    return err_up(upgrade_find_families(search, has_blocking_logs));
}

/* ---- policies */

static void report_policy(void *search, const char *owner, const char *policy, const char *key,
                          bool denies)
{
    (void)denies;
    upgrade_report(search, mem_format("%s (policy %s, key %s)", owner, policy, key));
}

static int find_unsupported_keys(struct upgrade_search *search)
{
    return err_up(unsupported_policies_find(search->txn, report_policy, search));
}

/* ---- load balancers */

/* Version 0.2.0 accepted exactly these protocols, whatever the policy. */
static int check_ssl_policies(const struct upgrade_search *search,
                              const State__LoadBalancer *balancer)
{
    scope(scan_fini) struct scan scan = scan_listeners(search->txn, balancer->seq);
    const State__Listener *listener;

    while (scan_next(&scan, &listener)) {
        const char *name = listener->spec->ssl_policy;
        const struct ssl_policy *policy = name ? ssl_policy_named(name) : NULL;

        if (policy && !text_equals(policy->protocols, "TLSv1.3 TLSv1.2"))
            upgrade_report(search, mem_format("listener %d of load balancer %s",
                                              listener->spec->port, balancer->spec->name));
    }
    return err_up(scan.error);
}

static int find_ssl_policies(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &load_balancer_table);
    const State__LoadBalancer *balancer;

    while (scan_next(&scan, &balancer))
        scan.error = check_ssl_policies(search, balancer);
    return err_up(scan.error);
}

static bool is_moved_metric(const char *namespace, Cloudwatch__Dimension *const *dimensions,
                            size_t count)
{
    for (size_t i = 0; i < count && text_equals(namespace, "AWS/ApplicationELB"); i++)
        if (text_equals(dimensions[i]->name, "LoadBalancer") &&
            text_starts_with(text_or(dimensions[i]->value, ""), "net/"))
            return true;
    return false;
}

static bool watches_moved_metric(const Cloudwatch__PutMetricAlarmRequest *alarm)
{
    for (size_t i = 0; i < alarm->n_metrics; i++) {
        const Cloudwatch__MetricStat *stat = alarm->metrics[i]->metric_stat;
        const Cloudwatch__Metric *metric = stat ? stat->metric : NULL;

        if (metric && is_moved_metric(metric->namespace_, metric->dimensions, metric->n_dimensions))
            return true;
    }
    return is_moved_metric(alarm->namespace_, alarm->dimensions, alarm->n_dimensions);
}

static int find_host_count_alarms(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &alarm_table);
    const State__Alarm *alarm;

    while (scan_next(&scan, &alarm))
        if (alarm->metric && watches_moved_metric(alarm->metric))
            upgrade_report(search, mem_format("alarm %s", alarm->name));
    return err_up(scan.error);
}

/* ---- the changes */

static const struct upgrade_change changes[] = {
    {3, find_held_services,
     "its task waits for the worker that has its volume (cais:volumes=hold), also during a drain",
     "If it may start with an empty volume, tag it cais:volumes=any once the level is 3."},
    {3, find_secret_files, "a secret named file:/PATH is a file, and no longer sets a variable",
     "To keep the variable, register a revision in which the secret has another name."},
    {3, find_blocking_logs, "a container's writes wait while its logs cannot be sent",
     "To drop lines instead, register a revision with the log option mode=non-blocking."},
    {3, find_unsupported_keys, "a condition on this unsupported key fails closed",
     "Remove the key from the policy (docs/reference/policies.md)."},
    {3, find_ssl_policies, "it accepts the TLS versions of its SslPolicy, not TLS 1.2 and 1.3",
     "To keep those, set the SslPolicy ELBSecurityPolicy-TLS13-1-2-2021-06."},
    {3, find_host_count_alarms, "its network load balancer's metrics are in AWS/NetworkELB",
     "Put the alarm again with that namespace."},
    {0},
};

static int find_changes(const struct render *render, const struct upgrade_change *change,
                        Operator__Inspection *inspection)
{
    int r = 0;

    for (; change && change->find && r == 0; change++)
        if (render->settings->level < change->level)
            r = change->find(
                &(struct upgrade_search){render->txn, render->settings, change, inspection});
    return err_up(r);
}

int inspect_upgrade(const struct render *render, Operator__Inspection *inspection)
{
    int r = find_changes(render, changes, inspection);

    for (const struct hooks *const *at = all_hooks; *at && r == 0; at++)
        r = find_changes(render, (*at)->upgrade_changes, inspection);
    return err_up(r);
}
