/* From the tasks' records and the workers' reports to GetCost, across changes of leaders. */
#include "server/manager/cost/accountant.h"
#include "tests/unit/cost_world.h"
#include "tests/unit/usages_told.h"

#define BY_ALL "{'groupBy':['cluster','service','launchType','spot','zone']}"

enum { WORKER = 99, LOOK_S = 10 };

static uint64_t worker_seq, service_seq;

/* Tasks of `web` reserve half a vCPU and 2 GB. */
static void begin(void)
{
    managers_open();
    usages = usages_new();
    w.now_ms = T0 * UINT64_C(1000);
    create_cluster("default");
    register_definition("web", 512, 2048, 0);
    worker_seq = register_worker(WORKER, "default", 4096, 16384, 1);
    service_seq = create_service("web", "web", 3, 1);
}

static void end(void)
{
    usages_free(usages);
    managers_close();
}

static void place(unsigned task, double after_s)
{
    w.now_ms = (uint64_t)((T0 + after_s) * 1000);
    place_tasks(service_seq, 1, task, 1, worker_seq);
    ck_assert_uint_eq(w.result->n_task_ids, 1);
}

static void stop(unsigned task, double after_s)
{
    w.now_ms = (uint64_t)((T0 + after_s) * 1000);
    report(worker_seq, task, STATE__TASK_STATE__TASK_STOPPED, 0, w.now_ms, "done");
    ck_assert_done();
}

static struct accountant *lead(unsigned manager)
{
    return accountant_new(
        &(struct accountant_config){w.env, usages, managers[manager], LOOK_S, 60});
}

/* The looks from one time to another, both included. reached: a bit for each manager. */
static void look(struct accountant *leader, uint32_t from_s, uint32_t to_s, unsigned reached)
{
    commit();
    for (uint32_t at_s = from_s; at_s <= to_s; at_s += LOOK_S) {
        struct broadcast told = {0};

        ck_assert_int_eq(accountant_look(leader, T0 + at_s, at_s * UINT64_C(1000), &told), 0);
        for (size_t i = 0; i < told.count * MANAGERS; i++)
            if (reached & 1u << i % MANAGERS)
                ck_assert_int_eq(cost_answers(&(struct cost_room){managers[i % MANAGERS], w.env},
                                              broadcast_question(&told, i / MANAGERS), NULL),
                                 0);
        broadcast_fini(&told);
    }
}

TEST(a_task_counts_from_its_placement_until_it_has_stopped)
{
    struct accountant *leader;

    begin();
    leader = lead(0);
    place(1, 30); /* 90 s until the last look. */
    place(2, 41); /* 1.5 s between two looks. */
    stop(2, 42.5);
    delete_service("web", true);
    look(leader, 50, 120, 3);
    get_cost(T0 + 120, BY_ALL);
    ck_assert_uint_eq(cost->n_rows, 1);
    ck_assert_str_eq(cost->rows[0]->cluster, "default");
    ck_assert_str_eq(cost->rows[0]->service, "web");
    ck_assert_str_eq(cost->rows[0]->launch_type, "EC2");
    ck_assert_str_eq(cost->rows[0]->zone, "us-east-1a");
    ck_assert_near(cost->rows[0]->task_hours, 91.5 / HOUR);
    ck_assert_near(cost->rows[0]->vcpu_hours, 45.75 / HOUR);
    ck_assert_near(cost->rows[0]->gb_hours, 183.0 / HOUR);
    ck_assert_near(cost->rows[0]->measured_task_hours, 0);
    accountant_free(leader);
    end();
}

TEST(each_gpu_counts)
{
    scope(message_free) ProtobufCMessage *request =
        request_of(&ecs__register_task_definition_request__descriptor,
                   "{'family':'train','containerDefinitions':[{'name':'main','image':'image',"
                   "'memory':1024,'resourceRequirements':[{'type':'GPU','value':'2'}]}]}");
    Command__RegisterTaskDefinition definition = COMMAND__REGISTER_TASK_DEFINITION__INIT;
    State__Quantity gpus = STATE__QUANTITY__INIT, *resources[] = {&gpus};
    Command__RegisterWorker worker = COMMAND__REGISTER_WORKER__INIT;
    struct accountant *leader;

    begin();
    definition.request = (void *)request;
    APPLY(REGISTER_TASK_DEFINITION, register_task_definition, &definition);
    gpus.name = "GPU";
    gpus.count = 4;
    worker.id = id_of(WORKER + 1);
    worker.name = "gpu";
    worker.zone = "us-east-1b";
    worker.address = "127.0.0.2";
    worker.cpu = worker.memory = 4096;
    worker.session = worker.n_resources = 1;
    worker.resources = resources;
    APPLY(REGISTER_WORKER, register_worker, &worker);
    worker_seq = w.result->seq;
    service_seq = create_service("train", "train", 1, 2);
    place_tasks(service_seq, 2, 1, 1, worker_seq);
    leader = lead(0);
    look(leader, 60, 60, 3);
    get_cost(T0 + 60, BY_ALL);
    ck_assert_str_eq(cost->rows[0]->zone, "us-east-1b");
    ck_assert_near(cost->rows[0]->gpu_hours, 120.0 / HOUR);
    ck_assert_near(cost->rows[0]->vcpu_hours, 0);
    accountant_free(leader);
    end();
}

