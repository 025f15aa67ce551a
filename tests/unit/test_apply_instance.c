/* Test UpdateContainerInstancesState, DeregisterContainerInstance, and the expiry of workers. */
#include "tests/unit/apply_world.h"

#define HOUR_MS 3600000u

static void set_state(unsigned id, Ecs__ContainerInstanceStatus__Value status)
{
    char *ids[] = {id_of(id)};
    Ecs__UpdateContainerInstancesStateRequest request =
        ECS__UPDATE_CONTAINER_INSTANCES_STATE_REQUEST__INIT;
    Command__UpdateContainerInstancesState body = COMMAND__UPDATE_CONTAINER_INSTANCES_STATE__INIT;

    request.container_instances = ids;
    request.n_container_instances = 1;
    request.has_status = true;
    request.status = status;
    body.request = &request;
    APPLY(UPDATE_CONTAINER_INSTANCES_STATE, update_container_instances_state, &body);
}

/* Drain a worker by name, as an operator does. A `drain_ms` of 0 means no deadline. */
static void drain_by_name(const char *name, uint64_t drain_ms)
{
    Ecs__UpdateContainerInstancesStateRequest request =
        ECS__UPDATE_CONTAINER_INSTANCES_STATE_REQUEST__INIT;
    Command__UpdateContainerInstancesState body = COMMAND__UPDATE_CONTAINER_INSTANCES_STATE__INIT;

    request.has_status = true;
    request.status = ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING;
    body.request = &request;
    body.worker = (char *)name;
    body.drain_ms = drain_ms;
    APPLY(UPDATE_CONTAINER_INSTANCES_STATE, update_container_instances_state, &body);
}

static void deregister(unsigned id, bool force)
{
    Ecs__DeregisterContainerInstanceRequest request =
        ECS__DEREGISTER_CONTAINER_INSTANCE_REQUEST__INIT;
    Command__DeregisterContainerInstance body = COMMAND__DEREGISTER_CONTAINER_INSTANCE__INIT;

    request.container_instance = id_of(id);
    request.has_force = request.force = force;
    body.request = &request;
    APPLY(DEREGISTER_CONTAINER_INSTANCE, deregister_container_instance, &body);
}

static State__Worker *worker_of(uint64_t seq)
{
    State__Worker *worker;

    ck_assert_int_eq(table_worker(w.txn, seq, &worker), 0);
    return worker;
}

static void ck_assert_worker(uint64_t seq, State__WorkerStatus status, uint64_t draining_ms,
                             uint64_t deadline_ms)
{
    State__Worker *worker = worker_of(seq);

    ck_assert_int_eq(worker->status, status);
    ck_assert_uint_eq(worker->draining_ms, draining_ms);
    ck_assert_uint_eq(worker->drain_deadline_ms, deadline_ms);
    state__worker__free_unpacked(worker, NULL);
}

static uint32_t worker_count(void)
{
    State__ClusterCount *count = count_of(1);
    uint32_t workers = count->workers;

    state__cluster_count__free_unpacked(count, NULL);
    return workers;
}

#define ACTIVE   STATE__WORKER_STATUS__WORKER_ACTIVE
#define DRAINING STATE__WORKER_STATUS__WORKER_DRAINING
#define INACTIVE STATE__WORKER_STATUS__WORKER_INACTIVE

TEST(draining_begins_once_and_ends)
{
    uint64_t seq = register_worker(1, "", 4096, 4096, 1), began_ms = w.now_ms;

    set_state(1, ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING);
    ck_assert(changed(CHANGE_WORKER, seq));
    w.now_ms += 1000;
    set_state(1, ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING);
    ck_assert_uint_eq(w.changes.count, 0);
    ck_assert_worker(seq, DRAINING, began_ms, 0);
    register_worker(1, "", 4096, 4096, 2); /* Draining continues after an agent restart. */
    ck_assert_worker(seq, DRAINING, began_ms, 0);
    set_state(1, ECS__CONTAINER_INSTANCE_STATUS__VALUE__ACTIVE);
    ck_assert_worker(seq, ACTIVE, 0, 0);
    /* An unknown worker is listed as a failure in the response. */
    set_state(2, ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING);
    ck_assert_done();
}

TEST(the_operator_names_a_worker_and_a_deadline)
{
    uint64_t seq = register_worker(1, "", 4096, 4096, 1);

    drain_by_name("w", 60000);
    ck_assert_uint_eq(w.result->seq, seq);
    ck_assert_worker(seq, DRAINING, w.now_ms, w.now_ms + 60000);
    drain_by_name(id_of(1), 0); /* This removes the deadline. */
    ck_assert_worker(seq, DRAINING, w.now_ms, 0);
    drain_by_name("x", 0);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, "there is no worker \"x\"");
    lose_worker(seq);
    lose_worker(register_worker(2, "", 4096, 4096, 1));
    drain_by_name("w", 0);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "2 workers are named \"w\": specify one by its id");
}

