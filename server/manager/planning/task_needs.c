#include "server/manager/planning/task_needs.h"

#include <stdlib.h>

#include "proto/limits/ecs.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/channel.h"
#include "server/model/task/host_access.h"
#include "server/model/task/quantity.h"
#include "server/model/task/service_connect.h"
#include "server/model/task/task_network.h"
#include "server/model/task/task_requires.h"

struct view_quantity *quantities_of(State__Quantity *const *from, size_t count)
{
    struct view_quantity *quantities = mem_new_array(struct view_quantity, count);

    for (size_t i = 0; i < count; i++)
        quantities[i] = (struct view_quantity){.name = from[i]->name, .count = from[i]->count};
    return quantities;
}

struct view_quantity *worker_resources_of(const State__Worker *worker, size_t *out_count)
{
    struct view_quantity *resources = quantities_of(worker->resources, worker->n_resources);
    size_t count = worker->n_resources;

    if (quantity_of(worker->resources, count, QUANTITY_ENI) == 0) {
        resources = mem_resize(resources, count + 1, sizeof *resources);
        resources[count++] = (struct view_quantity){QUANTITY_ENI, UINT32_MAX};
    }
    *out_count = count;
    return resources;
}

struct view_port *ports_of(State__Port *const *from, size_t count)
{
    struct view_port *ports = mem_new_array(struct view_port, count);

    for (size_t i = 0; i < count; i++)
        ports[i] = (struct view_port){.number = (uint16_t)from[i]->number, .udp = from[i]->udp};
    return ports;
}

/* A worker that does not report its architecture matches any. */
static void add_architecture(struct buffer *out, const Ecs__RuntimePlatform *platform)
{
    if (platform && platform->has_cpu_architecture)
        buffer_append_format(
            out,
            "(attribute:ecs.cpu-architecture !exists || "
            "attribute:ecs.cpu-architecture == %s)",
            platform->cpu_architecture == ECS__CPUARCHITECTURE__VALUE__ARM64 ? "arm64" : "x86_64");
}

static void add_need(struct buffer *out, const struct task_requirement *need)
{
    buffer_append_format(out, "%sattribute:%s %s%s", out->len ? " && " : "", need->name,
                         need->value ? "== " : "exists", need->value ? need->value : "");
}

static void add_file_systems(struct buffer *out, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    struct efs_attributes needs;

    efs_attributes_of(spec, &needs);
    if (needs.count == 0)
        return;
    buffer_append_text(out, out->len ? " && (" : "(");
    for (size_t i = 0; i < needs.count; i++)
        buffer_append_format(out, "%sattribute:%s exists", i ? " && " : "", needs.names[i]);
    buffer_append_text(out, " || attribute:" EFS_ANY_ATTRIBUTE " exists)");
}

/* Zones are treated as attributes, so that the event names them if no worker fits. */
static void add_vpc_network(struct buffer *out, const struct vpc_choice *network)
{
    scope(text_free) char *zones = vpc_choice_expression(network);

    buffer_append_format(out,
                         "%s(attribute:" SECURITY_GROUPS_ATTRIBUTE
                         " exists || attribute:" LOOPBACK_TASKS_ATTRIBUTE " exists)",
                         out->len ? " && " : "");
    if (zones)
        buffer_append_format(out, " && (%s)", zones);
}

/* Call this last. Whatever does not fit in the query is left to the worker, which checks
 * everything. */
static void add_host_access(struct buffer *out, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    scope(host_items_fini) struct host_items requests = {0};

    host_access_requests(spec, &requests);
    for (size_t i = 0; i < requests.count; i++) {
        size_t before = out->len;

        buffer_append_text(out, before ? " && " : "");
        host_access_query(&requests.items[i], out);
        if (out->len > LIMIT_QUERY_CHARS) {
            out->len = before;
            return;
        }
    }
}

/* Return an expression for the attributes that the worker must have, or NULL if there are none. The
 * caller frees the result. */
