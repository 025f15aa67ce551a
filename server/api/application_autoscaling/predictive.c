#include "server/api/application_autoscaling/predictive.h"

#include "proto/codec/message.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/elbv2/names.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/base/text.h"

static const struct {
    enum predictive_role role;
    const char *pair, *type;
    struct predictive_source source;
} predefined[] = {
    {PREDICTIVE_LOAD,
     "ECSServiceCPUUtilization",
     "ECSServiceTotalCPUUtilization",
     {"CPUUtilization", "Sum", false}},
    {PREDICTIVE_LOAD,
     "ECSServiceMemoryUtilization",
     "ECSServiceTotalMemoryUtilization",
     {"MemoryUtilization", "Sum", false}},
    {PREDICTIVE_LOAD, "ALBRequestCount", "TotalALBRequestCount", {"RequestCount", "Sum", true}},
    {PREDICTIVE_SCALING,
     "ECSServiceCPUUtilization",
     SCALING_CPU,
     {"CPUUtilization", "Average", false}},
    {PREDICTIVE_SCALING,
     "ECSServiceMemoryUtilization",
     SCALING_MEMORY,
     {"MemoryUtilization", "Average", false}},
    {PREDICTIVE_SCALING,
     "ALBRequestCount",
     SCALING_REQUESTS,
     {"RequestCountPerTarget", "Sum", true}},
};

/* Each task has one sample a minute. */
static const struct predictive_source task_count = {"MemoryUtilization", "SampleCount", false};

struct predictive_metric predictive_metric_of(const Scaling__PredictiveMetrics *metrics,
                                              enum predictive_role role)
{
    const Scaling__PredefinedMetricSpecification *pair =
        metrics->predefined_metric_pair_specification;
    const Scaling__PredefinedMetricSpecification *own =
        metrics->predefined_load_metric_specification;
    struct predictive_metric out = {.customized = metrics->customized_load_metric_specification};

    if (role == PREDICTIVE_CAPACITY) {
        out.customized = metrics->customized_capacity_metric_specification;
        out.source = out.customized ? NULL : &task_count;
        out.count = 1;
        return out;
    }
    if (role == PREDICTIVE_SCALING) {
        own = metrics->predefined_scaling_metric_specification;
        out.customized = metrics->customized_scaling_metric_specification;
    }
    out.count = (unsigned)((pair != NULL) + (own != NULL) + (out.customized != NULL));
    own = pair ? pair : own;
    for (size_t i = 0; own && i < sizeof predefined / sizeof *predefined; i++)
        if (predefined[i].role == role &&
            text_equals(own->predefined_metric_type,
                        pair ? predefined[i].pair : predefined[i].type)) {
            out.source = &predefined[i].source;
            out.resource_label = own->resource_label;
        }
    return out;
}

/* Takes ownership of `value`. */
static void add_dimension(Cloudwatch__Metric *metric, const char *name, char *value)
{
    Cloudwatch__Dimension *dimension = (void *)message_new(&cloudwatch__dimension__descriptor);

    dimension->name = mem_string(name);
    dimension->value = value;
    ADD(metric, dimensions, dimension);
}

static Cloudwatch__Metric *metric_new(struct predictive_metric from, const char *resource_id)
{
    Cloudwatch__Metric *metric = (void *)message_new(&cloudwatch__metric__descriptor);
    struct scaling_resource names;
    struct balancing_label label;

    metric->namespace_ = mem_string(from.source->is_of_balancer ? "AWS/ApplicationELB" : "AWS/ECS");
    metric->metric_name = mem_string(from.source->metric);
    if (from.source->is_of_balancer && balancing_label_parse(from.resource_label, &label)) {
        add_dimension(metric, "LoadBalancer",
                      mem_format("app/%s/%s", label.balancer.name, label.balancer.id));
        add_dimension(metric, "TargetGroup",
                      mem_format("targetgroup/%s/%s", label.group.name, label.group.id));
    } else if (scaling_resource_parse(resource_id, &names)) {
        add_dimension(metric, "ClusterName", mem_string(names.cluster));
        add_dimension(metric, "ServiceName", mem_string(names.service));
    }
    return metric;
}

Scaling__MetricQueries *predictive_queries(struct predictive_metric metric, const char *resource_id)
{
    Scaling__MetricQueries *queries;
    Cloudwatch__MetricDataQuery *query;

    if (metric.customized)
        return (void *)message_copy(&metric.customized->base);
    query = (void *)message_new(&cloudwatch__metric_data_query__descriptor);
    query->id = mem_string("predefined");
    query->metric_stat = (void *)message_new(&cloudwatch__metric_stat__descriptor);
    query->metric_stat->metric = metric_new(metric, resource_id);
    query->metric_stat->stat = mem_string(metric.source->statistic);
    queries = (void *)message_new(&scaling__metric_queries__descriptor);
    ADD(queries, metric_data_queries, query);
    return queries;
}
