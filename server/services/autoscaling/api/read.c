/* Describes groups, their activities, and launch configurations. */
#include "server/api/kit/paging.h"
#include "server/base/text.h"
#include "server/services/autoscaling/api/api.h"
#include "server/services/autoscaling/api/tables.h"

#define PAGE_SIZE_OF(request) PAGE_SIZE_IN(request, max_records, 50)

/* ---- groups */

static bool passes_filter(const Asg__AutoScalingGroup *spec, const Asg__Filter *filter)
{
    const char *colon = strchr(filter->name, ':');

    for (size_t i = 0; i < spec->n_tags; i++) {
        const Asg__Tag *tag = spec->tags[i];

        if ((!colon || text_equals(tag->key, colon + 1)) &&
            text_in_array(text_equals(filter->name, "tag-key") ? tag->key : tag->value,
                          filter->values, filter->n_values))
            return true;
    }
    return false;
}

static bool is_requested_group(const void *message, const void *record)
{
    const Asg__DescribeAutoScalingGroupsRequest *request = message;
    const Fleet__Group *group = record;
    size_t count = request->n_auto_scaling_group_names;

    if (group->standalone)
        return false;
    for (size_t i = 0; i < request->n_filters; i++)
        if (!passes_filter(group->spec, request->filters[i]))
            return false;
    return count == 0 || text_in_array(group->name, request->auto_scaling_group_names, count);
}

static Asg__Instance *describe_instance(const Fleet__Instance *instance, bool is_healthy)
{
    Asg__Instance *view = (Asg__Instance *)message_new(&asg__instance__descriptor);

    view->instance_id = mem_string(instance->name);
    view->availability_zone = mem_string(instance->zone);
    view->lifecycle_state = mem_string(instance->terminating_ms ? "Terminating" : "InService");
    view->health_status = mem_string(is_healthy ? "Healthy" : "Unhealthy");
    SET(view, protected_from_scale_in, instance->is_protected);
    return view;
}

/* Add what the stored spec lacks. */
static int complete_spec(struct txn *txn, Fleet__Group *group)
{
    Asg__AutoScalingGroup *spec = group->spec;

    if (group->is_deleted)
        spec->status = mem_string("Delete in progress");
    for (size_t i = 0; i < group->n_suspended; i++) {
        ADD(spec, suspended_processes, (void *)message_new(&asg__suspended_process__descriptor));
        spec->suspended_processes[i]->process_name = mem_string(group->suspended[i]);
    }
    for (size_t i = 0; i < group->n_metrics; i++) {
        ADD(spec, enabled_metrics, (void *)message_new(&asg__enabled_metric__descriptor));
        spec->enabled_metrics[i]->metric = mem_string(group->metrics[i]);
        spec->enabled_metrics[i]->granularity = mem_string("1Minute");
    }
    for (size_t i = 0; i < group->n_instances; i++) {
        struct instance_status status;
        int r = asg_instance_status(txn, group, group->instances[i], &status);

        if (r < 0)
            return err_up(r);
        ADD(spec, instances, describe_instance(group->instances[i], status.is_healthy));
    }
    return 0;
}

int render_describe_asgs(struct render *render)
{
    const Asg__DescribeAutoScalingGroupsRequest *request = render->request;
    Asg__DescribeAutoScalingGroupsResponse *response = render->response;
    scope(page_fini) struct page page = page_begin(render, scan_all(render->txn, &asg_table),
                                                   request->next_token, PAGE_SIZE_OF(request));
    Fleet__Group *group;

    page.filter = is_requested_group;
    while (page_next(&page, &group)) {
        page.scan.error = complete_spec(render->txn, group);
        ADD(response, auto_scaling_groups, steal(group->spec));
    }
    return page_end(&page, &response->next_token);
}

int render_describe_asg_activities(struct render *render)
{
    const Asg__DescribeScalingActivitiesRequest *request = render->request;
    Asg__DescribeScalingActivitiesResponse *response = render->response;
    scope(asg_free) Fleet__Group *group = NULL;
    struct page page;
    int r = render_find(render, &asg_kind, request->auto_scaling_group_name, &group);

    if (r == 0)
        r = page_open(&page, render, &page_by_number, request->next_token, PAGE_SIZE_OF(request));
    if (r != 0)
        return render_up(r);
    for (uint64_t number = group->activity_count, i = group->n_activities; i-- > 0; number--)
        if ((!request->next_token || number < page_after_number(&page)) &&
            page_accept(&page, key_number(number)))
            ADD(response, activities, (Asg__Activity *)message_copy(&group->activities[i]->base));
    return page_end(&page, &response->next_token);
}

int render_describe_asg_target_groups(struct render *render)
{
    const Asg__DescribeLoadBalancerTargetGroupsRequest *request = render->request;
    Asg__DescribeLoadBalancerTargetGroupsResponse *response = render->response;
    scope(asg_free) Fleet__Group *group = NULL;
    int r = render_find(render, &asg_kind, request->auto_scaling_group_name, &group);

    for (size_t i = 0; r == 0 && i < group->spec->n_target_group_arns; i++) {
        Asg__TargetGroupState *view = (void *)message_new(&asg__target_group_state__descriptor);

        view->load_balancer_target_group_arn = mem_string(group->spec->target_group_arns[i]);
        view->state = mem_string("Added");
        ADD(response, load_balancer_target_groups, view);
    }
    return render_up(r);
}

/* ---- launch configurations */

static bool is_requested_configuration(const void *message, const void *record)
{
    const Asg__DescribeLaunchConfigurationsRequest *request = message;
    const char *name = ((const Asg__LaunchConfiguration *)record)->launch_configuration_name;
    size_t count = request->n_launch_configuration_names;

    return count == 0 || text_in_array(name, request->launch_configuration_names, count);
}

int render_describe_launch_configurations(struct render *render)
{
    const Asg__DescribeLaunchConfigurationsRequest *request = render->request;
    Asg__DescribeLaunchConfigurationsResponse *response = render->response;
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &launch_configuration_table), request->next_token,
                   PAGE_SIZE_OF(request));
    const Asg__LaunchConfiguration *record;

    page.filter = is_requested_configuration;
    while (page_next(&page, &record))
        ADD(response, launch_configurations, scan_take(&page.scan));
    return page_end(&page, &response->next_token);
}
