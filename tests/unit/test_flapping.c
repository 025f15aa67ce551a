/* Test workers' histories of losses, and the traffic of tasks on flapping workers. */
#include "proto/codec/message.h"
#include "server/api/cloudmap/endpoints.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_virtual.h"
#include "server/api/elbv2/configuration_group.h"
#include "server/manager/features/prometheus/workload_counts.h"
#include "tests/unit/target_world.h"

enum { FIRST_MS = 30000, MEMORY_MS = 10 * 60 * 1000, FIRST_PORT = 4000 };

static uint64_t shaky, stable, service;

static void set_up(void)
{
    world_open();
    create_cluster("default");
    shaky = register_worker(1, "default", 4096, 4096, 1);
    stable = register_worker(2, "default", 4096, 4096, 1);
}

static void lose(uint32_t flapping_ms)
{
    Command__LoseWorkers body = COMMAND__LOSE_WORKERS__INIT;

    body.worker_seqs = &shaky;
    body.flapping_ms = &flapping_ms;
    body.n_worker_seqs = body.n_flapping_ms = 1;
    APPLY(LOSE_WORKERS, lose_workers, &body);
    ck_assert_done();
}

static void drop_out(unsigned times, uint32_t flapping_ms)
{
    while (times-- > 0) {
        lose(flapping_ms);
        w.now_ms += 1000;
        register_worker(1, "default", 4096, 4096, 1);
    }
}

static void end_flapping(uint64_t loss_count)
{
    Command__EndFlapping body = COMMAND__END_FLAPPING__INIT;

    body.worker_seq = shaky;
    body.loss_count = loss_count;
    APPLY(END_FLAPPING, end_flapping, &body);
    ck_assert_done();
}

static void ck_assert_history(uint64_t loss_count, uint64_t flapping_ms)
{
    scope(worker_record_free) State__Worker *worker = NULL;

    ck_assert_int_eq(table_worker(w.txn, shaky, &worker), 0);
    ck_assert_uint_eq(worker->loss_count, loss_count);
    ck_assert_uint_eq(worker->flapping_ms, flapping_ms);
}

/* ---- the history */

TEST(the_wait_begins_with_the_third_loss_and_doubles_up_to_a_limit)
{
    static const uint64_t waits_s[] = {0, 0, 30, 60, 120, 240, 480, 480};

    for (size_t i = 0; i < sizeof waits_s / sizeof *waits_s; i++) {
        drop_out(1, FIRST_MS);
        ck_assert_history(i + 1, waits_s[i] * 1000);
    }
    drop_out(100, FIRST_MS);
    ck_assert_history(108, 480000);
}

TEST(losses_are_forgotten_after_a_calm_and_not_before)
{
    drop_out(3, FIRST_MS);
    end_flapping(3);
    ck_assert_history(3, 0);
    w.now_ms += MEMORY_MS - 2000;
    drop_out(1, FIRST_MS);
    ck_assert_history(4, 2 * (uint64_t)FIRST_MS);
    end_flapping(4);
    w.now_ms += MEMORY_MS;
    drop_out(2, FIRST_MS);
    ck_assert_history(6, 0);
}

TEST(a_loss_is_counted_once_even_if_it_is_excused)
{
    drop_out(5, 0);
    for (int i = 0; i < 3; i++)
        lose(FIRST_MS);
    ck_assert_history(6, 0);
}

TEST(a_command_from_an_old_log_records_nothing)
{
    lose_worker(shaky);
    ck_assert_history(0, 0);
}

TEST(an_end_that_a_loss_has_overtaken_changes_nothing)
{
    drop_out(4, FIRST_MS);
    end_flapping(3);
    ck_assert_history(4, 2 * (uint64_t)FIRST_MS);
}

TEST(losses_are_in_the_metrics)
{
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *losses = mem_format("id=\"%s\"} 3\n", id_of(1));
    scope(text_free) char *flapping = mem_format("id=\"%s\"} 1\n", id_of(1));

    drop_out(3, FIRST_MS);
    ck_assert_int_eq(workload_counts_collect(w.txn, &text), 0);
    ck_assert_ptr_nonnull(strstr(buffer_text(&text), "# TYPE cais_worker_losses_total counter\n"));
    ck_assert_ptr_nonnull(strstr(buffer_text(&text), losses));
    ck_assert_ptr_nonnull(strstr(strstr(buffer_text(&text), "cais_worker_flapping{"), flapping));
}

