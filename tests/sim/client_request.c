#include "tests/sim/client_request.h"

#include <stdlib.h>
#include <string.h>

#include "proto/operator.pb-c.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/base/text.h"

struct size {
    int32_t cpu, memory;
};

/* Return a task's resource needs. Among the families f1, f2, ..., which clients pick at random,
 * some are small, and some need so much CPU or memory that few fit on a worker. */
static struct size size_of(const struct sim_client_order *order)
{
    static const struct size drawn[] = {{256, 128}, {512, 128}, {2500, 256}, {256, 3000}};
    const char *family = order->family;
    int32_t scale = *family ? family[strlen(family) - 1] % 3 + 1 : 1;

    if (order->amount)
        return (struct size){(int32_t)order->amount, 128};
    if (family[0] == 'f' && family[1] >= '0' && family[1] <= '9')
        return drawn[family[1] % 4];
    return (struct size){scale * 256, 128};
}

/* Whether all tasks of a family write to one volume. */
static bool has_volume(const char *family)
{
    return !strncmp(family, "db", 2) || !strcmp(family, "f1") || !strcmp(family, "f4");
}

/* Return the name of a family's shared volume, or NULL. */
static const char *shared_volume_of(const char *family)
{
    static const char *const names[] = {"pg", "etcd", FACT_LOOSE_VOLUME, FACT_FAILOVER_VOLUME};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (text_starts_with(family, names[i]))
            return names[i];
    return NULL;
}

/* ---- requests */

enum { SERVED_PORT = 80 };

static void add_port(Ecs__ContainerDefinition *container)
{
    Ecs__PortMapping *mapping = mem_new(Ecs__PortMapping);

    ecs__port_mapping__init(mapping);
    mapping->has_container_port = true;
    mapping->container_port = SERVED_PORT;
    container->n_port_mappings = 1;
    container->port_mappings = mem_new_array(Ecs__PortMapping *, 1);
    container->port_mappings[0] = mapping;
}

static void add_shared_volume(Ecs__RegisterTaskDefinitionRequest *request,
                              Ecs__ContainerDefinition *container, const char *name)
{
    Ecs__MountPoint *point = (void *)message_new(&ecs__mount_point__descriptor);
    Ecs__Volume *volume = (void *)message_new(&ecs__volume__descriptor);

    volume->name = mem_string(name);
    volume->docker_volume_configuration =
        (void *)message_new(&ecs__docker_volume_configuration__descriptor);
    SET(volume->docker_volume_configuration, scope, ECS__SCOPE__VALUE__shared);
    ADD(request, volumes, volume);
    point->source_volume = mem_string(name);
    point->container_path = mem_string("/data");
    ADD(container, mount_points, point);
}

static ProtobufCMessage *register_definition(const struct sim_client_order *order)
{
    Ecs__RegisterTaskDefinitionRequest *request = mem_new(Ecs__RegisterTaskDefinitionRequest);
    Ecs__ContainerDefinition *container = mem_new(Ecs__ContainerDefinition);
    struct size size = size_of(order);

    ecs__register_task_definition_request__init(request);
    ecs__container_definition__init(container);
    container->name = mem_string("main");
    container->image = mem_string("main");
    container->has_cpu = container->has_memory = container->has_essential = 1;
    container->cpu = size.cpu;
    container->memory = size.memory;
    container->essential = 1;
    if (has_volume(order->family))
        container->working_directory = mem_format("/%s/", order->family);
    if (shared_volume_of(order->family))
        add_shared_volume(request, container, shared_volume_of(order->family));
    if (order->balanced)
        add_port(container);
    request->family = mem_string(order->family);
    request->n_container_definitions = 1;
    request->container_definitions = mem_new_array(Ecs__ContainerDefinition *, 1);
    request->container_definitions[0] = container;
    return &request->base;
}

static void add_tag(Ecs__CreateServiceRequest *request, const char *key, const char *value)
{
    Ecs__Tag *tag = mem_new(Ecs__Tag);

    ecs__tag__init(tag);
    tag->key = mem_string(key);
    tag->value = mem_string(value);
    request->tags = mem_resize(request->tags, request->n_tags + 1, sizeof(Ecs__Tag *));
    request->tags[request->n_tags++] = tag;
}

static void add_load_balancer(Ecs__CreateServiceRequest *request, const char *group_arn,
                              uint32_t grace_s)
{
    Ecs__LoadBalancer *balancer = mem_new(Ecs__LoadBalancer);

    ecs__load_balancer__init(balancer);
    balancer->target_group_arn = mem_string(group_arn);
    balancer->container_name = mem_string("main");
    balancer->has_container_port = true;
    balancer->container_port = SERVED_PORT;
    request->n_load_balancers = 1;
    request->load_balancers = mem_new_array(Ecs__LoadBalancer *, 1);
    request->load_balancers[0] = balancer;
    request->has_health_check_grace_period_seconds = grace_s > 0;
    request->health_check_grace_period_seconds = (int32_t)grace_s;
}

