/*
 * Builds ECS's description of a task: its spec, state and worker, and each container of its
 * definition with what the worker reported about it.
 */
#include <string.h>

#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/render.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/provider.h"
#include "server/model/task/task_network.h"
#include "server/model/task/task_phase.h"
#include "server/model/task/task_state.h"

/* The records that one task description is built from. */
struct sources {
    const char *cluster_name;
    State__Task *task; /* `task` and `status` are borrowed. */
    const State__TaskStatus *status;
    State__Worker *worker;                   /* NULL if the worker was removed. */
    State__WorkerUsage *usage;               /* NULL if the worker was removed. */
    const State__TaskDefinition *definition; /* Borrowed. NULL if it does not exist. */
    bool role_missing;                       /* The task names a role that does not exist. */
};

static void sources_fini(struct sources *from)
{
    worker_record_free(from->worker);
    worker_usage_record_free(from->usage);
}

static char *state_text(State__TaskState state)
{
    const char *name = task_state_name(state);

    return mem_string(name ? name : "UNKNOWN"); /* Written by a newer release. */
}

static char *copy_unless_empty(const char *text)
{
    return text && *text ? mem_string(text) : NULL;
}

/* ---- the task's own network interface (an ENI in ECS) */

static bool has_address(const struct sources *from)
{
    return from->definition && from->definition->spec && task_has_address(from->definition->spec);
}

/* Takes ownership of `value`. */
static void add_detail(Ecs__Attachment *attachment, const char *name, char *value)
{
    Ecs__KeyValuePair *detail = mem_new(Ecs__KeyValuePair);

    ecs__key_value_pair__init(detail);
    detail->name = mem_string(name);
    detail->value = value;
    ADD(attachment, details, detail);
}

static void add_attachment(Ecs__Task *task, const struct sources *from)
{
    const State__NetworkInterface *interface = from->status->interface;
    bool stopped = from->status->state == STATE__TASK_STATE__TASK_STOPPED;
    Ecs__Attachment *attachment = mem_new(Ecs__Attachment);

    ecs__attachment__init(attachment);
    attachment->id = task_attachment_id(from->task->id);
    attachment->type = mem_string("ElasticNetworkInterface");
    attachment->status = mem_string(stopped ? "DELETED" : interface ? "ATTACHED" : "PRECREATED");
    if (from->task->attachment && !(from->task->subnet_by_name && from->worker))
        add_detail(attachment, "subnetId", mem_string(from->task->attachment->subnet_id));
    else if (from->worker)
        add_detail(attachment, "subnetId", subnet_of_zone(from->worker->zone));
    if (interface) {
        add_detail(attachment, "networkInterfaceId", mem_format("eni-%.17s", from->task->id));
        add_detail(attachment, "macAddress", mem_string(interface->mac));
        add_detail(attachment, "privateIPv4Address", mem_string(interface->address));
    }
    if (interface && *interface->ipv6_address)
        add_detail(attachment, "ipv6Address", mem_string(interface->ipv6_address));
    ADD(task, attachments, attachment);
}

static void add_interface(Ecs__Container *container, const struct sources *from)
{
    Ecs__NetworkInterface *interface = mem_new(Ecs__NetworkInterface);

    ecs__network_interface__init(interface);
    interface->attachment_id = task_attachment_id(from->task->id);
    interface->private_ipv4_address = mem_string(from->status->interface->address);
    interface->ipv6_address = copy_unless_empty(from->status->interface->ipv6_address);
    ADD(container, network_interfaces, interface);
}

/* ---- containers */

static Ecs__HealthStatus__Value health_status(State__HealthState health)
{
    switch (health) {
    case STATE__HEALTH_STATE__HEALTH_HEALTHY:
        return ECS__HEALTH_STATUS__VALUE__HEALTHY;
    case STATE__HEALTH_STATE__HEALTH_UNHEALTHY:
        return ECS__HEALTH_STATUS__VALUE__UNHEALTHY;
    default:
        return ECS__HEALTH_STATUS__VALUE__UNKNOWN;
    }
}

