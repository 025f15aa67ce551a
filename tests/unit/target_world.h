/*
 * apply_world.h with target groups, and services whose tasks are in them.
 */
#pragma once

#include "server/api/elbv2/tables_write.h"
#include "tests/unit/apply_world.h"

#define GROUP(name, id)                                                                            \
    "arn:aws:elasticloadbalancing:us-east-1:000000000000:targetgroup/" name "/" id
#define WEB_ARN GROUP("web", "0000000000000001")
#define API_ARN GROUP("api", "0000000000000002")

enum { WEB_SEQ = 1, API_SEQ = 2 };

/* Store the group's load balancer and a listener that forwards to the group. */
static inline void forward_to(const State__TargetGroup *group)
{
    Elbv2__TargetGroupTuple tuple = ELBV2__TARGET_GROUP_TUPLE__INIT, *tuples[] = {&tuple};
    Elbv2__ForwardActionConfig forward = ELBV2__FORWARD_ACTION_CONFIG__INIT;
    Elbv2__Action action = ELBV2__ACTION__INIT, *actions[] = {&action};
    Elbv2__CreateLoadBalancerRequest balancer_spec = ELBV2__CREATE_LOAD_BALANCER_REQUEST__INIT;
    Elbv2__CreateListenerRequest listener_spec = ELBV2__CREATE_LISTENER_REQUEST__INIT;
    State__LoadBalancer balancer = STATE__LOAD_BALANCER__INIT;
    State__Listener listener = STATE__LISTENER__INIT;

    balancer_spec.name = group->load_balancer_seq == 1 ? "lb" : "another";
    balancer.seq = group->load_balancer_seq;
    balancer.id = "00000000000000ff";
    balancer.spec = &balancer_spec;
    ck_assert_int_eq(table_put_load_balancer(w.txn, &balancer), 0);
    action.type = "forward";
    tuple.target_group_arn =
        mem_format("arn:aws:elasticloadbalancing:us-east-1:000000000000:targetgroup/%s/%s",
                   group->spec->name, group->id);
    forward.target_groups = tuples;
    forward.n_target_groups = 1;
    action.forward_config = &forward;
    listener_spec.default_actions = actions;
    listener_spec.n_default_actions = 1;
    listener.seq = group->seq;
    listener.load_balancer_seq = balancer.seq;
    listener.id = group->id;
    listener.spec = &listener_spec;
    ck_assert_int_eq(table_put(w.txn, &listener_table, &listener), 0);
    free(tuple.target_group_arn);
}

/* Add a target group. A NULL `type` or `delay` (deregistration_delay.timeout_seconds) selects AWS's
 * default. `load_balancer_seq` is 0 for no load balancer. */
static inline void add_group(uint64_t seq, const char *name, const char *type, const char *delay,
                             uint64_t load_balancer_seq)
{
    Elbv2__CreateTargetGroupRequest spec = ELBV2__CREATE_TARGET_GROUP_REQUEST__INIT;
    Elbv2__Attribute attribute = ELBV2__ATTRIBUTE__INIT, *attributes[] = {&attribute};
    State__TargetGroup group = STATE__TARGET_GROUP__INIT;
    char id[17];

    snprintf(id, sizeof id, "%016llx", (unsigned long long)seq);
    spec.name = (char *)name;
    spec.protocol = "HTTP";
    spec.target_type = (char *)type;
    attribute.key = "deregistration_delay.timeout_seconds";
    attribute.value = (char *)delay;
    group.seq = seq;
    group.id = id;
    group.spec = &spec;
    group.attributes = attributes;
    group.n_attributes = delay ? 1 : 0;
    group.load_balancer_seq = load_balancer_seq;
    ck_assert_int_eq(table_put_target_group(w.txn, &group), 0);
    if (load_balancer_seq != 0)
        forward_to(&group);
}

static inline State__TargetGroup *group_of(uint64_t seq)
{
    State__TargetGroup *group;

    ck_assert_int_eq(table_get(w.txn, &target_group_table, key_number(seq), &group), 0);
    return group;
}

/* Return the number of services in the group. */
static inline size_t services_in(uint64_t group_seq)
{
    State__TargetGroup *group = group_of(group_seq);
    size_t count = group->n_service_seqs;

    state__target_group__free_unpacked(group, NULL);
    return count;
}