static char *platform_of(const Ecs__RegisterTaskDefinitionRequest *spec,
                         const struct task_rules *placement)
{
    const struct task_requirement *needs[TASK_REQUIREMENTS_MAX];
    size_t count = task_definition_requires(spec, needs);
    scope(buffer_fini) struct buffer text = {0};

    add_architecture(&text, spec->runtime_platform);
    for (size_t i = 0; i < count; i++)
        add_need(&text, needs[i]);
    add_file_systems(&text, spec);
    if (placement->network && vpc_choice_is_custom(placement->network))
        add_vpc_network(&text, placement->network);
    if (placement->uses_service_connect)
        add_need(&text, &(struct task_requirement){.name = CONNECT_ATTRIBUTE});
    /* Workers have the channel and HOST_GATEWAY from the same version on. */
    if (placement->uses_channel ||
        host_gateway_is_used(spec->container_definitions, spec->n_container_definitions))
        add_need(&text, &(struct task_requirement){.name = CHANNEL_ATTRIBUTE});
    add_host_access(&text, spec);
    return text.len ? mem_string(buffer_text(&text)) : NULL;
}

/* A constraint without an expression matches no worker. */
static const char *text_of(const char *expression)
{
    return expression ? expression : "";
}

static void add_member_of_constraints(struct view_rules *rules,
                                      const Ecs__RegisterTaskDefinitionRequest *spec,
                                      const struct task_rules *placement, const char *subnets)
{
    const char **members = mem_new_array(const char *, spec->n_placement_constraints +
                                                           placement->constraint_count + 1);

    if (subnets)
        members[rules->member_count++] = subnets;
    for (size_t i = 0; i < spec->n_placement_constraints; i++)
        members[rules->member_count++] = text_of(spec->placement_constraints[i]->expression);
    for (size_t i = 0; i < placement->constraint_count; i++) {
        if (placement->constraints[i]->type ==
            ECS__PLACEMENT_CONSTRAINT_TYPE__VALUE__distinctInstance)
            rules->distinct = true;
        else
            members[rules->member_count++] = text_of(placement->constraints[i]->expression);
    }
    rules->members = members;
}

static enum view_strategy_kind kind_of(Ecs__PlacementStrategyType__Value type)
{
    switch (type) {
    case ECS__PLACEMENT_STRATEGY_TYPE__VALUE__spread:
        return VIEW_SPREAD;
    case ECS__PLACEMENT_STRATEGY_TYPE__VALUE__binpack:
        return VIEW_BINPACK;
    default:
        return VIEW_RANDOM;
    }
}

static void add_strategies(struct view_rules *rules, const struct task_rules *placement)
{
    struct view_strategy *strategies =
        mem_new_array(struct view_strategy, placement->strategy_count);

    for (size_t i = 0; i < placement->strategy_count; i++)
        strategies[i] = (struct view_strategy){
            .kind = kind_of(placement->strategies[i]->type),
            .field = placement->strategies[i]->field ? placement->strategies[i]->field : "",
        };
    rules->strategies = strategies;
    rules->strategy_count = placement->strategy_count;
}

void task_needs_init(struct task_needs *out, const State__TaskDefinition *definition,
                     const struct task_rules *rules)
{
    *out = (struct task_needs){
        .ports = ports_of(definition->host_ports, definition->n_host_ports),
        .port_count = definition->n_host_ports,
        .resources = quantities_of(definition->resources, definition->n_resources),
        .resource_count = definition->n_resources,
        .platform = platform_of(definition->spec, rules),
    };
    out->rules.platform = out->platform;
    if (rules->network)
        out->rules.subnets = out->subnets = vpc_choice_expression(rules->network);
    add_member_of_constraints(&out->rules, definition->spec, rules,
                              out->subnets && !vpc_choice_is_custom(rules->network) ? out->subnets
                                                                                    : NULL);
    add_strategies(&out->rules, rules);
}

void task_needs_fini(struct task_needs *needs)
{
    free(needs->ports);
    free(needs->resources);
    free(needs->platform);
    free(needs->subnets);
    free((void *)needs->rules.members);
    free((void *)needs->rules.strategies);
}