static ProtobufCMessage *create_service(const struct sim_client_order *order)
{
    Ecs__CreateServiceRequest *request = mem_new(Ecs__CreateServiceRequest);

    ecs__create_service_request__init(request);
    request->service_name = mem_string(order->name);
    request->task_definition = mem_string(order->family);
    request->has_desired_count = 1;
    request->desired_count = (int32_t)order->amount;
    if (order->no_rebalancing) {
        request->has_availability_zone_rebalancing = true;
        request->availability_zone_rebalancing =
            ECS__AVAILABILITY_ZONE_REBALANCING__VALUE__DISABLED;
    }
    /* This makes each creation distinct; identical requests would name the same service. */
    add_tag(request, "made-by", order->mark);
    if (order->lease_s) {
        scope(text_free) char *seconds = mem_format("%u", order->lease_s);

        add_tag(request, "cais:exclusive", "on");
        add_tag(request, "cais:lease", seconds);
    }
    if (order->failover_s) {
        scope(text_free) char *seconds = mem_format("%u", order->failover_s);

        add_tag(request, "cais:failover-after", seconds);
    }
    if (order->has_members)
        add_tag(request, "cais:members", "on");
    if (order->is_held)
        add_tag(request, "cais:volumes", "hold");
    else if (text_starts_with(order->family, FACT_LOOSE_VOLUME))
        add_tag(request, "cais:volumes", "prefer");
    if (*order->group)
        add_load_balancer(request, order->group, order->grace_s);
    return &request->base;
}

static ProtobufCMessage *update_service(const struct sim_client_order *order)
{
    Ecs__UpdateServiceRequest *request = mem_new(Ecs__UpdateServiceRequest);

    ecs__update_service_request__init(request);
    request->service = mem_string(order->name);
    if (order->operation == CLIENT_SCALE) {
        request->has_desired_count = 1;
        request->desired_count = (int32_t)order->amount;
    } else {
        request->task_definition = mem_string(order->family);
        request->has_force_new_deployment = request->force_new_deployment = 1;
    }
    return &request->base;
}

static ProtobufCMessage *delete_service(const struct sim_client_order *order)
{
    Ecs__DeleteServiceRequest *request = mem_new(Ecs__DeleteServiceRequest);

    ecs__delete_service_request__init(request);
    request->service = mem_string(order->name);
    request->has_force = 1;
    request->force = 1;
    return &request->base;
}

static ProtobufCMessage *run_task(const struct sim_client_order *order)
{
    Ecs__RunTaskRequest *request = mem_new(Ecs__RunTaskRequest);

    ecs__run_task_request__init(request);
    request->task_definition = mem_string(order->family);
    request->has_count = 1;
    request->count = (int32_t)order->amount;
    if (*order->token) {
        request->client_token = mem_string(order->token);
        request->started_by = mem_string(order->token);
    }
    return &request->base;
}

static ProtobufCMessage *stop_task(const struct sim_client_order *order)
{
    Ecs__StopTaskRequest *request = mem_new(Ecs__StopTaskRequest);

    ecs__stop_task_request__init(request);
    request->task = mem_string(order->task);
    return &request->base;
}

/* Drain a worker by name, as operators do. This and activate_worker() both become
 * UpdateContainerInstancesState. */
static ProtobufCMessage *drain_worker(const struct sim_client_order *order)
{
    Operator__DrainWorkerRequest *request = mem_new(Operator__DrainWorkerRequest);

    operator__drain_worker_request__init(request);
    request->name = mem_string(order->name);
    request->has_deadline_seconds = order->amount > 0;
    request->deadline_seconds = order->amount;
    return &request->base;
}

static ProtobufCMessage *activate_worker(const struct sim_client_order *order)
{
    Operator__ActivateWorkerRequest *request = mem_new(Operator__ActivateWorkerRequest);

    operator__activate_worker_request__init(request);
    request->name = mem_string(order->name);
    return &request->base;
}

static ProtobufCMessage *move_volume(const struct sim_client_order *order)
{
    Operator__MoveVolumeRequest *request = mem_new(Operator__MoveVolumeRequest);

    operator__move_volume_request__init(request);
    request->name = mem_string(order->name);
    request->worker = mem_string(order->worker);
    return &request->base;
}

static ProtobufCMessage *restore_volume(const struct sim_client_order *order)
{
    Operator__RestoreVolumeRequest *request = mem_new(Operator__RestoreVolumeRequest);

    operator__restore_volume_request__init(request);
    request->name = mem_string(order->name);
    request->has_gone = request->gone = order->is_gone;
    return &request->base;
}

/* ---- what a read sees */

