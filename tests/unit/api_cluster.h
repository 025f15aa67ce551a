/*
 * A cluster behind the API, for tests of API requests: three workers, one in each zone, and helpers
 * that act for them and the scheduler.
 */
#pragma once

#include "proto/level/version.h"
#include "tests/unit/api_world.h"

#define ARN     "arn:aws:ecs:us-east-1:000000000000:"
#define WORKERS "0000000000000000000000000000000"

/* ---- the other side of the core: workers and the scheduler */

enum { WORKER_CPU = 4096, WORKER_MEMORY = 8192 };

static int cluster_zones = 3;                /* Workers are assigned to zones round-robin. */
static const char *cluster_balancers;        /* The workers' load balancer addresses, or NULL. */
static const char *cluster_capability;       /* An additional worker attribute, or NULL. */
static const char *cluster_capability_value; /* Its value, or NULL. */

static inline void register_worker_of(int number, const char *provider)
{
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    Ecs__Attribute attribute = ECS__ATTRIBUTE__INIT, balancer = ECS__ATTRIBUTE__INIT;
    Ecs__Attribute capability = ECS__ATTRIBUTE__INIT;
    Ecs__Attribute *attributes[3] = {&attribute};
    char id[33], name[8], zone[16];

    snprintf(id, sizeof id, WORKERS "%d", number);
    snprintf(name, sizeof name, "w%d", number);
    snprintf(zone, sizeof zone, "us-east-1%c", 'a' + (number - 1) % cluster_zones);
    attribute.name = (char *)"ecs.cpu-architecture";
    attribute.value = (char *)"x86_64";
    balancer.name = (char *)"cais.balancer";
    balancer.value = (char *)cluster_balancers;
    capability.name = (char *)cluster_capability;
    capability.value = (char *)cluster_capability_value;
    body.id = id;
    body.session = 1;
    body.cluster = (char *)"default";
    body.name = name;
    body.zone = zone;
    body.address = (char *)"127.0.0.1";
    body.cpu = WORKER_CPU;
    body.memory = WORKER_MEMORY;
    body.version = (char *)version_text;
    body.attributes = attributes;
    body.n_attributes = 1;
    if (cluster_balancers)
        attributes[body.n_attributes++] = &balancer;
    if (cluster_capability)
        attributes[body.n_attributes++] = &capability;
    body.capacity_provider = (char *)provider;
    command.body_case = COMMAND__COMMAND__BODY_REGISTER_WORKER;
    command.register_worker = &body;
    world_do(&command);
}

static inline void register_worker(int number)
{
    register_worker_of(number, "");
}

static inline void lose_worker(uint64_t seq)
{
    Command__LoseWorkers body = COMMAND__LOSE_WORKERS__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    body.worker_seqs = &seq;
    body.n_worker_seqs = 1;
    command.body_case = COMMAND__COMMAND__BODY_LOSE_WORKERS;
    command.lose_workers = &body;
    world_do(&command);
}

/* Report, as the worker, that a task and its only container are in this state. */
static inline void report(const char *task_arn, uint64_t worker_seq, State__TaskState state,
                          int32_t exit_code)
{
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    Command__TaskReport report = COMMAND__TASK_REPORT__INIT;
    Command__TaskReport *reports[] = {&report};
    State__Container container = STATE__CONTAINER__INIT;
    State__Container *containers[] = {&container};
    State__Binding binding = STATE__BINDING__INIT;
    State__Binding *bindings[] = {&binding};
    Command__Command command = COMMAND__COMMAND__INIT;

    binding.address = (char *)"127.0.0.1";
    binding.container_port = 80;
    binding.host_port = 32768;
    container.name = (char *)"app";
    container.state = state;
    container.bindings = bindings;
    container.n_bindings = 1;
    container.has_exit_code = state == STATE__TASK_STATE__TASK_STOPPED;
    container.exit_code = exit_code;
    report.task_id = (char *)strrchr(task_arn, '/') + 1;
    report.state = state;
    report.started_ms = world.time_ms;
    report.stopped_ms = container.has_exit_code ? world.time_ms : 0;
    report.containers = containers;
    report.n_containers = 1;
    body.worker_seq = worker_seq;
    body.session = 1;
    body.reports = reports;
    body.n_reports = 1;
    command.body_case = COMMAND__COMMAND__BODY_REPORT_TASKS;
    command.report_tasks = &body;
    world_do(&command);
}

static inline void report_interface(const char *task_id, uint64_t worker_seq,
                                    State__NetworkInterface *interface)
{
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    Command__Command command = COMMAND__COMMAND__INIT;

    line.task_id = (char *)task_id;
    line.state = STATE__TASK_STATE__TASK_RUNNING;
    line.interface = interface;
    body.worker_seq = worker_seq;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    command.body_case = COMMAND__COMMAND__BODY_REPORT_TASKS;
    command.report_tasks = &body;
    world_do(&command);
}

/* Place one task of a service's deployment on each worker, as the scheduler would. */
static inline void place_service(uint64_t service_seq, uint64_t deployment_seq, char ids[][33])
{
    Command__PlaceTasks body = COMMAND__PLACE_TASKS__INIT;
    Command__Placement placements[WORLD_WORKERS];
    Command__Placement *pointers[WORLD_WORKERS];
    Command__Command command = COMMAND__COMMAND__INIT;

    for (uint64_t i = 0; i < WORLD_WORKERS; i++) {
        command__placement__init(&placements[i]);
        rng_id(&world.rng, ids[i]);
        placements[i].task_id = ids[i];
        placements[i].worker_seq = i + 1;
        pointers[i] = &placements[i];
    }
    body.service_seq = service_seq;
    body.deployment_seq = deployment_seq;
    body.placements = pointers;
    body.n_placements = WORLD_WORKERS;
    body.event_id = (char *)"11111111-1111-4111-8111-111111111111";
    command.body_case = COMMAND__COMMAND__BODY_PLACE_TASKS;
    command.place_tasks = &body;
    world_do(&command);
}

static inline void note_completed(uint64_t service_seq, uint64_t deployment_seq)
{
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    body.service_seq = service_seq;
    body.completed_deployment_seq = deployment_seq;
    command.body_case = COMMAND__COMMAND__BODY_NOTE_SERVICE;
    command.note_service = &body;
    world_do(&command);
}

static inline void do_ok(const char *action, const char *body)
{
    json_decref(ecs_ok(action, "%s", body));
}

static inline void register_web(void)
{
    do_ok("RegisterTaskDefinition",
          "{\"family\":\"web\",\"containerDefinitions\":[{\"name\":\"app\",\"image\":\"busybox\","
          "\"cpu\":128,\"memory\":64,\"portMappings\":[{\"containerPort\":80}]}],"
          "\"tags\":[{\"key\":\"team\",\"value\":\"quay\"}]}");
}

/* The default cluster with three workers, and a task definition web:1. */
static inline void open_cluster(void)
{
    world_open();
    for (int i = 1; i <= WORLD_WORKERS; i++)
        register_worker(i);
    register_web();
}

/* Run one task through the API. `more` is extra request members, starting with a comma. Return the
 * task's ARN, which the caller frees. */
static inline char *run_one(const char *more)
{
    json_t *json = ecs_ok("RunTask", "{\"taskDefinition\":\"web:1\"%s}", more);
    char *arn;

    ck_assert_uint_eq(count_at(json, "tasks"), 1);
    arn = mem_string(text_at(json, "tasks.0.taskArn"));
    json_decref(json);
    return arn;
}
