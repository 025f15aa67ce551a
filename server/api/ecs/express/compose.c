/*
 * Finds the next request needed to bring an Express service to its desired state
 * (operation.compose). Each next_*() function checks one of its resources.
 */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/express/address.h"
#include "server/api/ecs/express/desired.h"
#include "server/api/ecs/express/groups.h"
#include "server/api/ecs/express/infrastructure.h"
#include "server/api/elbv2/words.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_network.h"

#define DEFAULT_CLUSTER "default"

/* A target is checked every 5 seconds and must respond twice in a row. */
enum { CHECK_EVERY_S = 5, CHECK_TIMEOUT_S = 2, CHECKS = 2 };

struct composing {
    struct render *render;
    const char *cluster, *service_name;
    bool is_new;
    struct express current;
    struct desired desired;
    /* The revision that matches the desired state, or NULL. Borrowed from the fields above or from
     * `newest`. */
    const State__TaskDefinition *revision;
    State__TaskDefinition *newest;
    ProtobufCMessage *next; /* The next request to make. */
};

static void composing_fini(struct composing *c)
{
    express_fini(&c->current);
    express_desired_fini(&c->desired);
    task_definition_record_free(c->newest);
}

#define REQUEST(Api, api, Name, name)                                                              \
    Api##__##Name##Request *request = mem_new(Api##__##Name##Request);                             \
    api##__##name##_request__init(request);                                                        \
    c->next = &request->base

/* ---- load balancing */

static int next_cluster(struct composing *c)
{
    if (c->current.cluster)
        return 0;
    REQUEST(Ecs, ecs, CreateCluster, create_cluster);
    request->cluster_name = mem_string(c->cluster);
    return 0;
}

/* A program that does not implement /ping still counts as healthy. An explicit path must return
 * 200. */
static const char *matcher_of(const struct desired *desired)
{
    return desired->health_check_path ? "200" : "200-499";
}

static int next_group(struct composing *c)
{
    if (c->current.group)
        return 0;
    REQUEST(Elbv2, elbv2, CreateTargetGroup, create_target_group);
    request->name = mem_string(c->current.name);
    request->protocol = mem_string("HTTP");
    SET(request, port, c->desired.port);
    request->vpc_id = mem_string(c->desired.vpc.vpc_id);
    request->target_type = mem_string(c->desired.network ? "ip" : "instance");
    request->health_check_path = mem_string(express_desired_path(&c->desired));
    SET(request, health_check_interval_seconds, CHECK_EVERY_S);
    SET(request, health_check_timeout_seconds, CHECK_TIMEOUT_S);
    SET(request, healthy_threshold_count, CHECKS);
    SET(request, unhealthy_threshold_count, CHECKS);
    request->matcher = mem_new(Elbv2__Matcher);
    elbv2__matcher__init(request->matcher);
    request->matcher->http_code = mem_string(matcher_of(&c->desired));
    return 0;
}

/* A new service may find a target group left over from an earlier call. */
static int next_health(struct composing *c)
{
    const char *path = c->is_new ? express_desired_path(&c->desired) : c->desired.health_check_path;

    if (!path || text_equals(c->current.group->spec->health_check_path, path))
        return 0;
    REQUEST(Elbv2, elbv2, ModifyTargetGroup, modify_target_group);
    request->target_group_arn = target_group_arn(c->render->settings, c->current.group);
    request->health_check_path = mem_string(path);
    request->matcher = mem_new(Elbv2__Matcher);
    elbv2__matcher__init(request->matcher);
    request->matcher->http_code = mem_string(matcher_of(&c->desired));
    return 0;
}

/* In the default VPC the load balancer is in all zones. In another VPC it uses the tasks' first
 * subnet in each zone. */
static void add_subnets(const struct vpc_choice *vpc, Elbv2__CreateLoadBalancerRequest *request)
{
    if (strcmp(vpc->vpc_id, VPC_ID) == 0)
        return;
    for (size_t i = 0; i < vpc->subnet_count; i++)
        if (vpc_choice_subnet(vpc, vpc->subnets[i].zone) == &vpc->subnets[i])
            ADD(request, subnets, mem_string(vpc->subnets[i].name));
}

