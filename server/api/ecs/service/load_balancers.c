#include "server/api/ecs/service/load_balancers.h"

#include <errno.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/deployment/shift_source.h"
#include "server/api/ecs/express/express.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/cleared_fields.h"
#include "server/api/ecs/service/service.h"
#include "server/api/elbv2/listener/forward_share.h"
#include "server/api/elbv2/targets.h"
#include "server/api/iam/service_role.h"
#include "server/base/mem.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_network.h"

#define INVALID COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER

struct load_balancers load_balancers_of_revision(const State__ServiceRevision *revision)
{
    if (revision->task_set)
        return (struct load_balancers){revision->task_set->n_load_balancers,
                                       revision->task_set->load_balancers};
    if (revision->spec)
        return (struct load_balancers){revision->spec->n_load_balancers,
                                       revision->spec->load_balancers};
    return (struct load_balancers){0};
}

const char *load_balancers_group(const State__ServiceRevision *revision, size_t at)
{
    return at < revision->n_target_group_arns
               ? revision->target_group_arns[at]
               : load_balancers_of_revision(revision).items[at]->target_group_arn;
}

struct load_balancers load_balancers_after(const Ecs__CreateServiceRequest *spec,
                                           const Ecs__UpdateServiceRequest *request)
{
    size_t count = request->n_load_balancers;

    if (count == 0 && spec)
        return (struct load_balancers){spec->n_load_balancers, spec->load_balancers};
    if (count == 0 || cleared_fields_is(count, &request->load_balancers[0]->base))
        return (struct load_balancers){0};
    return (struct load_balancers){count, request->load_balancers};
}

/* ---- checks, with ECS's error messages */

static const char *network_mode(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    if (task_has_address(spec))
        return "awsvpc";
    return spec->has_network_mode && spec->network_mode == ECS__NETWORK_MODE__VALUE__host
               ? "host"
               : "bridge";
}

/* Load the target group and check its target type. The caller frees *out. */
static int check_group(struct apply *a, const char *arn,
                       const Ecs__RegisterTaskDefinitionRequest *spec, State__TargetGroup **out)
{
    int r = table_target_group_by_arn(a->txn, arn, out);
    const State__TargetGroup *group = *out;
    const char *type;

    if (r < 0)
        return err_up(r);
    if (r > 0)
        return apply_refuse(a, INVALID,
                            "The target group with targetGroupArn %.300s does not exist.", arn);
    type = group->spec->target_type && *group->spec->target_type ? group->spec->target_type
                                                                 : "instance";
    if (strcmp(type, task_has_address(spec) ? "ip" : "instance") != 0)
        return apply_refuse(a, INVALID,
                            "The provided target group %.300s has target type %.16s, which is "
                            "incompatible with the %s network mode specified in the task "
                            "definition.",
                            arn, type, network_mode(spec));
    return 0;
}

/* The group must belong to this load balancer or to none yet; the deployment adds it to the
 * rules. */
static bool can_use_group(const State__LoadBalancer *balancer, const State__TargetGroup *group)
{
    return group->load_balancer_seq == 0 || group->load_balancer_seq == balancer->seq;
}

/* Check that the rule can split requests between these two target groups. */
static int check_rule(struct apply *a, const char *arn, const State__TargetGroup *first,
                      const State__TargetGroup *other)
{
    scope(forward_fini) struct forward forward = {0};
    scope(forward_rules_fini) struct forward_rules rules = {0};
    scope(text_free) char *first_arn = NULL, *other_arn = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    first_arn = target_group_arn(settings, first);
    other_arn = target_group_arn(settings, other);
    r = forward_rules_find(a, arn, (const char *const[]){first_arn, other_arn}, &rules);
    if (r == 0)
        r = rules.count > 0 ? forward_find(a->txn, rules.arns[0], &forward) : TABLE_ABSENT;
    if (r < 0)
        return err_up(r);
    if (r > 0)
        return apply_refuse(a, INVALID,
                            "The listener rule %.300s does not exist, or does not forward to "
                            "target groups.",
                            arn);
    if (!can_use_group(forward.balancer, first) || !can_use_group(forward.balancer, other))
        return apply_refuse(a, INVALID,
                            "The target groups and the listener rule %.300s belong to different "
                            "load balancers.",
                            arn);
    return 0;
}

static int check_advanced(struct apply *a, const Ecs__AdvancedConfiguration *advanced,
                          const Ecs__RegisterTaskDefinitionRequest *spec,
                          const State__TargetGroup *first)
{
    scope(target_group_record_free) State__TargetGroup *other = NULL;
    int r = check_group(a, advanced->alternate_target_group_arn, spec, &other);

    if (r == 0 && !text_equals(other->spec->protocol, first->spec->protocol))
        return apply_refuse(a, INVALID,
                            "The target group %.300s has a different protocol than the group that "
                            "it alternates with.",
                            advanced->alternate_target_group_arn);
    if (r == 0)
        r = check_rule(a, advanced->production_listener_rule, first, other);
    if (r == 0 && advanced->test_listener_rule && *advanced->test_listener_rule)
        r = check_rule(a, advanced->test_listener_rule, first, other);
    return out_up(r);
}

