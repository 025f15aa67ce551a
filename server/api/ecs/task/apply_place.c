/* Places a task on a worker, after a final capacity check. */
#include <errno.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ecs/cluster/capacity_strategy.h"
#include "server/api/ecs/task/apply.h"
#include "server/api/ecs/task/tied.h"
#include "server/api/hooks.h"
#include "server/api/operator/tables.h"
#include "server/api/state/tables_write.h"
#include "server/model/arn/arn.h"
#include "server/model/task/quantity.h"
#include "server/model/task/task_override.h"

static bool port_is_taken(const State__WorkerUsage *usage, const State__Port *port)
{
    for (size_t i = 0; i < usage->n_ports; i++)
        if (usage->ports[i]->number == port->number && !usage->ports[i]->udp == !port->udp)
            return true;
    return false;
}

static const char *shortage_reason(const char *resource_name)
{
    if (strcmp(resource_name, QUANTITY_ENI) == 0)
        return "RESOURCE:ENI";
    return strcmp(resource_name, "GPU") == 0 ? "RESOURCE:GPU" : "RESOURCE:ACCELERATOR";
}

/* Return ECS's failure reason if the worker is short of a countable resource such as GPUs, or
 * NULL. */
static const char *resource_shortage(const State__Worker *worker, const State__WorkerUsage *usage,
                                     const State__TaskDefinition *definition)
{
    for (size_t i = 0; i < definition->n_resources; i++) {
        const State__Quantity *need = definition->resources[i];
        uint64_t used = quantity_of(usage->resources, usage->n_resources, need->name);

        if (used + need->count >
            quantity_offered(worker->resources, worker->n_resources, need->name))
            return shortage_reason(need->name);
    }
    return NULL;
}

/* Return ECS's failure reason if the task does not fit on the worker, or NULL. */
static const char *capacity_refusal(const State__Worker *worker, const State__WorkerUsage *usage,
                                    const State__TaskDefinition *definition)
{
    if ((uint64_t)usage->cpu + definition->cpu > worker->cpu)
        return "RESOURCE:CPU";
    if ((uint64_t)usage->memory + definition->memory > worker->memory)
        return "RESOURCE:MEMORY";
    for (size_t i = 0; i < definition->n_host_ports; i++)
        if (port_is_taken(usage, definition->host_ports[i]))
            return "RESOURCE:PORTS";
    return resource_shortage(worker, usage, definition);
}

/* Refuse tasks in a closed zone. */
static int check_zone(struct apply *a, const char *zone, const char **out_refusal)
{
    State__ZoneStatus status;
    int r = table_zone_status(a->txn, zone, &status);

    if (r < 0)
        return err_up(r);
    if (status != STATE__ZONE_STATUS__ZONE_OPEN)
        *out_refusal = "AGENT";
    return 0;
}

static bool serves_cluster(struct apply *a, const State__Worker *worker, uint64_t cluster_seq)
{
    return worker->cluster_seq == cluster_seq || (provider_is_fargate(worker->capacity_provider) &&
                                                  !apply_is_before(a, LEVEL_SHARED_FARGATE));
}

/* Check the worker. If the placement is accepted, *out is the worker's record, valid until the
 * command ends. */
static int check_worker(struct apply *a, const struct placing *placing,
                        const Command__Placement *placement, const State__Worker **out,
                        const char **out_refusal)
{
    const State__Worker *worker;
    struct loaded *usage;
    bool resumes;
    int r = read_worker(a, placement->worker_seq, &worker);

    *out_refusal = "AGENT";
    if (r == TABLE_ABSENT)
        return 0;
    if (r < 0)
        return err_up(r);
    if (!serves_cluster(a, worker, placing->cluster_seq))
        return 0;
    r = load_usage(a, worker->seq, &usage);
    if (r == 0)
        r = tied_resumes(a, placing, placement, worker, &resumes);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!usage->usage->connected ||
        (worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE && !resumes))
        return 0;
    *out = worker;
    *out_refusal = capacity_refusal(worker, usage->usage, placing->definition);
    if (!*out_refusal)
        *out_refusal = attaching_refusal(placing->attaching, worker);
    return *out_refusal ? 0 : err_up(check_zone(a, worker->zone, out_refusal));
}

/* Refuse a task id that is already in use, which means that the placement is a duplicate. */
static int check_id(struct apply *a, const char *task_id, const char **out_refusal)
{
    uint64_t seq;
    int r;

    *out_refusal = NULL;
    if (!id_is_valid(task_id)) {
        *out_refusal = "AGENT";
        return 0;
    }
    r = table_task_seq(a->txn, task_id, &seq);
    if (r < 0)
        return err_up(r);
    if (r == 0)
        *out_refusal = "AGENT";
    return 0;
}

