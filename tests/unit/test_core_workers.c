/* Tests for the guarantees that three manager cores give to workers and their tasks
 * (core_workers.h). */
#include "proto/operator.pb-c.h"
#include "server/consensus/core/core_internal.h"
#include "storage/log.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_workers.h"

TEST(a_service_is_placed_evenly_and_runs)
{
    add_workers();
    run_with_workers(200);
    register_web(leader(), 256);
    create_service(follower(), 6);
    run_with_workers(1000);
    for (size_t i = 0; i < WORKERS; i++)
        ck_assert_uint_eq(running_on(i), 1);
    ck_assert_uint_eq(running_in_tables(), 6);
}

static void remove_worker(const char *id)
{
    Ecs__DeregisterContainerInstanceRequest request =
        ECS__DEREGISTER_CONTAINER_INSTANCE_REQUEST__INIT;

    request.container_instance = (char *)id;
    request.has_force = request.force = true;
    ask_ok(leader(), "DeregisterContainerInstance", &request);
}

TEST(a_cluster_without_workers_runs_no_task_but_replays_a_retry)
{
    static const char no_instances_message[] = "No Container Instances were found in your cluster.";
    Ecs__RunTaskRequest request = ECS__RUN_TASK_REQUEST__INIT;

    request.task_definition = "web";
    request.client_token = "first"; /* SDKs generate a token for each call. */
    create_cluster(leader(), "default");
    register_web(leader(), 256);
    ask(leader(), "RunTask", &request);
    ck_assert_int_eq(asked.call.result->problem->code,
                     COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER);
    ck_assert_int_eq(strncmp(asked.call.result->problem->text, no_instances_message,
                             strlen(no_instances_message)),
                     0);
    add_workers();
    run_with_workers(200);
    ask_ok(leader(), "RunTask", &request);
    ck_assert_uint_eq(asked.call.result->n_task_ids, 1);
    for (size_t i = 0; i < WORKERS; i++) {
        workers[i].silent = true;
        remove_worker(workers[i].id);
    }
    run_with_workers(5000);
    wall_ahead_ms += 2 * 3600 * 1000; /* By then the workers' records have expired. */
    now_ms += 60000;
    run_with_workers(5000);
    ask_ok(leader(), "RunTask", &request);
    ck_assert_uint_eq(asked.call.result->n_task_ids, 1);
    request.client_token = "second";
    ask(leader(), "RunTask", &request);
    ck_assert_ptr_nonnull(asked.call.result->problem);
}

TEST(a_silent_worker_is_replaced_and_obeys_when_it_returns)
{
    add_workers();
    run_with_workers(200);
    register_web(leader(), 256);
    create_service(leader(), 6);
    run_with_workers(1000);
    workers[0].silent = true;
    run_with_workers(5000);
    ck_assert_uint_eq(running_in_tables(), 6);
    /* The other worker in the same zone, so zones stay balanced. */
    ck_assert_uint_eq(running_on(3), 2);
    workers[0].silent = false;
    run_with_workers(3000);
    ck_assert_uint_eq(workers[0].task_count, 1); /* It is not assigned tasks that run elsewhere. */
    ck_assert_uint_eq(running_in_tables(), 6);
}

TEST(a_change_of_leader_starts_no_task_and_stops_none)
{
    struct server *old;

    add_workers();
    run_with_workers(200);
    register_web(leader(), 256);
    create_service(leader(), 6);
    run_with_workers(1000);
    ck_assert_uint_eq(starts(), 6);
    old = leader();
    stop(old);
    for (size_t i = 0; i < WORKERS; i++)
        workers[i].busy = false; /* Their connections broke. */
    run_with_workers(6000);
    ck_assert_uint_eq(starts(), 6);
    ck_assert_uint_eq(running_in_tables(), 6);
    start(old);
    run_with_workers(1000);
    ck_assert_uint_eq(starts(), 6);
}