/* In the second row the old record is not lost yet, but has the new one's address. */
TEST(a_name_that_two_have_means_the_connected_one, .rows = 2)
{
    uint64_t seq;

    seq = register_worker(1, "", 4096, 4096, 1);
    if (_i == 0)
        lose_worker(seq);
    seq = register_worker(2, "", 4096, 4096, 1);
    drain_by_name("w", 0);
    ck_assert_worker(seq, DRAINING, w.now_ms, 0);
}

/* This holds regardless of who stops the tasks, and why. */
TEST(tasks_of_a_reclaimed_worker_are_interrupted)
{
    Ecs__UpdateContainerInstancesStateRequest request =
        ECS__UPDATE_CONTAINER_INSTANCES_STATE_REQUEST__INIT;
    Command__UpdateContainerInstancesState reclaim =
        COMMAND__UPDATE_CONTAINER_INSTANCES_STATE__INIT;
    Command__StopTasks stop = COMMAND__STOP_TASKS__INIT;
    uint64_t seq = register_worker(1, "", 4096, 4096, 1), service_seq, task;
    State__TaskStatus *status;

    register_definition("web", 100, 100, 0);
    service_seq = create_service("web", "web", 1, 1);
    place_tasks(service_seq, 1, 100, 1, seq);
    request.has_status = true;
    request.status = ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING;
    reclaim.request = &request;
    reclaim.worker = (char *)"w";
    reclaim.drain_ms = 120000;
    reclaim.reclaim = true;
    APPLY(UPDATE_CONTAINER_INSTANCES_STATE, update_container_instances_state, &reclaim);
    ck_assert_worker(seq, DRAINING, w.now_ms, w.now_ms + 120000);

    task = task_seq(100);
    stop.service_seq = service_seq;
    stop.task_seqs = &task;
    stop.n_task_seqs = 1;
    stop.reason = (char *)"Scaling activity";
    APPLY(STOP_TASKS, stop_tasks, &stop);
    status = status_of(100);
    ck_assert_int_eq(status->stop_code, STATE__STOP_CODE__STOP_SPOT_INTERRUPTION);
    ck_assert_str_eq(status->stopped_reason, "Your Spot Task was interrupted.");
    state__task_status__free_unpacked(status, NULL);
}

static void scale_in(unsigned id)
{
    Ecs__UpdateContainerInstancesStateRequest request =
        ECS__UPDATE_CONTAINER_INSTANCES_STATE_REQUEST__INIT;
    Command__UpdateContainerInstancesState body = COMMAND__UPDATE_CONTAINER_INSTANCES_STATE__INIT;

    body.request = &request;
    body.worker = id_of(id);
    body.scale_in = true;
    APPLY(UPDATE_CONTAINER_INSTANCES_STATE, update_container_instances_state, &body);
}

static bool is_scaled_in(uint64_t seq)
{
    State__Worker *worker = worker_of(seq);
    bool result = worker->scaled_in;

    state__worker__free_unpacked(worker, NULL);
    return result;
}

TEST(scaling_in_skips_workers_that_have_tasks_or_that_the_operator_drains)
{
    uint64_t busy = register_worker(1, "", 4096, 4096, 1);
    uint64_t drained = register_worker(2, "", 4096, 4096, 1);

    register_definition("web", 100, 100, 0);
    place_tasks(create_service("web", "web", 1, 1), 1, 100, 1, busy);
    drain_by_name(id_of(2), 0);
    for (unsigned id = 1; id <= 2; id++) {
        scale_in(id);
        ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                          "The worker has tasks or a volume that holds one, or is not ACTIVE.");
    }
    ck_assert_worker(busy, ACTIVE, 0, 0);
    ck_assert(!is_scaled_in(busy) && !is_scaled_in(drained));
}

TEST(a_worker_stays_scaled_in_until_it_is_activated_or_deregistered)
{
    uint64_t seq = register_worker(1, "", 4096, 4096, 1);

    scale_in(1);
    register_worker(1, "", 4096, 4096, 2);
    ck_assert_worker(seq, DRAINING, w.now_ms, 0);
    ck_assert(is_scaled_in(seq));
    set_state(1, ECS__CONTAINER_INSTANCE_STATUS__VALUE__ACTIVE);
    ck_assert(!is_scaled_in(seq));
    scale_in(1);
    deregister(1, true);
    register_worker(1, "", 4096, 4096, 3); /* Its machine is switched on again. */
    ck_assert_worker(seq, ACTIVE, 0, 0);
    ck_assert(!is_scaled_in(seq));
}

TEST(a_worker_with_tasks_is_deregistered_by_force_only)
{
    uint64_t seq = register_worker(1, "", 4096, 4096, 1);
    uint64_t service_seq;

    register_definition("web", 100, 100, 0);
    service_seq = create_service("web", "web", 1, 1);
    place_tasks(service_seq, 1, 100, 1, seq);
    deregister(1, false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "Found running tasks on the instance.");
    deregister(1, true);
    ck_assert_done();
    ck_assert_worker(seq, INACTIVE, 0, 0);
    ck_assert_uint_eq(worker_count(), 0);
    deregister(1, true);
    ck_assert_ptr_nonnull(w.result->problem); /* The worker is already deregistered. */
    place_tasks(service_seq, 1, 101, 1, seq);
    ck_assert_uint_eq(w.result->n_task_ids, 0);
}

