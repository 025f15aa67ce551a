/* Tests of what limits the records of deleted ECS resources. */
#include "proto/limits/ecs.h"
#include "server/api/ecs/purge.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/cases.h"

#define HOUR_MS UINT64_C(3600000)

static size_t keys_in(enum table table)
{
    size_t count;

    ck_assert_int_eq(txn_count(w.txn, table, &count), 0);
    return count;
}

static void set_up(void)
{
    world_open();
    create_cluster("default");
    register_definition("web", 1, 4, 0);
}

SUITE(.set_up = set_up, .tear_down = world_close);

/* Advance the clock, and fire the timers that are due. */
static void pass(uint64_t ms)
{
    Command__AdvanceQueues body = COMMAND__ADVANCE_QUEUES__INIT;
    struct state_timer first;

    body.steps = 500;
    for (w.now_ms += ms; state_timer_first(w.txn, &first) == 0 && first.due_ms <= w.now_ms;) {
        APPLY(ADVANCE_QUEUES, advance_queues, &body);
        w.now_ms++;
    }
}

/* ---- services and clusters */

TEST(a_deleted_service_goes_after_its_time_and_its_successor_stays)
{
    scope(service_record_free) State__Service *found = NULL;
    uint64_t old, successor;

    old = create_service("one", "web", 0, 1);
    delete_service("one", false);
    successor = create_service("one", "web", 0, 2);
    pass(PURGE_AFTER_MS - 1);
    ck_assert_uint_eq(keys_in(TABLE_SERVICE), 2);
    pass(1);
    ck_assert(changed(CHANGE_SERVICE, old));
    ck_assert_uint_eq(keys_in(TABLE_SERVICE), 1);
    ck_assert_int_eq(table_service_by_name(w.txn, 1, "one", &found), 0);
    ck_assert_uint_eq(found->seq, successor);
}

TEST(a_service_waits_for_its_stopped_tasks_even_if_its_successor_goes_first)
{
    const uint64_t worker = register_worker(1, "default", 1024, 1024, 1);
    uint64_t service;

    service = create_service("one", "web", 1, 1);
    place_tasks(service, 1, 1, 1, worker);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, w.now_ms, w.now_ms, "");
    delete_service("one", true);
    create_service("one", "web", 0, 2);
    delete_service("one", false);
    pass(PURGE_AFTER_MS);
    ck_assert_int_eq(table_has(w.txn, &ecs_service_table, key_number(service)), 0);
    ck_assert_uint_eq(keys_in(TABLE_SERVICE), 1);
    expire(w.now_ms, 0, 10);
    pass(HOUR_MS);
    ck_assert_uint_eq(keys_in(TABLE_SERVICE), 0);
}

TEST(a_cluster_waits_for_the_record_of_a_removed_worker)
{
    Command__DeregisterContainerInstance removal = COMMAND__DEREGISTER_CONTAINER_INSTANCE__INIT;

    create_cluster("empty");
    register_worker(1, "default", 1024, 1024, 1);
    removal.worker = "w";
    APPLY(DEREGISTER_CONTAINER_INSTANCE, deregister_container_instance, &removal);
    delete_cluster("default");
    ck_assert_done();
    delete_cluster("empty");
    pass(PURGE_AFTER_MS);
    ck_assert_uint_eq(keys_in(TABLE_CLUSTER), 1);
    ck_assert_int_eq(table_has(w.txn, &cluster_table, key_number(1)), 0);
}