TEST(workers_that_come_back_to_a_new_leader_cost_the_log_nothing)
{
    struct server *old = leader();
    uint64_t index;

    add_workers();
    run_with_workers(1000);
    stop(old);
    for (size_t i = 0; i < WORKERS; i++)
        workers[i].busy = workers[i].registered = false; /* Their connections broke. */
    run_until(has_leader, 3000);
    index = last_index();
    run_with_workers(1000);
    for (size_t i = 0; i < WORKERS; i++)
        ck_assert(workers[i].registered);
    ck_assert_uint_eq(last_index(), index);
    workers[0].session = 77; /* Its agent restarted. */
    workers[0].registered = false;
    run_with_workers(3000);
    ck_assert(workers[0].registered);
    ck_assert_uint_eq(last_index(), index + 1);
    start(old);
}

TEST(a_new_worker_is_refused_at_the_address_of_one_that_lives)
{
    add_workers();
    workers[1].silent = true;
    run_with_workers(1000);
    strcpy(workers[1].address, workers[0].address);
    workers[1].silent = false;
    run_with_workers(5000);
    ck_assert(workers[0].registered && !workers[1].registered);
    workers[0].session = 77; /* Its agent restarted. */
    workers[0].registered = false;
    run_with_workers(1000);
    ck_assert(workers[0].registered && !workers[1].registered);
    workers[0].silent = true; /* Its machine has gone, and the other one takes its place. */
    run_with_workers(5000);
    ck_assert(workers[1].registered);
    workers[0].silent = workers[0].registered = false;
    run_with_workers(1000);
    ck_assert_msg(workers[0].registered, "this one had been here");
}

