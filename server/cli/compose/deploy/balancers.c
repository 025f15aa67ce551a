/* Load balancers, target groups, and the listeners of published ports. */
#include "server/base/text.h"
#include "server/cli/compose/deploy/resources.h"
#include "server/cli/reply.h"
#include "server/model/task/task_network.h"

#define DRAIN_ATTRIBUTE "deregistration_delay.timeout_seconds"
#define DRAIN_S         "10"
#define LISTENER_GROUP  "DefaultActions.0.TargetGroupArn"

/* ---- load balancers */

static void found_balancer(struct deploy *deploy, json_t *balancer)
{
    const char *name = text_at(balancer, "LoadBalancerName");

    resource_found(deploy, KIND_BALANCER, name, balancer, "LoadBalancerArn",
                   text_equals(name, plan_balancer_name(deploy->project)) ||
                       text_equals(name, plan_http_balancer_name(deploy->project)));
    set_text(balancer, "mark", plan_balancer_name(deploy->project));
}

static void list_balancers(struct deploy *deploy)
{
    foreach_item (balancer, call_list(deploy, ELB "DescribeLoadBalancers", "LoadBalancers", "{}"))
        found_balancer(deploy, balancer);
}

static void create_balancer(struct deploy *deploy, const char *name, json_t *wanted)
{
    const json_t *response =
        call(deploy, ELB "CreateLoadBalancer", "{s:s, s:s, s:O*}", "Name", name, "Type",
             text_at(wanted, "Type"), "Tags",
             value_at(wanted, "shared") ? NULL : plan_tags(deploy->project, false));

    found_balancer(deploy, value_at(response, "LoadBalancers.0"));
}

static bool remove_balancer(struct deploy *deploy, json_t *record)
{
    return call(deploy, ELB "DeleteLoadBalancer", "{s:s}", "LoadBalancerArn",
                text_at(record, "id"));
}

const struct resource_type balancer_type = {
    .noun = "load balancer",
    .list = list_balancers,
    .create = create_balancer,
    .remove = remove_balancer,
};

/* ---- target groups */

static void found_target_group(struct deploy *deploy, json_t *group)
{
    const char *name = text_at(group, "TargetGroupName");

    if (name && text_starts_with(name, plan_balancer_name(deploy->project)))
        resource_found(deploy, KIND_TARGET_GROUP, name, group, "TargetGroupArn", true);
}

static void list_target_groups(struct deploy *deploy)
{
    foreach_item (group, call_list(deploy, ELB "DescribeTargetGroups", "TargetGroups", "{}"))
        found_target_group(deploy, group);
}

static void create_target_group(struct deploy *deploy, const char *name, json_t *wanted)
{
    json_object_update_new(
        wanted, json_pack("{s:s, s:s, s:s, s:O, s:i, s:i, s:i, s:i}", "Name", name, "VpcId", VPC_ID,
                          "TargetType", "ip", "Tags", plan_tags(deploy->project, false),
                          "HealthCheckIntervalSeconds", 5, "HealthCheckTimeoutSeconds", 4,
                          "HealthyThresholdCount", 2, "UnhealthyThresholdCount", 3));
    if (text_starts_with(text_at(wanted, "Protocol"), "HTTP")) {
        set_text(wanted, "HealthCheckProtocol", text_at(wanted, "Protocol"));
        set_text(ensure_object(wanted, "Matcher"), "HttpCode", "200-499");
    }
    found_target_group(
        deploy, value_at(call(deploy, ELB "CreateTargetGroup", "O", wanted), "TargetGroups.0"));
}

static bool set_check_port(struct deploy *deploy, const char *arn, const char *port)
{
    return call(deploy, ELB "ModifyTargetGroup", "{s:s, s:s}", "TargetGroupArn", arn,
                "HealthCheckPort", port);
}

/* By default a network load balancer keeps its connections to a former target. If that was the only
 * one, and its machine has lost its power, their clients would wait for the idle timeout. */
static void set_group_attributes(struct deploy *deploy, const char *arn, const char *protocol)
{
    json_t *attributes =
        json_pack("[{s:s, s:s}, {s:s, s:s}]", "Key", DRAIN_ATTRIBUTE, "Value", DRAIN_S, "Key",
                  "load_balancing.cross_zone.enabled", "Value", "true");

    if (text_equals(protocol, "TCP"))
        json_array_append_new(attributes,
                              json_pack("{s:s, s:s}", "Key",
                                        "deregistration_delay.connection_termination.enabled",
                                        "Value", "true"));
    call(deploy, ELB "ModifyTargetGroupAttributes", "{s:s, s:o}", "TargetGroupArn", arn,
         "Attributes", attributes);
}

/* Each task is registered with its own port, so the group's port need not change. */
static bool update_target_group(struct deploy *deploy, json_t *record, json_t *wanted)
{
    const char *arn = text_at(record, "id"), *port = text_at(wanted, "HealthCheckPort");
    const json_t *response =
        call(deploy, ELB "DescribeTargetGroupAttributes", "{s:s}", "TargetGroupArn", arn);

    if (!text_equals(tag_value(value_at(response, "Attributes"), DRAIN_ATTRIBUTE), DRAIN_S))
        set_group_attributes(deploy, arn, text_at(wanted, "Protocol"));
    return !text_equals(text_at(record, "HealthCheckPort"), port) &&
           set_check_port(deploy, arn, port);
}