static const State__Container *find_reported(const State__TaskStatus *status, const char *name)
{
    for (size_t i = 0; i < status->n_containers; i++) {
        if (strcmp(status->containers[i]->name, name) == 0)
            return status->containers[i];
    }
    return NULL;
}

static char *range_text(uint32_t first, uint32_t count)
{
    return mem_format("%u-%u", first, first + count - 1);
}

static Ecs__NetworkBinding *binding_message(const State__Binding *binding)
{
    Ecs__NetworkBinding *message = mem_new(Ecs__NetworkBinding);

    ecs__network_binding__init(message);
    message->bind_ip = copy_unless_empty(binding->address);
    if (binding->count > 1) {
        message->container_port_range = range_text(binding->container_port, binding->count);
        message->host_port_range = range_text(binding->host_port, binding->count);
    } else {
        SET(message, container_port, as_count(binding->container_port));
        SET(message, host_port, as_count(binding->host_port));
    }
    SET(message, protocol,
        binding->udp ? ECS__TRANSPORT_PROTOCOL__VALUE__udp : ECS__TRANSPORT_PROTOCOL__VALUE__tcp);
    return message;
}

/* A task with its own address binds no host ports, unless its public address is the worker's, or it
 * has HOST_PORTS_LABEL. */
static bool is_on_host(const struct sources *from, const State__Binding *binding)
{
    const State__NetworkInterface *interface = from->status->interface;

    if (!has_address(from))
        return true;
    return interface && from->worker &&
           (text_equals(interface->public_address, from->worker->address) ||
            (definition_has_label(from->definition->spec, HOST_PORTS_LABEL) &&
             text_equals(binding->address, from->worker->address) &&
             !text_equals(binding->address, interface->address)));
}

/* Add what the worker reported. */
static void add_reported(Ecs__Container *container, const State__Container *reported,
                         const struct sources *from)
{
    container->last_status = state_text(reported->state);
    container->reason = copy_unless_empty(reported->reason);
    container->runtime_id = copy_unless_empty(reported->runtime_id);
    container->image_digest = copy_unless_empty(reported->image_digest);
    for (size_t i = 0; i < reported->n_gpu_ids; i++)
        ADD(container, gpu_ids, mem_string(reported->gpu_ids[i]));
    if (reported->has_exit_code)
        SET(container, exit_code, reported->exit_code);
    for (size_t i = 0; i < reported->n_bindings; i++)
        if (is_on_host(from, reported->bindings[i]))
            ADD(container, network_bindings, binding_message(reported->bindings[i]));
}

/* Tools wait for this agent before they call ExecuteCommand. */
static void add_managed_agent(Ecs__Container *container)
{
    Ecs__ManagedAgent *agent = mem_new(Ecs__ManagedAgent);

    ecs__managed_agent__init(agent);
    SET(agent, name, ECS__MANAGED_AGENT_NAME__VALUE__ExecuteCommandAgent);
    agent->last_status = mem_string(container->last_status);
    ADD(container, managed_agents, agent);
}

static Ecs__Container *container_message(struct render *render, const struct sources *from,
                                         const char *name)
{
    const State__Container *reported = find_reported(from->status, name);
    bool stopped = from->status->state == STATE__TASK_STATE__TASK_STOPPED;
    Ecs__Container *container = mem_new(Ecs__Container);

    ecs__container__init(container);
    container->container_arn =
        arn_container(render->settings, from->cluster_name, from->task->id, name);
    container->task_arn = arn_task(render->settings, from->cluster_name, from->task->id);
    container->name = mem_string(name);
    SET(container, health_status,
        health_status(reported ? reported->health : STATE__HEALTH_STATE__HEALTH_NONE));
    if (reported)
        add_reported(container, reported, from);
    else
        container->last_status = mem_string(stopped ? "STOPPED" : "PENDING");
    if (has_address(from) && from->status->interface)
        add_interface(container, from);
    if (from->task->enable_execute_command)
        add_managed_agent(container);
    return container;
}