static int check_groups(struct apply *a, const Ecs__LoadBalancer *balancer,
                        const Ecs__RegisterTaskDefinitionRequest *spec)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = check_group(a, balancer->target_group_arn, spec, &group);

    if (r == 0 && balancer->advanced_configuration)
        return out_up(check_advanced(a, balancer->advanced_configuration, spec, group));
    if (r == 0 && group->load_balancer_seq == 0)
        return apply_refuse(a, INVALID,
                            "The target group with targetGroupArn %.300s does not have an "
                            "associated load balancer.",
                            balancer->target_group_arn);
    return out_up(r);
}

/* Return the container's mapping for this port and protocol, or NULL. */
static const Ecs__PortMapping *mapping_of(const Ecs__ContainerDefinition *container, uint32_t port,
                                          bool udp)
{
    for (size_t i = 0; i < container->n_port_mappings; i++) {
        const Ecs__PortMapping *mapping = container->port_mappings[i];
        uint32_t first, count;

        if (udp == (mapping->has_protocol &&
                    mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp) &&
            task_definition_ports(mapping, &first, &count) == 0 && port - first < count)
            return mapping;
    }
    return NULL;
}

/* In bridge mode only mapped ports reach the container, and a target has a single host port. */
static int check_udp_mappings(struct apply *a, const Ecs__LoadBalancer *balancer,
                              const Ecs__PortMapping *tcp, const Ecs__PortMapping *udp)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = table_target_group_by_arn(a->txn, balancer->target_group_arn, &group);

    if (r != 0 || !protocol_has_udp(group->spec->protocol))
        return r < 0 ? err_up(r) : 0;
    if (!udp)
        return apply_refuse(
            a, INVALID,
            "The container %.255s must map port %d with the protocol udp for a %s target group.",
            balancer->container_name, balancer->container_port, group->spec->protocol);
    if (protocol_has_tcp(group->spec->protocol) &&
        (!tcp || tcp->host_port == 0 || tcp->host_port != udp->host_port))
        return apply_refuse(
            a, INVALID,
            "The container %.255s must map port %d to the same fixed hostPort for tcp and udp for "
            "a TCP_UDP target group, or use the awsvpc network mode.",
            balancer->container_name, balancer->container_port);
    return 0;
}

static int check_container(struct apply *a, const Ecs__LoadBalancer *balancer,
                           const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];
        const Ecs__PortMapping *tcp, *udp;

        if (!container->name || strcmp(container->name, balancer->container_name) != 0)
            continue;
        tcp = mapping_of(container, (uint32_t)balancer->container_port, false);
        udp = mapping_of(container, (uint32_t)balancer->container_port, true);
        if (tcp || udp)
            return text_equals(network_mode(spec), "bridge")
                       ? out_up(check_udp_mappings(a, balancer, tcp, udp))
                       : 0;
        return apply_refuse(a, INVALID,
                            "The container %.255s did not have a container port %d defined.",
                            balancer->container_name, balancer->container_port);
    }
    return apply_refuse(a, INVALID, "The container %.255s does not exist in the task definition.",
                        balancer->container_name);
}

/* ECS's limit applies unless all groups are CHECKED_BY_TASK, which ECS does not have. */
static int check_balancer_count(struct apply *a, struct load_balancers balancers)
{
    for (size_t i = 0; balancers.count > LIMIT_LOAD_BALANCERS && i < balancers.count; i++) {
        scope(target_group_record_free) State__TargetGroup *group = NULL;
        const char *arn = balancers.items[i]->target_group_arn;
        int r = arn ? table_target_group_by_arn(a->txn, arn, &group) : TABLE_ABSENT;

        if (r < 0)
            return err_up(r);
        if (r > 0 || !group_is_checked_by_task(group))
            return apply_refuse(a, INVALID, "loadBalancers cannot have more than %u elements.",
                                LIMIT_LOAD_BALANCERS);
    }
    return 0;
}

static int check_role(struct apply *a, const Ecs__AdvancedConfiguration *advanced)
{
    return advanced ? out_up(service_role_require(
                          a, (struct role_use){advanced->role_arn, access_listener_rules, advanced,
                                               .service = ECS_PRINCIPAL}))
                    : 0;
}