/* ---- traffic */

static void create_web(void)
{
    static struct apply command; /* It keeps what it loads. */

    command.txn = w.txn;
    add_group(WEB_SEQ, "web", NULL, NULL, 1);
    define("web", NULL);
    service = create_balanced("web", "web", 9, WEB_ARN, -1);
    ck_assert_int_eq(map_add_virtual(&command, service, false, &(uint32_t){0}), 0);
}

static void start_task(unsigned number, uint64_t worker)
{
    scope(text_free) char *address = mem_format("10.64.0.%u", number);

    place_tasks(service, primary_of(service), number, 1, worker);
    report_running(worker, number, FIRST_PORT + number, address);
    report_target_health(WEB_SEQ, number, STATE__HEALTH_STATE__HEALTH_HEALTHY, "", false);
}

static size_t preferred_targets(void)
{
    scope(message_free) ProtobufCMessage *message =
        message_new(&balancer__configuration__descriptor);
    Balancer__Configuration *out = (Balancer__Configuration *)message;
    const struct arns groups = {.items = (char *[]){WEB_ARN}, .count = 1};
    const State__Worker node = STATE__WORKER__INIT;
    size_t count = 0;

    ck_assert_int_eq(configuration_add_groups(w.txn, NULL, &node, &groups, out), 0);
    for (size_t i = 0; i < out->groups[0]->n_targets; i++) {
        const Balancer__Target *target = out->groups[0]->targets[i];

        count += !target->is_on_flapping_worker && !target->draining;
    }
    return count;
}

/* Cloud Map's names and Service Connect both use these. */
static size_t preferred_endpoints(void)
{
    scope(service_record_free) State__Service *record = service_of(service);
    Ecs__ServiceRegistry name = ECS__SERVICE_REGISTRY__INIT;
    State__Service named = *record;
    Ecs__CreateServiceRequest spec = *record->spec;
    State__Registry registry = STATE__REGISTRY__INIT;
    State__Settings settings = current_settings();
    struct endpoints endpoints;
    size_t count;

    spec.service_registries = (Ecs__ServiceRegistry *[]){&name};
    spec.n_service_registries = 1;
    named.spec = &spec;
    ck_assert_int_eq(table_put_service(w.txn, &named), 0);
    registry.service_seqs = &service;
    registry.n_service_seqs = 1;
    ck_assert_int_eq(endpoints_read(w.txn, &settings, &registry, &endpoints), 0);
    ck_assert_int_eq(table_put_service(w.txn, record), 0);
    endpoints_prefer_healthy(&endpoints);
    count = endpoints.count;
    endpoints_fini(&endpoints);
    return count;
}

static void ck_assert_traffic(size_t serving_count, size_t spare_count)
{
    Network__VirtualService *virtual;

    ck_assert_uint_eq(preferred_targets(), serving_count);
    ck_assert_uint_eq(preferred_endpoints(), serving_count);
    ck_assert_int_eq(table_get(w.txn, &map_virtual_table, key_number(service), &virtual), 0);
    ck_assert_uint_eq(virtual->n_ready, serving_count);
    ck_assert_uint_eq(virtual->n_standby, spare_count);
    message_free(&virtual->base);
}

TEST(tasks_on_a_flapping_worker_get_traffic_only_while_the_others_are_too_few)
{
    create_web();
    drop_out(3, FIRST_MS);
    start_task(1, shaky);
    start_task(2, shaky);
    ck_assert_traffic(2, 0);
    start_task(3, stable);
    ck_assert_traffic(3, 0);
    start_task(4, stable);
    ck_assert_traffic(2, 2);
    stop_task(id_of(4), "enough");
    ck_assert_traffic(3, 0);
    stop_task(id_of(2), "enough");
    ck_assert_traffic(1, 1);
    end_flapping(3);
    ck_assert_traffic(2, 0);
}

SUITE(.set_up = set_up, .tear_down = world_close);