TEST(only_an_agent_started_again_makes_a_deregistered_worker_active)
{
    uint64_t seq = register_worker(1, "", 4096, 4096, 7);

    deregister(1, false);
    ck_assert_done();
    ck_assert_uint_eq(register_worker(1, "", 4096, 4096, 7), seq);
    ck_assert_worker(seq, INACTIVE, 0, 0);
    ck_assert_uint_eq(worker_count(), 0);
    ck_assert_uint_eq(register_worker(1, "", 4096, 4096, 8), seq);
    ck_assert_worker(seq, ACTIVE, 0, 0);
    ck_assert_uint_eq(worker_count(), 1);
}

TEST(a_deregistered_worker_is_forgotten_when_its_agent_is_silent)
{
    uint64_t seq = register_worker(1, "", 4096, 4096, 1), seq_found;

    deregister(1, false);
    w.now_ms += 2 * HOUR_MS;
    expire(w.now_ms - HOUR_MS, 0, 1000);
    ck_assert_worker(seq, INACTIVE, 0, 0); /* Its agent is still connected. */
    lose_worker(seq);
    expire(w.now_ms - 3 * HOUR_MS, 0, 1000);
    ck_assert_worker(seq, INACTIVE, 0, 0); /* The worker was lost too recently. */
    expire(w.now_ms - HOUR_MS, 0, 1000);
    ck_assert(changed(CHANGE_WORKER, seq));
    ck_assert_int_eq(table_worker_seq(w.txn, id_of(1), &seq_found), TABLE_ABSENT);
    /* The same ID now registers as a new worker. */
    ck_assert_uint_ne(register_worker(1, "", 4096, 4096, 2), seq);
}

static void remove_worker(const char *name)
{
    Command__DeregisterContainerInstance body = COMMAND__DEREGISTER_CONTAINER_INSTANCE__INIT;

    body.worker = (char *)name;
    APPLY(DEREGISTER_CONTAINER_INSTANCE, deregister_container_instance, &body);
}

TEST(a_worker_that_was_removed_is_lost_and_never_comes_back)
{
    uint64_t seq = register_worker(1, "", 4096, 4096, 1), found;
    State__TaskStatus *status;

    register_definition("web", 100, 100, 0);
    place_tasks(create_service("web", "web", 1, 1), 1, 100, 1, seq);
    remove_worker(id_of(1));
    ck_assert_done();
    ck_assert_worker(seq, INACTIVE, 0, 0);
    ck_assert(changed(CHANGE_WORKER_LOST, seq));
    ck_assert_uint_eq(worker_count(), 0);
    status = status_of(100);
    ck_assert_int_eq(status->state, STATE__TASK_STATE__TASK_STOPPED);
    state__task_status__free_unpacked(status, NULL);

    register_worker(1, "", 4096, 4096, 2);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "This worker was removed: give it a new directory and join it again.");
    w.now_ms += 2 * HOUR_MS;
    expire(w.now_ms, 0, 1000);
    /* The record of its key is retained. */
    ck_assert_int_eq(table_worker_seq(w.txn, id_of(1), &found), 0);
    remove_worker("nobody");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                      "there is no worker \"nobody\"");
}

TEST(workers_are_scanned_in_batches)
{
    Command__Expire body = COMMAND__EXPIRE__INIT;

    for (unsigned i = 1; i <= 5; i++)
        register_worker(i, "", 1, 1, 1);
    body.limit = 2;
    for (uint64_t last = 2; last <= 4; last += 2) {
        APPLY(EXPIRE, expire, &body);
        ck_assert_uint_eq(w.result->seq, last);
        body.after_worker_seq = w.result->seq;
    }
    APPLY(EXPIRE, expire, &body);
    ck_assert_uint_eq(w.result->seq, 0); /* The scan is complete. */
}

TEST(stand_alone_tasks_are_stopped_where_nothing_may_stay)
{
    uint64_t seq = register_worker(1, "", 4096, 4096, 1), tasks[1];
    Command__StopTasks body = COMMAND__STOP_TASKS__INIT;
    State__TaskStatus *status;

    register_definition("web", 100, 100, 0);
    place_tasks(create_service("web", "web", 1, 1), 1, 100, 1, seq);
    tasks[0] = task_seq(100);
    body.task_seqs = tasks;
    body.n_task_seqs = 1;
    body.reason = "The Availability Zone was fenced.";
    APPLY(STOP_TASKS, stop_tasks, &body); /* This does not apply to a service's tasks. */
    ck_assert_done();
    status = status_of(100);
    ck_assert(!status->desired_stopped);
    state__task_status__free_unpacked(status, NULL);
}

SUITE(.set_up = world_open, .tear_down = world_close);
