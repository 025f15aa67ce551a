/* Test when a worker on which a deployment's tasks keep failing is avoided, and for how long. */
#include "tests/unit/apply_world.h"

enum { MINUTE_MS = 60 * 1000 };

static uint64_t service;
static unsigned last_task;

static void create_web_service(void)
{
    register_definition("web", 1, 1, 0);
    service = create_service("web", "web:1", 2, 1);
    last_task = 0;
}

/* Have a task exit on `worker` after running for `ran_ms`; 0 means it never ran. */
static void end_task(uint64_t worker, uint64_t ran_ms)
{
    place_tasks(service, 1, ++last_task, 1, worker);
    if (ran_ms)
        report(worker, last_task, STATE__TASK_STATE__TASK_RUNNING, w.now_ms, 0, "");
    w.now_ms += ran_ms;
    report(worker, last_task, STATE__TASK_STATE__TASK_STOPPED, ran_ms ? w.now_ms - ran_ms : 0,
           w.now_ms, "no space left on device");
    ck_assert_done();
}

/* Return 0 if the worker is not avoided or has no record. */
static uint64_t avoided_until(uint64_t worker)
{
    State__Deployment *deployment = deployment_of(service, 1);
    uint64_t until_ms = 0;

    for (size_t i = 0; i < deployment->n_failing_workers; i++)
        if (deployment->failing_workers[i]->worker_seq == worker)
            until_ms = deployment->failing_workers[i]->avoided_until_ms;
    state__deployment__free_unpacked(deployment, NULL);
    return until_ms;
}

static size_t failing_worker_count(void)
{
    State__Deployment *deployment = deployment_of(service, 1);
    size_t count = deployment->n_failing_workers;

    state__deployment__free_unpacked(deployment, NULL);
    return count;
}

static int count_avoid_event(void *context, const State__ServiceEvent *event)
{
    *(size_t *)context += strstr(event->message, " avoids ") != NULL;
    return 0;
}

static size_t avoid_event_count(void)
{
    size_t count = 0;

    ck_assert_int_eq(table_service_events(w.txn, service, count_avoid_event, &count), 0);
    return count;
}

TEST(three_failures_within_five_minutes_are_enough)
{
    uint64_t bad = register_worker(1, "", 4096, 4096, 1);
    uint64_t good = register_worker(2, "", 4096, 4096, 1);

    create_web_service();
    end_task(bad, 1000);
    end_task(good, 0);
    w.now_ms += 4 * MINUTE_MS;
    end_task(bad, 9000);
    ck_assert_uint_eq(avoided_until(bad), 0);
    end_task(bad, 0);
    ck_assert_uint_eq(avoided_until(bad), w.now_ms + 5 * MINUTE_MS);
    ck_assert_uint_eq(avoided_until(good), 0);
    ck_assert_event(service, "(service web) avoids (container-instance "
                             "00000000000000000000000000000001) for 5 minutes: 3 tasks failed "
                             "there.");
}

TEST(failures_far_apart_and_tasks_that_ran_are_not)
{
    uint64_t worker = register_worker(1, "", 4096, 4096, 1);

    create_web_service();
    for (int i = 0; i < 6; i++) {
        end_task(worker, 0);
        w.now_ms += 3 * MINUTE_MS;
    }
    for (int i = 0; i < 6; i++)
        end_task(worker, 11000);
    ck_assert_uint_eq(avoided_until(worker), 0);
}

/* An image that is pushed after its service was created would otherwise empty whole zones. */
TEST(a_lab_like_aws_avoids_no_worker)
{
    uint64_t worker;

    world_reopen_like_aws();
    worker = register_worker(1, "", 4096, 4096, 1);
    create_web_service();
    for (int i = 0; i < 3; i++)
        end_task(worker, 0);
    ck_assert_uint_eq(avoided_until(worker), 0);
}

TEST(more_failures_prolong_avoidance_without_a_new_event)
{
    uint64_t worker = register_worker(1, "", 4096, 4096, 1);

    create_web_service();
    for (int i = 0; i < 8; i++, w.now_ms += MINUTE_MS)
        end_task(worker, 0);
    ck_assert_uint_eq(avoided_until(worker), w.now_ms + 4 * MINUTE_MS);
    ck_assert_uint_eq(avoid_event_count(), 1);
    w.now_ms += 10 * MINUTE_MS;
    for (int i = 0; i < 3; i++)
        end_task(worker, 0);
    ck_assert_uint_eq(avoid_event_count(), 2);
}

TEST(the_last_sixteen_are_remembered)
{
    uint64_t workers[20];

    for (unsigned i = 0; i < 20; i++)
        workers[i] = register_worker(i + 1, "", 4096, 4096, 1);
    create_web_service();
    for (unsigned i = 0; i < 20; i++) {
        for (int j = 0; j < 3; j++)
            end_task(workers[i], 0);
        end_task(workers[0], 0); /* This worker keeps failing, so its record is never the oldest. */
    }
    ck_assert_uint_eq(failing_worker_count(), 16);
    ck_assert_uint_ne(avoided_until(workers[0]), 0);
    ck_assert_uint_eq(avoided_until(workers[4]), 0);
    ck_assert_uint_ne(avoided_until(workers[5]), 0);
    ck_assert_uint_ne(avoided_until(workers[19]), 0);
}

/* The update may have fixed the cause. */
TEST(an_update_forgets_them)
{
    uint64_t worker = register_worker(1, "", 4096, 4096, 1);

    create_web_service();
    for (int i = 0; i < 3; i++)
        end_task(worker, 0);
    ck_assert_uint_eq(failing_worker_count(), 1);
    update_service("web", 3, NULL, false);
    ck_assert_uint_eq(failing_worker_count(), 0);
}

TEST(a_daemon_has_no_other_place)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;
    uint64_t worker = register_worker(1, "", 4096, 4096, 1);

    register_definition("web", 1, 1, 0);
    request.service_name = "web";
    request.task_definition = "web:1";
    request.has_scheduling_strategy = true;
    request.scheduling_strategy = ECS__SCHEDULING_STRATEGY__VALUE__DAEMON;
    body.request = &request;
    body.deployment_id = "ecs-svc/1";
    APPLY(CREATE_SERVICE, create_service, &body);
    ck_assert_done();
    service = 1;
    last_task = 0;
    for (int i = 0; i < 3; i++)
        end_task(worker, 0);
    ck_assert_uint_eq(failing_worker_count(), 0);
}

SUITE(.set_up = world_open, .tear_down = world_close);