static void put_alone(struct server *server)
{
    struct txn *txn;

    ck_assert_int_eq(env_write(server->env, &txn), 0);
    ck_assert_int_eq(log_alone_put(txn, true), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
}

TEST(after_a_restore_workers_have_minutes_to_come_back)
{
    add_workers();
    run_with_workers(200);
    register_web(leader(), 256);
    create_service(leader(), 6);
    run_with_workers(1000);
    for (size_t i = 0; i < CORES; i++)
        stop(&servers[i]);
    for (size_t i = 0; i < WORKERS; i++) {
        workers[i].busy = false;
        workers[i].silent = i > 0;
    }
    for (size_t i = 0; i < CORES; i++) {
        put_alone(&servers[i]);
        start(&servers[i]);
    }
    run_with_workers(10000);
    ck_assert_uint_eq(starts(), 6);
    for (size_t i = 1; i < WORKERS - 1; i++)
        workers[i].silent = false;
    run_with_workers(5000);
    workers[1].silent = true; /* A worker that has reconnected is subject to the normal timeout. */
    run_with_workers(5000);
    ck_assert_uint_eq(starts(), 7);
    now_ms += 300000;
    run_with_workers(8000);
    /* The worker that never reconnected is eventually declared lost too. */
    ck_assert_uint_eq(starts(), 8);
    ck_assert_uint_eq(running_in_tables(), 6);
    workers[1].silent = workers[WORKERS - 1].silent = false;
    run_with_workers(3000);
}

static void break_connections(void)
{
    list_each (link, &network) {
        list_remove(link);
        free(list_entry(link, struct packet, link));
    }
}

/* Make `first` the leader, as if it had been restored and the others had joined it. */
static void lead_again(struct server *first)
{
    do {
        for (size_t i = 0; i < CORES; i++)
            if (servers[i].core)
                stop(&servers[i]);
        break_connections();
        put_alone(first);
        for (size_t i = 0; i < CORES; i++)
            start(&servers[i]);
        run_until(has_leader, 3000);
    } while (leader() != first);
}

TEST(a_new_leader_waits_for_workers_as_the_restored_one_did)
{
    add_workers();
    run_with_workers(200);
    register_web(leader(), 256);
    create_service(leader(), 6);
    run_with_workers(1000);
    lead_again(&servers[0]);
    for (size_t i = 0; i < WORKERS; i++) {
        workers[i].busy = workers[i].registered = false;
        workers[i].silent = i > 0;
    }
    run_with_workers(5000);
    stop(&servers[0]);
    workers[0].busy = workers[0].registered = false;
    run_until(has_leader, 3000);
    run_with_workers(10000);
    ck_assert_uint_eq(starts(), 6);
    break_connections();
    now_ms += 300000;
    run_with_workers(8000);
    ck_assert_uint_gt(starts(), 6);
    start(&servers[0]);
}

TEST(a_leader_that_was_asleep_loses_no_worker)
{
    add_workers();
    run_with_workers(200);
    register_web(leader(), 256);
    create_service(leader(), 6);
    run_with_workers(1000);
    now_ms += 10000; /* The whole machine was suspended. */
    run_with_workers(6000);
    ck_assert_uint_eq(starts(), 6);
}

TEST(a_silent_worker_is_not_lost_while_others_wait_to_connect)
{
    add_workers();
    run_with_workers(200);
    register_web(leader(), 256);
    create_service(leader(), 6);
    run_with_workers(1000);
    workers[0].silent = true;
    for (int i = 0; i < 30; i++) {
        core_note_rpc_backlog(leader()->core);
        run_with_workers(1000);
    }
    run_with_workers(10000); /* A worker that was refused needs time to come back. */
    ck_assert_uint_eq(starts(), 6);
    run_with_workers(5000);
    ck_assert_uint_eq(starts(), 7);
}

TEST(placements_survive_a_restart_of_all_managers)
{
    add_workers();
    run_with_workers(200);
    register_web(leader(), 256);
    create_service(leader(), 6);
    run_with_workers(1000);
    for (size_t i = 0; i < CORES; i++)
        stop(&servers[i]);
    for (size_t i = 0; i < WORKERS; i++)
        workers[i].busy = false;
    for (size_t i = 0; i < CORES; i++)
        start(&servers[i]);
    run_with_workers(6000);
    ck_assert_uint_eq(starts(), 6);
    ck_assert_uint_eq(running_in_tables(), 6);
}

/* Result of a worker's Report call. */
static Worker__Outcome report_outcome;
static bool report_answered;

static void report_done(struct rpc *rpc)
{
    report_answered = true;
    report_outcome = ((Worker__ReportResponse *)rpc->response)->outcome;
    protobuf_c_message_free_unpacked(rpc->response, NULL);
}

static bool is_report_answered(void)
{
    return report_answered;
}

TEST(a_report_too_large_for_the_log_is_refused_and_the_leader_stays)
{
    Worker__ReportRequest request = WORKER__REPORT_REQUEST__INIT;
    Command__TaskReport report = COMMAND__TASK_REPORT__INIT, *reports[] = {&report};
    struct rpc rpc = {.kind = RPC_REPORT, .request = &request.base, .done = report_done};
    char *reason = mem_zeroed(1, 3900000);
    struct server *first = leader();

    add_workers();
    run_with_workers(200);
    memset(reason, 'x', 3899999);
    report.task_id = workers[0].id;
    report.reason = reason;
    request.worker_id = workers[0].id;
    request.session = workers[0].session;
    request.n_reports = 1;
    request.reports = reports;
    report_answered = false;
    core_rpc(first->core, &rpc);
    run_until(is_report_answered, 4000);
    ck_assert_int_eq(report_outcome, WORKER__OUTCOME__REFUSED);
    run_with_workers(1500);
    ck_assert_ptr_eq(leader(), first);
    free(reason);
}

static bool all_know_two_managers(void)
{
    for (size_t i = 0; i < WORKERS; i++)
        if (workers[i].named != 2)
            return false;
    return true;
}

TEST(registered_workers_receive_the_list_once_when_a_manager_is_removed)
{
    Operator__RemoveManagerRequest request = OPERATOR__REMOVE_MANAGER_REQUEST__INIT;

    add_workers();
    run_with_workers(2000);
    ck_assert_uint_eq(workers[0].named, 0); /* It received the manager list when it registered. */
    request.name = members[follower()->id - 1].name;
    ask_ok(leader(), "RemoveManager", &request);
    for (int i = 0; i < 20 && !all_know_two_managers(); i++)
        run_with_workers(100);
    ck_assert(all_know_two_managers());
    for (size_t i = 0; i < WORKERS; i++)
        workers[i].named = 0;
    run_with_workers(3000);
    ck_assert_uint_eq(workers[0].named, 0); /* The list is sent only once. */
}

TEST(a_clock_that_was_never_set_forgets_no_client_token)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    struct server *first = leader();

    create_cluster(first, "default");
    register_web(first, 256);
    request.service_name = "once";
    request.task_definition = "web";
    request.has_desired_count = 1;
    request.client_token = "token";
    ask_ok(first, "CreateService", &request);
    for (uint64_t end = now_ms + 70000; now_ms < end;) { /* Housekeeping runs once a minute. */
        now_ms += 10;
        for (size_t i = 0; i < CORES; i++) {
            deliver(&servers[i]);
            ck_assert_int_eq(core_turn(servers[i].core, now_ms, 5000 + now_ms), 0);
        }
    }
    ask_ok(leader(), "CreateService", &request); /* The same answer, not "already exists". */
}

