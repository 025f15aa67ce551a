#include "server/services/autoscaling/manager/component.h"

#include <string.h>

#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/metrics/measure.h"
#include "server/services/autoscaling/api/api.h"
#include "server/services/autoscaling/api/tables.h"

/* Each instance is one unit of capacity. Cais has no standby instances or warm pools. */
static double group_metric(const Fleet__Group *group, const char *metric)
{
    if (text_starts_with(metric, "WarmPool") || strstr(metric, "Standby"))
        return 0;
    if (strstr(metric, "Size"))
        return strstr(metric, "Min") ? group->spec->min_size : group->spec->max_size;
    if (strstr(metric, "Desired"))
        return group->spec->desired_capacity;
    if (strstr(metric, "Pending"))
        return group->launching;
    if (strstr(metric, "InService"))
        return (double)asg_size(group);
    if (strstr(metric, "Terminating"))
        return (double)(group->n_instances - asg_size(group));
    return (double)(group->n_instances + group->launching);
}

/* Measure the enabled metrics of each group, for AWS/AutoScaling. */
static int measure_groups(const struct measurement *measurement, void **memory)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(scan_fini) struct scan scan = {0};
    const Fleet__Group *group;
    int r;

    (void)memory;
    if (!measurement->ends_period)
        return 0;
    r = read_stale(measurement->env, &txn);
    if (r < 0)
        return err_up(r);
    scan = scan_all(txn, &asg_table);
    while (scan_next(&scan, &group)) {
        /* `measured` keeps the name of a metric, so it must be the static string. */
        for (const char *const *metric = asg_metrics; *metric; metric++) {
            const struct measured_name name = {
                .space = "AWS/AutoScaling",
                .metric = *metric,
                .unit = "None",
                .dimensions = {{"AutoScalingGroupName", group->name}}};
            double value = group_metric(group, name.metric);

            if (!text_in_array(*metric, group->metrics, group->n_metrics))
                continue;
            measured_gauge(
                measurement->measured, &name,
                &(struct metric_set){.count = 1, .sum = value, .min = value, .max = value});
        }
    }
    return err_up(scan.error);
}

/* Groups are scaled within the core's capacity controller (group_scaler.h). */
const struct component autoscaling_component = {.measure = measure_groups};