int load_balancers_check(struct apply *a, struct load_balancers balancers,
                         const State__TaskDefinition *definition)
{
    int r;

    if (!definition->spec || apply_is_before(a, LEVEL_LOAD_BALANCERS))
        return 0;
    r = check_balancer_count(a, balancers);
    for (size_t i = 0; i < balancers.count && r == 0; i++) {
        if (!balancers.items[i]->target_group_arn || !balancers.items[i]->container_name)
            return apply_refuse(a, INVALID,
                                "A load balancer needs a target group and a container.");
        r = check_groups(a, balancers.items[i], definition->spec);
        if (r == 0)
            r = check_container(a, balancers.items[i], definition->spec);
        if (r == 0)
            r = check_role(a, balancers.items[i]->advanced_configuration);
    }
    return out_up(r);
}

/* Return ECS's name for the strategy, or NULL for a rolling deployment. */
static const char *shifting_strategy(const Ecs__DeploymentConfiguration *configuration)
{
    if (!configuration || !configuration->has_strategy)
        return NULL;
    switch (configuration->strategy) {
    case ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN:
        return "blue/green";
    case ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR:
        return "linear";
    case ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY:
        return "canary";
    default:
        return NULL;
    }
}

int load_balancers_check_strategy(struct apply *a, struct load_balancers balancers,
                                  const Ecs__DeploymentConfiguration *configuration)
{
    const char *strategy = shifting_strategy(configuration);

    for (size_t i = 0; strategy && i < balancers.count; i++)
        if (!balancers.items[i]->advanced_configuration)
            return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLIENT,
                                "advancedConfiguration field is required for all loadBalancers "
                                "when using the %s deployment strategy",
                                strategy);
    return 0;
}

/* ---- updates */

bool load_balancers_same_group(const char *one, const char *other)
{
    struct balancing_arn left = balancing_arn_parse(one), right = balancing_arn_parse(other);

    return left.kind == BALANCING_GROUP && right.kind == BALANCING_GROUP &&
           strcmp(left.name, right.name) == 0 && strcmp(left.id, right.id) == 0;
}

/* If the update drops advancedConfiguration and names only this load balancer's other group, return
 * the group that has the service's tasks (borrowed). Otherwise return NULL. */
static const char *abandoned_group(const State__ServiceRevision *revision, size_t at,
                                   struct load_balancers balancers)
{
    const Ecs__LoadBalancer *current = load_balancers_of_revision(revision).items[at];
    const char *group = load_balancers_group(revision, at);

    for (size_t i = 0; current->advanced_configuration && i < balancers.count; i++)
        if (!balancers.items[i]->advanced_configuration &&
            !load_balancers_same_group(balancers.items[i]->target_group_arn, group) &&
            (load_balancers_same_group(balancers.items[i]->target_group_arn,
                                       current->target_group_arn) ||
             load_balancers_same_group(
                 balancers.items[i]->target_group_arn,
                 current->advanced_configuration->alternate_target_group_arn)))
            return group;
    return NULL;
}

/* Without advancedConfiguration the rules no longer change, so new tasks must join the group that
 * requests go to. */
static int check_keeps_group(struct apply *a, const State__Service *service,
                             struct load_balancers balancers)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    struct loaded *primary;
    struct shift_source source;
    int r = shift_source_find(a, service, &source);

    if (r == 0)
        r = load_deployment(a, service->seq, service->primary_deployment_seq, &primary);
    if (r == 0 && primary->deployment->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED)
        source.seq = service->primary_deployment_seq;
    if (r >= 0)
        r = table_service_revision(a->txn, service->seq, source.seq, &revision);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    for (size_t i = 0; i < load_balancers_of_revision(revision).count; i++) {
        const char *group = abandoned_group(revision, i, balancers);

        if (group)
            return apply_refuse(a, INVALID,
                                "Without advancedConfiguration the service stays in the target "
                                "group that has its traffic now: specify %.300s.",
                                group);
    }
    return 0;
}

int load_balancers_check_update(struct apply *a, const State__Service *service,
                                const Ecs__UpdateServiceRequest *request)
{
    const Ecs__CreateServiceRequest *spec = service->spec;
    struct load_balancers after = load_balancers_after(spec, request);
    const Ecs__DeploymentConfiguration *before = spec ? spec->deployment_configuration : NULL;
    const Ecs__DeploymentConfiguration *requested = request->deployment_configuration;
    int r;

    if (request->has_health_check_grace_period_seconds && after.count == 0 &&
        !service_is_external(spec))
        return apply_refuse(
            a, INVALID,
            "Health check grace period is only valid for services configured to use "
            "load balancers");
    r = load_balancers_check_strategy(a, after,
                                      requested && requested->has_strategy ? requested : before);
    if (r == 0 && request->n_load_balancers > 0)
        r = check_keeps_group(a, service, after);
    return out_up(r);
}