static size_t tasks_in_tables(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    size_t count;

    ck_assert_int_eq(env_read(leader()->env, &txn), 0);
    ck_assert_int_eq(txn_count(txn, TABLE_TASK, &count), 0);
    return count;
}

/* There are more tasks than one housekeeping step deletes. The steps must not wait a minute between
 * them. */
TEST(many_tasks_that_stopped_at_once_are_forgotten_soon_after_their_hour)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;

    add_workers();
    run_with_workers(200);
    register_sized(leader(), 0, 4);
    create_service(leader(), 2500);
    for (int i = 0; i < 100 && running_in_tables() < 2500; i++)
        run_with_workers(100);
    request.service = "web";
    request.has_desired_count = 1;
    ask_ok(leader(), "UpdateService", &request);
    for (int i = 0; i < 100 && running_in_tables() > 0; i++)
        run_with_workers(100);
    ck_assert_uint_eq(running_in_tables(), 0);
    ck_assert_uint_eq(tasks_in_tables(), 2500);
    wall_ahead_ms = 60 * 60 * 1000;
    run_with_workers(61000);
    ck_assert_uint_eq(tasks_in_tables(), 0);
    wall_ahead_ms = 0;
}

/* Run, and return the sum of the weights of the commands that the leader proposes. */
static size_t run_and_weigh(uint64_t for_ms)
{
    size_t sum = 0;

    for (uint64_t end = now_ms + for_ms; now_ms < end;) {
        uint64_t seen = last_index();

        run_with_workers(1);
        list_each (link, &leader()->core->proposals.proposed) {
            const struct proposal *proposal = list_entry(link, struct proposal, link);

            sum += proposal->index > seen ? proposal->weight : 0;
        }
    }
    return sum;
}

TEST(each_step_of_a_move_counts_towards_the_limit_of_changes_in_flight)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;

    add_workers();
    for (size_t i = 1; i < WORKERS; i++)
        workers[i].silent = true;
    run_with_workers(200);
    register_web(leader(), 0);
    create_service(leader(), 2);
    request.service = "web";
    request.has_availability_zone_rebalancing = 1;
    request.availability_zone_rebalancing = ECS__AVAILABILITY_ZONE_REBALANCING__VALUE__ENABLED;
    ask_ok(leader(), "UpdateService", &request);
    run_with_workers(1000);
    ck_assert_uint_eq(running_on(0), 2);

    workers[1].silent = false;
    /* The move, the replacement's start, the original's stop, and the reports of those two. */
    ck_assert_uint_eq(run_and_weigh(60000), 5);
    ck_assert_uint_eq(running_on(0), 1);
    ck_assert_uint_eq(running_on(1), 1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
