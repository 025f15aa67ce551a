/*
 * A worker and a service for task tests.
 */
#pragma once

#include "server/model/task/quantity.h"
#include "tests/unit/apply_world.h"

static uint64_t worker, service, primary;

/* Create, in the default cluster, worker 1 with 1,024 CPU units and 1,024 MiB, the definition web:1
 * (256/256, with port 8080 or none), and a service that uses it. */
static inline void create_worker_and_service(int host_port)
{
    State__Service *record;

    worker = register_worker(1, "", 1024, 1024, 1);
    register_definition("web", 256, 256, host_port);
    service = create_service("web", "web", 4, 1);
    record = service_of(service);
    primary = record->primary_deployment_seq;
    state__service__free_unpacked(record, NULL);
}

static inline void ck_assert_deployment(uint32_t running, uint32_t pending, uint32_t stopping,
                                        uint32_t failed)
{
    State__Deployment *deployment = deployment_of(service, primary);

    ck_assert_uint_eq(deployment->running_count, running);
    ck_assert_uint_eq(deployment->pending_count, pending);
    ck_assert_uint_eq(deployment->stopping_count, stopping);
    ck_assert_uint_eq(deployment->failed_tasks, failed);
    state__deployment__free_unpacked(deployment, NULL);
}

static inline void run_task(const char *token, uint8_t digest, unsigned first_id, unsigned count)
{
    Ecs__RunTaskRequest request = ECS__RUN_TASK_REQUEST__INIT;
    Command__Placement placements[12], *pointers[12];
    Command__RunTask body = COMMAND__RUN_TASK__INIT;
    Ecs__Failure failure = ECS__FAILURE__INIT, *failures[] = {&failure};
    char ids[12][33];

    for (unsigned i = 0; i < count; i++) {
        command__placement__init(&placements[i]);
        snprintf(ids[i], 33, "%032x", first_id + i);
        placements[i].task_id = ids[i];
        placements[i].worker_seq = worker;
        pointers[i] = &placements[i];
    }
    failure.reason = "RESOURCE:CPU";
    request.task_definition = "web";
    request.client_token = (char *)token;
    request.started_by = "me";
    body.request = &request;
    body.digest = (ProtobufCBinaryData){1, &digest};
    body.placements = pointers;
    body.n_placements = count;
    body.failures = failures;
    body.n_failures = 1;
    body.family = "web";
    body.revision = 1;
    APPLY(RUN_TASK, run_task, &body);
}