/* ---- tracking a target group's services */

/* Sorted sequence numbers, without duplicates. */
struct seqs {
    uint64_t *items;
    size_t count;
};

static void seqs_add(struct seqs *seqs, uint64_t seq)
{
    size_t at = 0;

    while (at < seqs->count && seqs->items[at] < seq)
        at++;
    if (at < seqs->count && seqs->items[at] == seq)
        return;
    seqs->items = mem_resize(seqs->items, seqs->count + 1, sizeof *seqs->items);
    memmove(seqs->items + at + 1, seqs->items + at, (seqs->count - at) * sizeof *seqs->items);
    seqs->items[at] = seq;
    seqs->count++;
}

static void seqs_drop(struct seqs *seqs, uint64_t seq)
{
    size_t kept = 0;

    for (size_t i = 0; i < seqs->count; i++)
        if (seqs->items[i] != seq)
            seqs->items[kept++] = seqs->items[i];
    seqs->count = kept;
}

static bool seqs_have(const struct seqs *seqs, uint64_t seq)
{
    for (size_t i = 0; i < seqs->count; i++)
        if (seqs->items[i] == seq)
            return true;
    return false;
}

struct group_scan {
    struct apply *a;
    struct seqs groups;
};

static int each_deployment(void *context, const State__Deployment *deployment)
{
    struct group_scan *group_scan = context;
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    struct load_balancers balancers;
    int r = table_service_revision(group_scan->a->txn, deployment->service_seq, deployment->seq,
                                   &revision);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    balancers = load_balancers_of_revision(revision);
    for (size_t i = 0; i < balancers.count; i++) {
        scope(target_group_record_free) State__TargetGroup *group = NULL;

        r = table_target_group_by_arn(group_scan->a->txn, load_balancers_group(revision, i),
                                      &group);
        if (r < 0)
            return err_up(r);
        if (r == 0)
            seqs_add(&group_scan->groups, group->seq);
    }
    return 0;
}

/* Update a target group's list of services with `update`. */
static int update_group_services(struct apply *a, uint64_t group_seq, uint64_t service_seq,
                                 void (*update)(struct seqs *seqs, uint64_t seq))
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = table_get(a->txn, &target_group_table, key_number(group_seq), &group);
    struct seqs seqs;

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    seqs = (struct seqs){group->service_seqs, group->n_service_seqs};
    update(&seqs, service_seq);
    group->service_seqs = seqs.items;
    group->n_service_seqs = seqs.count;
    return err_up(table_put_target_group(a->txn, group));
}

/* A deployment's tasks stay targets as long as they exist, whatever load balancers the service has
 * now. */
static int find_groups(struct apply *a, const State__Service *service, struct seqs *out)
{
    struct group_scan group_scan = {.a = a};
    int r = 0;

    if (service->status != STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        r = table_deployments(a->txn, service->seq, each_deployment, &group_scan);
    *out = group_scan.groups;
    return err_up(r);
}

/* An Express service's target group is deleted with it, unless the group is still in use. */
static int remove_own_group(struct apply *a, const State__Service *service, uint64_t group_seq)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    char name[BALANCING_NAME_CHARS + 1];
    int r = table_get(a->txn, &target_group_table, key_number(group_seq), &group);

    if (r == 0)
        r = table_cluster(a->txn, service->cluster_seq, &cluster);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    express_name(cluster->name, service->name, name);
    if (group->n_service_seqs > 0 || group->load_balancer_seq != 0 ||
        strcmp(group->spec->name, name) != 0)
        return 0;
    return err_up(table_del_target_group(a->txn, group));
}

static int leave_group(struct apply *a, const State__Service *service, uint64_t group_seq)
{
    int r = update_group_services(a, group_seq, service->seq, seqs_drop);

    if (r < 0 || service->status != STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return err_up(r);
    return err_up(remove_own_group(a, service, group_seq));
}

int service_join_groups(struct apply *a, struct loaded *service)
{
    State__Service *record = service->service;
    struct seqs before = {record->target_group_seqs, record->n_target_group_seqs}, after;
    int r;

    if (before.count == 0 && !service_is_external(record->spec) &&
        (!record->spec || record->spec->n_load_balancers == 0))
        return 0;
    r = find_groups(a, record, &after);
    for (size_t i = 0; i < before.count && r == 0; i++)
        if (!seqs_have(&after, before.items[i]))
            r = leave_group(a, record, before.items[i]);
    for (size_t i = 0; i < after.count && r == 0; i++)
        if (!seqs_have(&before, after.items[i]))
            r = update_group_services(a, after.items[i], record->seq, seqs_add);
    free(before.items);
    record->target_group_seqs = after.items;
    record->n_target_group_seqs = after.count;
    return err_up(r);
}