static void add_sizes(Ecs__Container *container, const Ecs__ContainerDefinition *definition)
{
    container->image = mem_string(definition->image);
    container->cpu = mem_format("%d", definition->has_cpu ? definition->cpu : 0);
    if (definition->has_memory)
        container->memory = mem_format("%d", definition->memory);
    if (definition->has_memory_reservation)
        container->memory_reservation = mem_format("%d", definition->memory_reservation);
}

static void add_containers(struct render *render, Ecs__Task *task, const struct sources *from)
{
    const Ecs__RegisterTaskDefinitionRequest *spec =
        from->definition ? from->definition->spec : NULL;

    for (size_t i = 0; spec && i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *definition = spec->container_definitions[i];
        Ecs__Container *container;

        if (!definition->name)
            continue;
        container = container_message(render, from, definition->name);
        add_sizes(container, definition);
        ADD(task, containers, container);
    }
}

/* ---- overrides: those passed to RunTask, plus an entry for each container */

static bool has_override(const Ecs__TaskOverride *overrides, const char *name)
{
    for (size_t i = 0; i < overrides->n_container_overrides; i++) {
        const char *other = overrides->container_overrides[i]->name;

        if (other && strcmp(other, name) == 0)
            return true;
    }
    return false;
}

static void add_overrides(Ecs__Task *task, struct sources *from)
{
    Ecs__TaskOverride *overrides = steal(from->task->overrides);

    if (!overrides) {
        overrides = mem_new(Ecs__TaskOverride);
        ecs__task_override__init(overrides);
    }
    for (size_t i = 0; i < task->n_containers; i++) {
        const char *name = task->containers[i]->name;

        if (!has_override(overrides, name)) {
            Ecs__ContainerOverride *override = mem_new(Ecs__ContainerOverride);

            ecs__container_override__init(override);
            override->name = mem_string(name);
            ADD(overrides, container_overrides, override);
        }
    }
    task->overrides = overrides;
}

/* ---- the rest */

Ecs__LaunchType__Value render_launch_type(const State__Task *task, const State__Worker *worker)
{
    if (worker && provider_is_fargate(worker->capacity_provider))
        return ECS__LAUNCH_TYPE__VALUE__FARGATE;
    return task->external ? ECS__LAUNCH_TYPE__VALUE__EXTERNAL : ECS__LAUNCH_TYPE__VALUE__EC2;
}

static void add_attribute(Ecs__Task *task, const char *name, const char *value)
{
    Ecs__Attribute *attribute = mem_new(Ecs__Attribute);

    ecs__attribute__init(attribute);
    attribute->name = mem_string(name);
    attribute->value = mem_string(value);
    ADD(task, attributes, attribute);
}

static void add_placement(struct render *render, Ecs__Task *task, const struct sources *from)
{
    const char *architecture;
    bool connected = from->usage && from->usage->connected;

    SET(task, connectivity,
        connected ? ECS__CONNECTIVITY__VALUE__CONNECTED : ECS__CONNECTIVITY__VALUE__DISCONNECTED);
    SET(task, launch_type, render_launch_type(from->task, from->worker));
    if (!from->worker)
        return;
    if (provider_is_fargate(from->worker->capacity_provider)) {
        task->platform_version = mem_string("1.4.0");
        task->platform_family = mem_string("Linux");
    } else {
        task->container_instance_arn =
            arn_container_instance(render->settings, from->cluster_name, from->worker->id);
    }
    task->availability_zone = copy_unless_empty(from->worker->zone);
    architecture = render_attribute(from->worker, "ecs.cpu-architecture");
    if (architecture)
        add_attribute(task, "ecs.cpu-architecture", architecture);
}