TEST(use_counts_for_the_time_that_was_measured)
{
    struct accountant *leader;

    begin();
    leader = lead(0);
    place(1, 0);
    /* The first report tells no rate. Then come 10 s of one core, and 40 s of none, with 1 GB. */
    for (uint32_t at_s = 10; at_s <= 60; at_s += LOOK_S) {
        tell(id_of(WORKER), at_s * UINT64_C(1000),
             &(struct told){1, "service:web", at_s > 10 ? 10000 : 0, 1 << 20, 0, 0});
        look(leader, at_s, at_s, 3);
    }
    get_cost(T0 + 60, "{'advice':true,'adviceAfterSeconds':0}");
    ck_assert_near(cost->rows[0]->task_hours, 60.0 / HOUR);
    ck_assert_near(cost->rows[0]->measured_task_hours, 50.0 / HOUR);
    ck_assert_near(cost->rows[0]->used_vcpu_hours, 10.0 / HOUR);
    ck_assert_near(cost->rows[0]->used_gb_hours, 50.0 / HOUR);
    ck_assert_uint_eq(cost->n_advice, 0); /* The mean is a fifth of a core, but the peak is one. */
    accountant_free(leader);
    end();
}

TEST(a_new_leader_makes_up_for_what_is_missing_and_nothing_counts_twice)
{
    struct accountant *first, *second;

    begin();
    first = lead(0);
    second = lead(1);
    place(1, 0);
    look(first, 10, 120, 3);
    look(first, 130, 180, 1); /* Its last minute does not reach the next leader. */
    place(2, 200);            /* 100 s while nobody leads. */
    stop(2, 300);
    look(second, 610, 720, 3);
    for (int manager = 0; manager < MANAGERS; manager++) {
        struct metrics *other = steal(managers[1 - manager]);

        get_cost(T0 + 720, "{}");
        ck_assert_near(cost->rows[0]->task_hours, 820.0 / HOUR);
        ck_assert_int_eq(cost->periods[0]->missing_seconds, 0);
        managers[1 - manager] = other;
    }
    accountant_free(first);
    accountant_free(second);
    end();
}

TEST(what_is_more_than_50_minutes_ago_stays_a_gap)
{
    struct accountant *first, *second;

    begin();
    first = lead(0);
    second = lead(1);
    place(1, 0);
    look(first, 10, 600, 3);
    look(second, 2 * HOUR, 2 * HOUR + 50, 3); /* Six minutes a look; and the last 14 of 50 */
    look(second, 2 * HOUR, 2 * HOUR + 20, 3); /* by a clock that was set back. */
    get_cost(T0 + 2 * HOUR + 50, "{'period':'hour','since':1700006400}");
    ck_assert_int_eq(cost->periods[0]->missing_seconds, 3000);
    ck_assert_int_eq(cost->periods[1]->missing_seconds, 600);
    ck_assert_int_eq(cost->periods[2]->missing_seconds, 0);
    ck_assert_near(cost->rows[0]->task_hours, 600.0 / HOUR);
    ck_assert_near(cost->rows[1]->task_hours, 3000.0 / HOUR);
    accountant_free(first);
    accountant_free(second);
    end();
}

TEST(a_leader_that_was_away_waits_until_it_has_caught_up)
{
    struct accountant *leader;

    begin();
    leader = lead(0);
    place(1, 0);
    metrics_set_caught_up(managers[0], 0);
    look(leader, 10, 60, 3);
    get_cost(T0 + 60, "{}");
    ck_assert(!cost->has_recorded_since);
    metrics_set_caught_up(managers[0], UINT64_MAX);
    look(leader, 70, 70, 3);
    get_cost(T0 + 70, "{}");
    ck_assert_near(cost->rows[0]->task_hours, 60.0 / HOUR);
    accountant_free(leader);
    end();
}

SUITE(.set_up = world_open, .tear_down = world_close);