/* Fill `out` with the definition's countable resources that the worker tracks, and return their
 * number. */
static size_t select_resources(const State__Worker *worker, const State__TaskDefinition *definition,
                               State__Quantity **out)
{
    size_t count = 0;

    for (size_t i = 0; i < definition->n_resources; i++)
        if (quantity_of(worker->resources, worker->n_resources, definition->resources[i]->name))
            out[count++] = definition->resources[i];
    return count;
}

static int create_task(struct apply *a, const struct placing *placing,
                       const Command__Placement *placement, const State__Worker *worker)
{
    const State__TaskDefinition *definition = placing->definition;
    State__TaskStatus status = STATE__TASK_STATUS__INIT;
    State__Task task = STATE__TASK__INIT;
    const char *provider = NULL;
    int r = apply_next_seq(a, COUNTER_TASK, &task.seq);

    if (r == 0)
        r = strategy_provider_of(a->txn, placing->strategy, worker->capacity_provider, &provider);
    if (r < 0)
        return err_up(r);
    if (provider)
        task.capacity_provider = (char *)provider;
    task.id = placement->task_id;
    task.cluster_seq = placing->cluster_seq;
    task.worker_seq = placement->worker_seq;
    task.service_seq = placing->service_seq;
    task.deployment_seq = placing->deployment_seq;
    task.family = definition->family;
    task.revision = definition->revision;
    task.cpu = definition->cpu;
    task.memory = definition->memory;
    task.host_ports = definition->host_ports;
    task.n_host_ports = definition->n_host_ports;
    task.resources = mem_new_array(State__Quantity *, definition->n_resources);
    task.n_resources = select_resources(worker, definition, task.resources);
    task.created_ms = a->now_ms;
    task.enable_execute_command = placing->enable_execute_command;
    task.external = placing->external;
    task.member = placement->member;
    task.lease_ms = placing->lease_ms;
    task.group = (char *)placing->group;
    task.started_by = (char *)placing->started_by;
    task.overrides = placing->overrides;
    task.tags = placing->tags;
    task.n_tags = placing->tag_count;
    attaching_assign(placing->attaching, worker, &task);
    status.state = STATE__TASK_STATE__TASK_PENDING;
    r = task.member && task.attachment ? HOOKS_CALL(member_attaching, a, &task, task.attachment)
                                       : 0;
    if (r == 0)
        r = task_add(a, &task, &status);
    if (r == 0)
        r = tied_place(a, placing, &task, worker);
    message_free((ProtobufCMessage *)task.attachment);
    free(task.resources);
    return err_up(r);
}

static bool has_container(const State__TaskDefinition *definition, const char *name)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = definition->spec;

    for (size_t i = 0; spec && name && i < spec->n_container_definitions; i++)
        if (spec->container_definitions[i]->name &&
            strcmp(spec->container_definitions[i]->name, name) == 0)
            return true;
    return false;
}

int placing_override(struct apply *a, const Ecs__TaskOverride *overrides,
                     State__TaskDefinition *definition)
{
    for (size_t i = 0; overrides && i < overrides->n_container_overrides; i++) {
        const char *name = overrides->container_overrides[i]->name;

        if (!has_container(definition, name))
            return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                "Override for container named %.64s is not a container in the "
                                "TaskDefinition.",
                                name ? name : "");
    }
    if (task_override_sizes(definition, overrides) != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Invalid 'cpu' or 'memory' setting for task.");
    return 0;
}

int placing_choose_tags(struct apply *a, const State__Cluster *cluster,
                        const State__TaskDefinition *definition, struct requested_tags asked,
                        struct task_tags *out)
{
    task_tags_add(out, asked.count, asked.tags);
    if (asked.propagate && definition->spec)
        task_tags_add(out, definition->spec->n_tags, definition->spec->tags);
    if (out->count > LIMIT_TAGS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Tags can have at most %u items, with those of the task definition.",
                            LIMIT_TAGS);
    if (asked.manage)
        task_tags_add_managed(out, cluster->name, NULL);
    return 0;
}

int place_task(struct apply *a, const struct placing *placing, const Command__Placement *placement,
               const char **out_refusal)
{
    const State__Worker *worker = NULL;
    int r = check_id(a, placement->task_id, out_refusal);

    if (r == 0 && !*out_refusal)
        r = check_worker(a, placing, placement, &worker, out_refusal);
    if (r == 0 && !*out_refusal)
        r = tied_check(a, placing, placement, worker, out_refusal);
    if (r < 0)
        return err_up(r);
    if (*out_refusal)
        return 0;
    r = create_task(a, placing, placement, worker);
    if (r < 0)
        return err_up(r);
    apply_result_task(a, placement->task_id);
    return 0;
}