static int next_balancer(struct composing *c)
{
    if (c->current.balancer)
        return 0;
    REQUEST(Elbv2, elbv2, CreateLoadBalancer, create_load_balancer);
    request->name = mem_string(c->current.name);
    add_subnets(&c->desired.vpc, request);
    return 0;
}

static int next_listener(struct composing *c)
{
    Elbv2__Action *action;
    int32_t port = 0;
    int r;

    if (c->current.listener)
        return 0;
    r = address_choose_port(c->render->txn, c->current.balancer, &port);
    if (r < 0)
        return err_up(r);
    REQUEST(Elbv2, elbv2, CreateListener, create_listener);
    request->load_balancer_arn = balancer_arn(c->render->settings, c->current.balancer);
    request->protocol = mem_string("HTTP");
    SET(request, port, port);
    action = mem_new(Elbv2__Action);
    elbv2__action__init(action);
    action->type = mem_string("forward");
    action->target_group_arn = target_group_arn(c->render->settings, c->current.group);
    ADD(request, default_actions, action);
    return 0;
}

static int next_security(struct composing *c)
{
    return err_up(express_groups_compose(c->render, &c->current, &c->desired, &c->next));
}

/* ---- task definition and service */

/* Find the desired revision: the current one, or one that was registered for this change and is not
 * in use yet. */
static int find_revision(struct composing *c)
{
    const ProtobufCMessage *desired = c->desired.definition ? &c->desired.definition->base : NULL;
    const State__TaskDefinition *current_definition = c->current.definition;
    int r;

    c->revision = c->desired.chosen;
    if (!desired)
        return 0;
    if (express_is_active(&c->current) && current_definition &&
        message_equals(&current_definition->spec->base, desired)) {
        c->revision = current_definition;
        return 0;
    }
    r = table_task_definition_newest(c->render->txn, c->current.name, &c->newest);
    if (r == 0 && message_equals(&c->newest->spec->base, desired))
        c->revision = c->newest;
    return r < 0 ? err_up(r) : 0;
}

static int next_definition(struct composing *c)
{
    if (!c->revision)
        c->next = message_copy(&c->desired.definition->base);
    return 0;
}

static char *definition_arn(const struct composing *c)
{
    return arn_task_definition(c->render->settings, c->revision->family, c->revision->revision);
}

static Ecs__LoadBalancer *load_balancer_of(const struct composing *c)
{
    Ecs__LoadBalancer *balancer = mem_new(Ecs__LoadBalancer);

    ecs__load_balancer__init(balancer);
    balancer->target_group_arn = target_group_arn(c->render->settings, c->current.group);
    balancer->container_name = mem_string(EXPRESS_CONTAINER);
    SET(balancer, container_port, c->desired.port);
    return balancer;
}

/* Enable the circuit breaker, so that a deployment that does not start is rolled back. */
static Ecs__DeploymentConfiguration *rollback_new(void)
{
    Ecs__DeploymentConfiguration *configuration = mem_new(Ecs__DeploymentConfiguration);
    Ecs__DeploymentCircuitBreaker *breaker = mem_new(Ecs__DeploymentCircuitBreaker);

    ecs__deployment_configuration__init(configuration);
    ecs__deployment_circuit_breaker__init(breaker);
    SET(breaker, enable, true);
    SET(breaker, rollback, true);
    configuration->deployment_circuit_breaker = breaker;
    return configuration;
}

static Ecs__NetworkConfiguration *network_of(const struct composing *c)
{
    return c->desired.network ? (Ecs__NetworkConfiguration *)message_copy(&c->desired.network->base)
                              : NULL;
}

static int next_service(struct composing *c)
{
    const Ecs__CreateExpressGatewayServiceRequest *params = c->render->request;

    if (express_is_active(&c->current))
        return 0;
    REQUEST(Ecs, ecs, CreateService, create_service);
    request->cluster = mem_string(c->cluster);
    request->service_name = mem_string(c->service_name);
    request->task_definition = definition_arn(c);
    request->role = mem_string(params->infrastructure_role_arn);
    SET(request, desired_count, c->desired.min_tasks);
    request->deployment_configuration = rollback_new();
    request->network_configuration = network_of(c);
    ADD(request, load_balancers, load_balancer_of(c));
    for (size_t i = 0; i < params->n_tags; i++)
        ADD(request, tags, (Ecs__Tag *)message_copy(&params->tags[i]->base));
    return 0;
}