/* The migration converts 100 records per command. Every service but the first is deleted. */
TEST(an_upgrade_starts_the_time_of_each_record_that_level_3_has_deleted)
{
    enum { SERVICES = 210 };
    Command__AdvanceQueues body = COMMAND__ADVANCE_QUEUES__INIT;

    world_close();
    world_level = 3;
    set_up();
    create_service("kept", "web", 0, 1);
    for (unsigned i = 1; i < SERVICES; i++) {
        create_service(id_of(i), "web", 0, 1);
        delete_service(id_of(i), false);
    }
    create_cluster("old");
    delete_cluster("old");
    pass(2 * PURGE_AFTER_MS);
    world_upgrade();
    body.steps = 500;
    APPLY(ADVANCE_QUEUES, advance_queues, &body);
    ck_assert_uint_lt(keys_in(TABLE_QUEUE_TIMER), SERVICES / 2);
    pass(0);
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_TIMER), SERVICES); /* One is the cluster's. */
    ck_assert_uint_eq(keys_in(TABLE_SERVICE), SERVICES);
    pass(PURGE_AFTER_MS);
    ck_assert_uint_eq(keys_in(TABLE_SERVICE), 1);
    ck_assert_uint_eq(keys_in(TABLE_CLUSTER), 1);
}

/* ---- capacity providers and families */

TEST(the_oldest_deleted_provider_makes_space_for_a_new_one)
{
    Ecs__CreateCapacityProviderRequest request = ECS__CREATE_CAPACITY_PROVIDER_REQUEST__INIT;
    Ecs__AutoScalingGroupProvider group = ECS__AUTO_SCALING_GROUP_PROVIDER__INIT;
    Command__CreateCapacityProvider body = COMMAND__CREATE_CAPACITY_PROVIDER__INIT;
    State__CapacityProvider provider = STATE__CAPACITY_PROVIDER__INIT;

    world_reopen_at(3);
    request.auto_scaling_group_provider = &group;
    body.request = provider.spec = &request;
    for (unsigned i = 0; i < LIMIT_PROVIDERS_ALL; i++) {
        scope(text_free) char *name = mem_format("p%u", i);

        provider.name = request.name = group.auto_scaling_group_arn = name;
        provider.active = i != 7 && i != 8;
        provider.created_ms = LIMIT_PROVIDERS_ALL - i;
        ck_assert_int_eq(table_put(w.txn, &capacity_provider_table, &provider), 0);
    }
    request.name = group.auto_scaling_group_arn = "first";
    APPLY(CREATE_CAPACITY_PROVIDER, create_capacity_provider, &body);
    ck_assert_ptr_nonnull(w.result->problem);
    world_upgrade();
    APPLY(CREATE_CAPACITY_PROVIDER, create_capacity_provider, &body);
    ck_assert_done();
    ck_assert_int_eq(table_has(w.txn, &capacity_provider_table, key_text("p8")), TABLE_ABSENT);
    request.name = group.auto_scaling_group_arn = "second";
    APPLY(CREATE_CAPACITY_PROVIDER, create_capacity_provider, &body);
    ck_assert_done();
    request.name = group.auto_scaling_group_arn = "third";
    APPLY(CREATE_CAPACITY_PROVIDER, create_capacity_provider, &body);
    ck_assert_ptr_nonnull(w.result->problem);
    ck_assert_uint_eq(keys_in(TABLE_CAPACITY_PROVIDER), LIMIT_PROVIDERS_ALL);
}

static void remove_revision(const char *family, uint32_t revision, size_t families_max)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(text_free) char *name = mem_format("%s:%u", family, revision);

    deregister_definition(name);
    ck_assert_int_eq(table_task_definition(w.txn, family, revision, &definition), 0);
    ck_assert_int_eq(table_del_task_definition(w.txn, definition, families_max), 0);
}

TEST(only_beyond_the_limit_a_family_goes_with_its_last_revision)
{
    register_definition("job", 1, 4, 0);
    remove_revision("job", 1, 2);
    ck_assert_uint_eq(register_definition("job", 1, 4, 0), 2);
    register_definition("job", 1, 4, 0);
    remove_revision("job", 3, 1);
    ck_assert_uint_eq(keys_in(TABLE_FAMILY), 2);
    remove_revision("job", 2, 1);
    ck_assert_uint_eq(register_definition("job", 1, 4, 0), 1);
}