static bool remove_target_group(struct deploy *deploy, json_t *record)
{
    return call_unless(deploy, "*ResourceInUse*", ELB "DeleteTargetGroup", "{s:s}",
                       "TargetGroupArn", text_at(record, "id"));
}

const struct resource_type target_group_type = {
    .list = list_target_groups,
    .create = create_target_group,
    .update = update_target_group,
    .remove = remove_target_group,
};

/* ---- listeners */

json_t *balancer_listeners(struct deploy *deploy, const char *arn)
{
    return arn ? call_list(deploy, ELB "DescribeListeners", "Listeners", "{s:s}", "LoadBalancerArn",
                           arn)
               : NULL;
}

static void found_listener(struct deploy *deploy, json_t *listener)
{
    resource_found(deploy, KIND_LISTENER,
                   pool_format(deploy->project, "%lld", reply_number(listener, "Port")), listener,
                   "ListenerArn", true);
    set_text(listener, "mark", text_at(listener, LISTENER_GROUP));
}

static void list_listeners(struct deploy *deploy)
{
    foreach_member (balancer, deploy->found[KIND_BALANCER])
        if (value_at(balancer.value, "owned"))
            foreach_item (listener, balancer_listeners(deploy, text_at(balancer.value, "id")))
                found_listener(deploy, listener);
}

static void create_listener(struct deploy *deploy, const char *name, json_t *wanted)
{
    (void)name;
    json_object_set(wanted, "Tags", plan_tags(deploy->project, false));
    found_listener(deploy,
                   value_at(call(deploy, ELB "CreateListener", "O", wanted), "Listeners.0"));
}

static bool remove_listener(struct deploy *deploy, json_t *record)
{
    return call(deploy, ELB "DeleteListener", "{s:s}", "ListenerArn", text_at(record, "id"));
}

static bool update_listener(struct deploy *deploy, json_t *record, json_t *wanted)
{
    if (value_covers(record, wanted))
        return false;
    if (json_equal(value_at(record, "LoadBalancerArn"), value_at(wanted, "LoadBalancerArn"))) {
        json_object_del(wanted, "LoadBalancerArn");
        set_text(wanted, "ListenerArn", text_at(record, "id"));
        found_listener(deploy,
                       value_at(call(deploy, ELB "ModifyListener", "O", wanted), "Listeners.0"));
    } else if (remove_listener(deploy, record)) {
        create_listener(deploy, NULL, wanted);
    }
    return true;
}

const struct resource_type listener_type = {
    .noun = "port",
    .list = list_listeners,
    .create = create_listener,
    .update = update_listener,
    .remove = remove_listener,
};

void ports_release(struct deploy *deploy, const struct plan_service *service)
{
    foreach_item (port, service->host_ports) {
        const char *name = pool_format(deploy->project, "%lld", reply_number(port, "port"));
        json_t *record = json_object_get(deploy->found[KIND_LISTENER], name);

        if (record && remove_listener(deploy, record))
            json_object_del(deploy->found[KIND_LISTENER], name);
    }
}

/* ---- after a failed update */

static bool restore_listener(struct deploy *deploy, json_t *record, const json_t *old)
{
    json_t *wanted;

    if (!old)
        return remove_listener(deploy, record);
    wanted =
        pool_pack(deploy->project, "{s:O, s:O, s:O, s:O}", "LoadBalancerArn",
                  value_at(old, "LoadBalancerArn"), "Protocol", value_at(old, "Protocol"), "Port",
                  value_at(old, "Port"), "DefaultActions", value_at(old, "DefaultActions"));
    if (record)
        return update_listener(deploy, record, wanted);
    create_listener(deploy, NULL, wanted);
    return true;
}

void ports_restore(struct deploy *deploy, const struct plan_service *service)
{
    foreach_item (port, service->host_ports) {
        const char *name = pool_format(deploy->project, "%lld", reply_number(port, "port"));
        const json_t *old = json_object_get(deploy->listed[KIND_LISTENER], name);

        if (old && !json_object_get(deploy->found[KIND_LISTENER], name) &&
            restore_listener(deploy, NULL, old))
            deploy_changed(deploy, pool_format(deploy->project, "port %s", name), "rolled back");
    }
    foreach_item (target, plan_resolve(deploy->project, value_at(service->request, "loadBalancers"),
                                       deploy->ids)) {
        const char *arn = text_at(target, "targetGroupArn");

        foreach_member (old, deploy->listed[KIND_TARGET_GROUP])
            if (text_equals(text_at(old.value, "id"), arn))
                set_check_port(deploy, arn, text_at(old.value, "HealthCheckPort"));
        foreach_member (port, deploy->found[KIND_LISTENER])
            if (text_equals(text_at(port.value, LISTENER_GROUP), arn) &&
                restore_listener(deploy, port.value,
                                 json_object_get(deploy->listed[KIND_LISTENER], port.key)))
                deploy_changed(deploy, pool_format(deploy->project, "port %s", port.key),
                               "rolled back");
    }
}