/* ---- scaling */

static char *resource_of(const struct composing *c)
{
    return mem_format("service/%s/%s", c->cluster, c->service_name);
}

static bool bounds_match(const State__Scaling *scaling, const struct desired *desired)
{
    return as_count(scaling->min_capacity) == desired->min_tasks &&
           as_count(scaling->max_capacity) == desired->max_tasks;
}

static int next_bounds(struct composing *c)
{
    if (c->current.scaling && bounds_match(c->current.scaling, &c->desired))
        return 0;
    REQUEST(Scaling, scaling, RegisterScalableTarget, register_scalable_target);
    request->service_namespace = mem_string(SCALING_NAMESPACE);
    request->resource_id = resource_of(c);
    request->scalable_dimension = mem_string(SCALING_DIMENSION);
    SET(request, min_capacity, c->desired.min_tasks);
    SET(request, max_capacity, c->desired.max_tasks);
    return 0;
}

static bool policy_matches(const State__Scaling *scaling, const struct desired *desired)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *policy = express_policy(scaling);

    return policy && (int32_t)policy->target_value == desired->target &&
           express_metric(policy) == desired->metric;
}

/* Return the ResourceLabel by which Application Auto Scaling identifies the target group. */
static char *label_of(const struct composing *c)
{
    scope(text_free) char *balancer = balancer_path(c->current.balancer);

    return mem_format("%s/targetgroup/%s/%s", balancer, c->current.name, c->current.group->id);
}

static int next_policy(struct composing *c)
{
    Scaling__TargetTrackingScalingPolicyConfiguration *policy;

    if (policy_matches(c->current.scaling, &c->desired))
        return 0;
    REQUEST(Scaling, scaling, PutScalingPolicy, put_scaling_policy);
    request->policy_name = mem_string(c->current.name);
    request->service_namespace = mem_string(SCALING_NAMESPACE);
    request->resource_id = resource_of(c);
    request->scalable_dimension = mem_string(SCALING_DIMENSION);
    request->policy_type = mem_string(SCALING_TRACKING);
    policy = mem_new(Scaling__TargetTrackingScalingPolicyConfiguration);
    scaling__target_tracking_scaling_policy_configuration__init(policy);
    SET(policy, target_value, c->desired.target);
    policy->predefined_metric_specification = mem_new(Scaling__PredefinedMetricSpecification);
    scaling__predefined_metric_specification__init(policy->predefined_metric_specification);
    policy->predefined_metric_specification->predefined_metric_type =
        mem_string(metric_type(c->desired.metric));
    if (strcmp(metric_type(c->desired.metric), SCALING_REQUESTS) == 0 && c->current.balancer)
        policy->predefined_metric_specification->resource_label = label_of(c);
    request->target_tracking_scaling_policy_configuration = policy;
    return 0;
}

/* ---- CreateExpressGatewayService */

typedef int next_part(struct composing *c);

/* Run the parts until one produces a request. */
static int compose(struct composing *c, next_part *const *parts, size_t count)
{
    int r = 0;

    for (size_t i = 0; i < count && r == 0 && !c->next; i++)
        r = parts[i](c);
    return render_up(r);
}

/* An existing service must be exactly what this request creates: the request may be a retry whose
 * response was lost. */