static uint64_t desired_plus_one(const struct sim_request *ask,
                                 const Command__CommandResult *result, struct txn *txn)
{
    State__Cluster *cluster = NULL;
    State__Service *service = NULL;
    uint64_t seen = 0;

    (void)result;
    if (table_cluster_by_name(txn, "default", &cluster) == 0 &&
        table_service_by_name(txn, cluster->seq, ask->name, &service) == 0 &&
        service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        seen = service->desired_count + 1;
    if (cluster)
        state__cluster__free_unpacked(cluster, NULL);
    if (service)
        state__service__free_unpacked(service, NULL);
    return seen;
}

static uint64_t newest_revision(const struct sim_request *ask, const Command__CommandResult *result,
                                struct txn *txn)
{
    State__TaskDefinition *definition = NULL;
    uint64_t seen = 0;

    (void)result;
    if (table_task_definition_newest(txn, ask->name, &definition) != 0)
        return 0;
    seen = definition->revision;
    state__task_definition__free_unpacked(definition, NULL);
    return seen;
}

/* ---- the table of operations */

static const struct {
    const char *action;
    ProtobufCMessage *(*request)(const struct sim_client_order *order); /* NULL: a read. */
    uint64_t (*read_value)(const struct sim_request *ask, const Command__CommandResult *result,
                           struct txn *txn);
    enum fact_op op;
} operations[CLIENT_OPERATIONS] = {
    [CLIENT_REGISTER] = {"RegisterTaskDefinition", register_definition, NULL, OP_ADD},
    [CLIENT_CREATE] = {"CreateService", create_service, NULL, OP_CREATE},
    [CLIENT_SCALE] = {"UpdateService", update_service, NULL, OP_UPDATE},
    [CLIENT_DEPLOY] = {"UpdateService", update_service, NULL, OP_UPDATE},
    [CLIENT_DELETE] = {"DeleteService", delete_service, NULL, OP_DELETE},
    [CLIENT_RUN] = {"RunTask", run_task, NULL, OP_RUN},
    [CLIENT_STOP] = {"StopTask", stop_task, NULL, OP_GROW},
    [CLIENT_READ] = {"DescribeServices", NULL, desired_plus_one, OP_READ},
    [CLIENT_SEE] = {"DescribeTaskDefinition", NULL, newest_revision, OP_SEE},
    [CLIENT_DRAIN] = {"DrainWorker", drain_worker, NULL, OP_GROW},
    [CLIENT_ACTIVATE] = {"ActivateWorker", activate_worker, NULL, OP_GROW},
    [CLIENT_MOVE] = {"MoveVolume", move_volume, NULL, OP_GROW},
    [CLIENT_RESTORE] = {"RestoreVolume", restore_volume, NULL, OP_GROW},
    /* client_other.c builds the request. */
    [CLIENT_OTHER] = {"another service's", NULL, NULL, OP_GROW},
};

static bool is_about_family(const struct sim_client_order *order)
{
    return order->operation == CLIENT_REGISTER || order->operation == CLIENT_SEE;
}

static bool is_about_worker(const struct sim_client_order *order)
{
    return order->operation == CLIENT_DRAIN || order->operation == CLIENT_ACTIVATE ||
           order->operation == CLIENT_MOVE || order->operation == CLIENT_RESTORE;
}

struct sim_request *client_request_new(const struct sim_client_order *order)
{
    struct sim_request *ask = mem_new(struct sim_request);

    ask->action = operations[order->operation].action;
    ask->stale = order->stale;
    ask->extract = operations[order->operation].read_value;
    ask->write = operations[order->operation].request != NULL;
    if (ask->write)
        ask->request = operations[order->operation].request(order);
    snprintf(ask->name, sizeof ask->name, "%s",
             is_about_family(order) ? order->family : order->name);
    return ask;
}

const char *client_request_action(const struct sim_client_order *order)
{
    return operations[order->operation].action;
}

const char *client_request_object(const struct sim_client_order *order)
{
    if (order->operation == CLIENT_RUN)
        return "default";
    if (order->operation == CLIENT_STOP || order->operation == CLIENT_DEPLOY ||
        order->operation == CLIENT_OTHER || is_about_worker(order))
        return NULL;
    return is_about_family(order) ? order->family : order->name;
}

enum fact_op client_request_op(const struct sim_client_order *order)
{
    return operations[order->operation].op;
}

/* For a service the value is its desired count plus one, because 0 means absent. */
uint64_t client_request_value(const struct sim_client_order *order)
{
    if (order->operation == CLIENT_CREATE || order->operation == CLIENT_SCALE)
        return (uint64_t)order->amount + 1;
    return order->operation == CLIENT_RUN ? order->amount : 0;
}

static enum fact_outcome outcome_of_problem(const struct sim_client_order *order,
                                            const Command__Problem *problem)
{
    switch (problem->code) {
    case COMMAND__ERROR_CODE__ERROR_SERVER: /* A full disk: the call may have taken effect. */
        return RETURN_UNKNOWN;
    case COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND:
    case COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE:
        return RETURN_ABSENT;
    default:
        return order->operation == CLIENT_CREATE && strstr(problem->text, "not idempotent")
                   ? RETURN_PRESENT
                   : RETURN_REFUSED;
    }
}

enum fact_outcome client_request_outcome(const struct sim_client_order *order,
                                         const Command__CommandResult *result)
{
    if (!result || !result->problem)
        return RETURN_DONE;
    return outcome_of_problem(order, result->problem);
}