static void add_identity(struct render *render, Ecs__Task *task, const State__Task *record,
                         const char *cluster_name)
{
    task->task_arn = arn_task(render->settings, cluster_name, record->id);
    task->cluster_arn = arn_cluster(render->settings, cluster_name);
    task->task_definition_arn =
        arn_task_definition(render->settings, record->family, record->revision);
    task->cpu = mem_format("%u", record->cpu);
    task->memory = mem_format("%u", record->memory);
    task->group = copy_unless_empty(record->group);
    task->started_by = copy_unless_empty(record->started_by);
    task->capacity_provider_name = copy_unless_empty(record->capacity_provider);
    SET(task, enable_execute_command, record->enable_execute_command);
    SET_TIME(task, created_at, record->created_ms);
}

static void add_status(Ecs__Task *task, const State__TaskStatus *status)
{
    task->last_status = state_text(status->state);
    task->desired_status = mem_string(task_is_wanted(status) ? "RUNNING" : "STOPPED");
    task->stopped_reason = copy_unless_empty(status->stopped_reason);
    SET(task, health_status, health_status(status->health));
    SET(task, version, (int64_t)status->version);
    task->has_stop_code = stop_code_to_ecs(status->stop_code, &task->stop_code);
    SET_TIME(task, pull_started_at, status->pull_started_ms);
    SET_TIME(task, pull_stopped_at, status->pull_stopped_ms);
    SET_TIME(task, started_at, status->started_ms);
    SET_TIME(task, stopping_at, status->stopping_ms);
    SET_TIME(task, stopped_at, status->stopped_ms);
    SET_TIME(task, execution_stopped_at, status->execution_stopped_ms);
}

static Ecs__Task *task_message(struct render *render, struct sources *from)
{
    Ecs__Task *task = mem_new(Ecs__Task);

    ecs__task__init(task);
    add_identity(render, task, from->task, from->cluster_name);
    add_status(task, from->status);
    add_placement(render, task, from);
    if (from->role_missing) /* This explains to users why a program finds no credentials. */
        add_attribute(task, "cais.task-role", "is not there");
    add_containers(render, task, from);
    if (has_address(from))
        add_attachment(task, from);
    add_overrides(task, from);
    return task;
}

static int check_role_exists(struct render *render, struct sources *out)
{
    scope(identity_record_free) State__Identity *role = NULL;
    const char *requested =
        task_role_requested(out->task->overrides, out->definition ? out->definition->spec : NULL);
    int r = *requested ? task_role(render->txn, requested, &role) : 0;

    out->role_missing = r == TABLE_ABSENT;
    return r < 0 ? err_up(r) : 0;
}

/* Read the records related to a task. Any of them may be missing. */
static int sources_read(struct render *render, struct sources *out)
{
    int r = table_worker(render->txn, out->task->worker_seq, &out->worker);

    if (r >= 0)
        r = table_worker_usage(render->txn, out->task->worker_seq, &out->usage);
    if (r >= 0)
        r = render_definition(render, out->task->family, out->task->revision, &out->definition);
    return r < 0 ? err_up(r) : err_up(check_role_exists(render, out));
}

int render_task_as(struct render *render, const char *cluster_name, State__Task *task,
                   const State__TaskStatus *status, Ecs__Task **out)
{
    struct sources from = {.cluster_name = cluster_name, .task = task, .status = status};
    int r = sources_read(render, &from);

    if (r == 0)
        *out = task_message(render, &from);
    sources_fini(&from);
    return err_up(r);
}

int render_task(struct render *render, const char *cluster_name, uint64_t task_seq, bool tags,
                Ecs__Task **out)
{
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = table_task(render->txn, task_seq, &task);

    if (r == 0)
        r = table_task_status(render->txn, task_seq, &status);
    if (r == 0)
        r = render_task_as(render, cluster_name, task, status, out);
    if (r == 0 && tags)
        MOVE_LIST(*out, tags, task, tags);
    return r < 0 ? err_up(r) : 0;
}