static int check_same(struct composing *c)
{
    const struct express *current = &c->current;
    const State__Service *service = current->service;
    bool is_same;

    if (!service)
        return 0;
    if (service->status == STATE__SERVICE_STATUS__SERVICE_DRAINING)
        return render_refuse(c->render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Unable to Start a service that is still Draining.");
    if (!express_is_active(current))
        return 0;
    is_same =
        express_is(c->cluster, service) && current->definition && c->revision &&
        c->revision->revision == current->definition->revision &&
        strcmp(c->revision->family, current->definition->family) == 0 && current->group &&
        text_equals(current->group->spec->health_check_path, express_desired_path(&c->desired)) &&
        (!current->scaling || bounds_match(current->scaling, &c->desired)) &&
        (!express_policy(current->scaling) || policy_matches(current->scaling, &c->desired));
    return is_same ? 0
                   : render_refuse(c->render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                   "Creation of service was not idempotent.");
}

/* The task definition comes first, because most user errors are in it, and failing there leaves
 * nothing behind. */
static int compose_create(struct composing *c)
{
    static next_part *const parts[] = {next_cluster,  next_definition, next_group,    next_health,
                                       next_balancer, next_listener,   next_security, next_service,
                                       next_bounds,   next_policy};
    const Ecs__CreateExpressGatewayServiceRequest *request = c->render->request;
    const Ecs__UpdateExpressGatewayServiceRequest params = express_settings(request);
    int r = express_read(c->render->txn, c->cluster, c->service_name, &c->current);

    if (r == 0 && !c->current.cluster && strcmp(c->cluster, DEFAULT_CLUSTER) != 0)
        r = render_refuse(c->render, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                          "Cluster not found.");
    if (r == 0)
        r = express_check_infrastructure(c->render, request->infrastructure_role_arn,
                                         c->current.name);
    if (r == 0)
        r = express_desired_read(c->render, &c->current, true, &params, &c->desired);
    if (r == 0)
        r = find_revision(c);
    if (r == 0)
        r = check_same(c);
    return r ? render_up(r) : render_up(compose(c, parts, sizeof parts / sizeof *parts));
}

int compose_create_express(struct render *render, unsigned step, ProtobufCMessage **out)
{
    const Ecs__CreateExpressGatewayServiceRequest *params = render->request;
    scope(text_free) char *cluster = NULL;
    struct composing c = {.render = render, .service_name = params->service_name, .is_new = true};
    int r = arn_parse_cluster(params->cluster, &cluster);

    (void)step;
    if (r != 0) /* Already rejected by the validator. */
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid cluster.");
    c.cluster = cluster;
    r = compose_create(&c);
    *out = c.next;
    composing_fini(&c);
    return render_up(r);
}

/* ---- UpdateExpressGatewayService */

static bool runs_desired_revision(const struct composing *c)
{
    const Ecs__CreateServiceRequest *spec = c->current.service->spec;
    const State__TaskDefinition *current_definition = c->current.definition;

    return current_definition && current_definition->revision == c->revision->revision &&
           strcmp(current_definition->family, c->revision->family) == 0 &&
           spec->load_balancers[0]->container_port == c->desired.port &&
           (!c->desired.network ||
            message_equals(&spec->network_configuration->base, &c->desired.network->base));
}

static int next_rollout(struct composing *c)
{
    if (runs_desired_revision(c))
        return 0;
    REQUEST(Ecs, ecs, UpdateService, update_service);
    request->cluster = mem_string(c->cluster);
    request->service = mem_string(c->service_name);
    request->task_definition = definition_arn(c);
    request->network_configuration = network_of(c);
    ADD(request, load_balancers, load_balancer_of(c));
    return 0;
}

static int compose_update(struct composing *c)
{
    static next_part *const parts[] = {next_definition, next_health, next_security,
                                       next_rollout,    next_bounds, next_policy};
    int r;

    if (!express_is_active(&c->current))
        return render_refuse(c->render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE,
                             "Service was not ACTIVE.");
    if (!c->current.group)
        return render_refuse(c->render, COMMAND__ERROR_CODE__ERROR_CLIENT,
                             "The service's target group %s no longer exists.", c->current.name);
    r = express_check_infrastructure(c->render, c->current.service->spec->role, c->current.name);
    if (r == 0)
        r = express_desired_read(c->render, &c->current, false, c->render->request, &c->desired);
    if (r == 0)
        r = find_revision(c);
    return r ? render_up(r) : render_up(compose(c, parts, sizeof parts / sizeof *parts));
}

int compose_update_express(struct render *render, unsigned step, ProtobufCMessage **out)
{
    const Ecs__UpdateExpressGatewayServiceRequest *params = render->request;
    struct composing c = {.render = render};
    int r = express_find(render, params->service_arn, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND,
                         &c.current);

    (void)step;
    if (r == 0) {
        c.cluster = c.current.cluster->name;
        c.service_name = c.current.service->name;
        r = compose_update(&c);
    }
    *out = c.next;
    composing_fini(&c);
    return render_up(r);
}