/* Register a definition whose container "main" maps port 80 to any host port. A NULL `mode` selects
 * ECS's default. */
static inline void define(const char *family, const Ecs__NetworkMode__Value *mode)
{
    Ecs__PortMapping mapping = ECS__PORT_MAPPING__INIT, *mappings[] = {&mapping};
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;

    mapping.has_container_port = true;
    mapping.container_port = 80;
    container.name = "main";
    container.image = "image";
    container.has_cpu = container.has_memory = true;
    container.cpu = container.memory = 64;
    container.port_mappings = mappings;
    container.n_port_mappings = 1;
    request.family = (char *)family;
    request.has_network_mode = mode != NULL;
    request.network_mode = mode ? *mode : 0;
    request.container_definitions = containers;
    request.n_container_definitions = 1;
    body.request = &request;
    APPLY(REGISTER_TASK_DEFINITION, register_task_definition, &body);
    ck_assert_done();
}

static inline void fill_balancer(Ecs__LoadBalancer *balancer, const char *arn)
{
    ecs__load_balancer__init(balancer);
    balancer->target_group_arn = (char *)arn;
    balancer->container_name = "main";
    balancer->has_container_port = true;
    balancer->container_port = 80;
}

/* Create a service in the target group `arn`. A `grace_s` of -1 omits the grace period. */
static inline uint64_t create_balanced(const char *name, const char *definition, int desired,
                                       const char *arn, int grace_s)
{
    Ecs__LoadBalancer balancer, *balancers[] = {&balancer};
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;

    fill_balancer(&balancer, arn);
    request.service_name = (char *)name;
    request.task_definition = (char *)definition;
    request.has_desired_count = true;
    request.desired_count = desired;
    request.load_balancers = balancers;
    request.n_load_balancers = 1;
    request.has_health_check_grace_period_seconds = grace_s >= 0;
    request.health_check_grace_period_seconds = grace_s;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000001";
    APPLY(CREATE_SERVICE, create_service, &body);
    return w.result->seq;
}

static inline uint64_t primary_of(uint64_t service_seq)
{
    State__Service *record = service_of(service_seq);
    uint64_t seq = record->primary_deployment_seq;

    state__service__free_unpacked(record, NULL);
    return seq;
}

/* Report the task as running, with container port 80 bound to `host_port` (0: not bound). */
static inline void report_running(uint64_t worker_seq, unsigned task, uint32_t host_port,
                                  const char *own_address)
{
    State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;
    State__Container container = STATE__CONTAINER__INIT, *containers[] = {&container};
    State__Binding binding = STATE__BINDING__INIT, *bindings[] = {&binding};
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;

    binding.container_port = 80;
    binding.host_port = host_port;
    container.name = "main";
    container.state = STATE__TASK_STATE__TASK_RUNNING;
    container.bindings = bindings;
    container.n_bindings = host_port ? 1 : 0;
    interface.address = (char *)own_address;
    line.interface = own_address ? &interface : NULL;
    line.task_id = id_of(task);
    line.state = STATE__TASK_STATE__TASK_RUNNING;
    line.containers = containers;
    line.n_containers = 1;
    body.worker_seq = worker_seq;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
    ck_assert_done();
}

/* Report one verdict on a task's target. A NULL `reason` omits the health. */
static inline void report_target_health(uint64_t group_seq, unsigned task, State__HealthState state,
                                        const char *reason, bool drained)
{
    State__TargetHealth health = STATE__TARGET_HEALTH__INIT;
    Command__TargetVerdict verdict = COMMAND__TARGET_VERDICT__INIT, *verdicts[] = {&verdict};
    Command__ReportTargets body = COMMAND__REPORT_TARGETS__INIT;

    health.state = state;
    health.reason = (char *)reason;
    verdict.group_seq = group_seq;
    verdict.task_seq = task_seq(task);
    verdict.health = reason ? &health : NULL;
    verdict.drained = drained;
    body.verdicts = verdicts;
    body.n_verdicts = 1;
    APPLY(REPORT_TARGETS, report_targets, &body);
    ck_assert_done();
}
