/* Tests of the index of what clusters, services and tasks use. apply_world.h compares it with the
 * records after each command. */
#include "server/api/ecs/references.h"
#include "server/api/kit/table.h"
#include "server/api/state/tables_write.h"
#include "server/api/state/zones.h"
#include "storage/record.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/cases.h"

enum { CLUSTERS = 450, FIRST_SEQ = 101 }; /* Three steps. */

static size_t keys_in(enum table table)
{
    size_t count;

    ck_assert_int_eq(txn_count(w.txn, table, &count), 0);
    return count;
}

static size_t count_with(enum relation relation, uint64_t cluster_seq)
{
    size_t count;

    ck_assert_int_eq(
        references_count(w.txn, (struct reference){relation, NULL, cluster_seq}, &count), 0);
    return count;
}

/* Store clusters and services at level 2, and raise the level. */
static void set_up(void)
{
    State__Cluster cluster = STATE__CLUSTER__INIT;

    world_open_with(settings_at(2));
    create_cluster("default");
    register_definition("web", 1, 4, 0);
    create_service("one", "web", 0, 1);
    create_service("two", "web", 0, 2);
    cluster.status = STATE__CLUSTER_STATUS__CLUSTER_ACTIVE;
    for (cluster.seq = FIRST_SEQ; cluster.seq < FIRST_SEQ + CLUSTERS - 1; cluster.seq++) {
        scope(text_free) char *name = mem_format("c%u", (unsigned)cluster.seq);

        cluster.name = name;
        ck_assert_int_eq(table_add_cluster(w.txn, &cluster), 0);
    }
    ck_assert_int_eq(table_put_counter(w.txn, COUNTER_CLUSTER, cluster.seq - 1), 0);
    ck_assert_uint_eq(keys_in(TABLE_REFERENCE), 0);
    world_raise_level(3);
}

static void build(int steps)
{
    Command__AdvanceQueues body = COMMAND__ADVANCE_QUEUES__INIT;

    body.steps = 500;
    while (steps-- > 0) {
        ck_assert_uint_eq(keys_in(TABLE_QUEUE_TIMER), 1);
        APPLY(ADVANCE_QUEUES, advance_queues, &body);
    }
}

TEST(records_may_change_between_any_two_steps, .rows = 3)
{
    build(_i);
    delete_cluster("c101");
    delete_cluster("c400");
    delete_cluster("c549");
    create_cluster("new");
    create_service("three", "web", 0, 3);
    ck_assert_uint_eq(count_with(CLUSTER_IS_ACTIVE, 0), CLUSTERS - 2);
    ck_assert_uint_eq(count_with(SERVICE_IS_IN_CLUSTER, 1), 3);
    build(2 - _i);
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_TIMER), 0);
    ck_assert_uint_eq(count_with(CLUSTER_IS_ACTIVE, 0), CLUSTERS - 2);
    ck_assert_uint_eq(count_with(SERVICE_IS_IN_CLUSTER, 1), 3);
    ck_assert_uint_eq(count_with(SERVICE_IS_IN_CLUSTER, FIRST_SEQ), 0);
}

TEST(a_service_without_a_deployment_keeps_its_cluster, .rows = 2)
{
    Ecs__DeploymentController controller = ECS__DEPLOYMENT_CONTROLLER__INIT;
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;

    build(2 * _i);
    controller.has_type = true;
    controller.type = ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__EXTERNAL;
    request.cluster = "c101";
    request.service_name = "external";
    request.deployment_controller = &controller;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000001";
    APPLY(CREATE_SERVICE, create_service, &body);
    delete_cluster("c101");
    ck_assert_ptr_nonnull(w.result->problem);
    ck_assert_int_eq(w.result->problem->code, COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_SERVICES);
}

TEST(each_zone_is_listed_once_while_it_has_a_worker, .rows = 2)
{
    static char *const names[] = {"east-2", "east", "gone", "east", ""};
    scope(zones_fini) struct zones zones = {0};
    State__Worker worker = STATE__WORKER__INIT;

    build(2 * _i);
    worker.status = STATE__WORKER_STATUS__WORKER_ACTIVE;
    for (worker.seq = 1; worker.seq <= ROWS(names); worker.seq++) {
        worker.zone = names[worker.seq - 1];
        ck_assert_int_eq(table_put_worker(w.txn, &worker), 0);
    }
    worker.seq = 3;
    worker.zone = "gone";
    worker.status = STATE__WORKER_STATUS__WORKER_INACTIVE;
    ck_assert_int_eq(table_put_worker(w.txn, &worker), 0);
    ck_assert_int_eq(zones_read(w.txn, &zones, NULL), 0);
    ck_assert_uint_eq(zones.count, 2);
    ck_assert_str_eq(zones.names[0], "east");
    ck_assert_str_eq(zones.names[1], "east-2");
}

TEST(a_search_of_the_complete_index_reads_no_records)
{
    const struct key first = key_number(1);

    build(2);
    damage_record(TABLE_CLUSTER, key_bytes(&first));
    damage_record(TABLE_SERVICE, key_bytes(&first));
    ck_assert_uint_eq(count_with(CLUSTER_IS_ACTIVE, 0), CLUSTERS);
    ck_assert_uint_eq(count_with(SERVICE_USES_NETWORK, 0), 0);
}

TEST(a_lost_or_extra_entry_or_timer_is_found, .rows = 4)
{
    enum table table = _i < 2 ? TABLE_REFERENCE : TABLE_QUEUE_TIMER;
    scope(text_free) char *difference = NULL;
    struct bytes first, last;
    struct key key = {0};

    ck_assert_int_eq(txn_bounds(w.txn, table, &first, &last), 0);
    key_add(&key, last.base, last.len);
    key.at[key.len - 1] += (uint8_t)(_i % 2);
    ck_assert_int_eq((_i % 2 ? record_mark : record_drop)(w.txn, table, &key), 0);
    ck_assert_int_eq(tables_check(w.txn, &difference), 0);
    ck_assert_ptr_nonnull(difference);
}

SUITE(.set_up = set_up, .tear_down = world_close);
