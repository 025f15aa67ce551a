/* Test how inventories, RemoveVolume and expiry change the records of volumes' copies. */
#include "proto/limits/volumes.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/api/volumes/inventory.h"
#include "tests/unit/volume_job_world.h"

#define STATE(name) VOLUME__COPY_STATE__COPY_##name

enum { KIB = 1 << 10, MIB = 1 << 20, HOUR_MS = 60 * MINUTE_MS };

/* Return a worker's copy of "data", or NULL. The result is valid until the next call. */
static Volume__Copy *copy_on(unsigned worker)
{
    static Volume__Copy *copy;

    copy_record_free(steal(copy));
    ck_assert_int_ge(table_get(w.txn, &volume_copy_table, key_numbers(data()->seq, worker), &copy),
                     0);
    return copy;
}

static void store(const Volume__Copy *copy)
{
    ck_assert_int_eq(table_put(w.txn, &volume_copy_table, copy), 0);
}

static void set_state(unsigned worker, Volume__CopyState state)
{
    Volume__Copy *copy = copy_on(worker);

    copy->state = state;
    store(copy);
}

static size_t count_in(enum table table)
{
    size_t count;

    ck_assert_int_eq(txn_count(w.txn, table, &count), 0);
    return count;
}

static void has_directory(unsigned worker, const char *name, uint64_t size, const char *problem)
{
    Volume__Directory directory = VOLUME__DIRECTORY__INIT, *directories[] = {&directory};
    Volume__Inventory inventory = VOLUME__INVENTORY__INIT;

    directory.name = (char *)name;
    directory.measured = true;
    directory.size_bytes = size;
    directory.problem = (char *)problem;
    inventory.directories = directories;
    inventory.n_directories = 1;
    inventory.index = w.index;
    send_inventory(worker, &inventory);
}

/* Report `count` directories whose names start with `prefix`. */
static void has_many(unsigned worker, char prefix, size_t count)
{
    Volume__Inventory *inventory = (void *)message_new(&volume__inventory__descriptor);

    inventory->directories = mem_new_array(Volume__Directory *, count);
    for (size_t i = 0; i < count; i++) {
        inventory->directories[i] = (void *)message_new(&volume__directory__descriptor);
        inventory->directories[i]->name = mem_format("%c%04zu", prefix, i);
    }
    inventory->n_directories = count;
    inventory->index = w.index;
    send_inventory(worker, inventory);
    message_free(&inventory->base);
}

/* The result is valid until the next call. */
static const Volume__SyncResponse *expected_of(unsigned worker)
{
    static Volume__SyncResponse *response;

    message_free((ProtobufCMessage *)response);
    response = (void *)message_new(&volume__sync_response__descriptor);
    ck_assert_int_eq(inventory_expect(w.txn, worker, response), 0);
    return response;
}

/* ---- inventories */

enum { DELETED = -1 };

static const struct {
    int before, if_listed, if_not;
} states[] = {
    {STATE(CLAIMED), STATE(PRESENT), DELETED},
    {STATE(PRESENT), STATE(PRESENT), STATE(MISSING)},
    {STATE(MISSING), STATE(PRESENT), STATE(MISSING)},
    {STATE(SUPERSEDED), STATE(SUPERSEDED), DELETED},
    {STATE(REMOVING), STATE(REMOVING), DELETED},
    {STATE(INCOMING), STATE(INCOMING), STATE(INCOMING)},
};

TEST(an_inventory_changes_the_state_of_an_unused_copy, .rows = 2 * ROWS(states))
{
    bool is_listed = _i % 2;

    has_directories(W2, "data");
    set_state(W2, (Volume__CopyState)states[_i / 2].before);
    has_directories(W2, is_listed ? "data" : "");
    if (!is_listed && states[_i / 2].before == STATE(CLAIMED))
        has_directories(W2, "");
    ck_assert_int_eq(copy_on(W2) ? (int)copy_on(W2)->state : DELETED,
                     is_listed ? states[_i / 2].if_listed : states[_i / 2].if_not);
}

TEST(a_claim_stays_while_its_task_does)
{
    set_state(W1, STATE(CLAIMED));
    has_directories(W1, "");
    ck_assert_copies("w1:claimed");
    end_task(W1, 1);
    has_directories(W1, "");
    has_directories(W1, "");
    ck_assert_uint_eq(count_in(TABLE_VOLUME), 0);
}

TEST(an_inventory_from_before_a_task_ran_does_not_drop_its_claim)
{
    scope(service_record_free) State__Service *service = service_of(1);
    Volume__Inventory empty = VOLUME__INVENTORY__INIT;

    end_task(W1, 1);
    set_state(W1, STATE(CLAIMED));
    for (unsigned task = 2; task <= 3; task++) {
        uint32_t digest;

        place_tasks(service->seq, service->primary_deployment_seq, task, 1, W1);
        empty.index = w.index;
        end_task(W1, task);
        digest = expected_of(W1)->digest;
        send_inventory(W1, &empty);
        send_inventory(W1, &empty);
        ck_assert_copies("w1:claimed");
        ck_assert_uint_ne(expected_of(W1)->digest, digest); /* The worker reads its disk again. */
    }
}

TEST(an_outdated_or_truncated_inventory_proves_no_absence, .rows = 2)
{
    Volume__Inventory inventory = VOLUME__INVENTORY__INIT;

    inventory.truncated = _i;
    inventory.index = inventory.truncated ? w.index : copy_on(W1)->changed_index - 1;
    send_inventory(W1, &inventory);
    ck_assert_done();
    ck_assert_copies("w1:present");
}

TEST(only_a_copy_with_a_task_counts_as_used)
{
    has_directories(W2, "data");
    ck_assert_uint_eq(copy_on(W1)->used_ms, w.now_ms);
    ck_assert_str_eq(copy_on(W1)->service, "db");
    ck_assert_uint_eq(copy_on(W2)->used_ms, 0);
    ck_assert_str_eq(copy_on(W2)->service, "");
}

static const struct {
    uint64_t first, after_ms, second;
    bool is_stored;
} sizes[] = {
    {100 * MIB, HOUR_MS, 100 * MIB, false}, {100 * MIB, 0, 109 * MIB, false},
    {100 * MIB, 0, 110 * MIB, true},        {100 * MIB, 0, 90 * MIB, true},
    {100 * MIB, HOUR_MS, 101 * MIB, true},  {4 * KIB, 0, 40 * KIB, false},
    {4 * KIB, 0, 68 * KIB, true},
};

TEST(a_size_is_stored_if_it_differs_much_or_the_last_is_old, .rows = ROWS(sizes))
{
    has_directory(W1, "data", sizes[_i].first, "");
    w.now_ms += sizes[_i].after_ms;
    has_directory(W1, "data", sizes[_i].second, "");
    ck_assert_uint_eq(w.changes.count, sizes[_i].is_stored);
    ck_assert_uint_eq(copy_on(W1)->size_bytes,
                      sizes[_i].is_stored ? sizes[_i].second : sizes[_i].first);
}

TEST(a_malformed_inventory_is_refused)
{
    scope(text_free) char *long_problem = mem_format("%*s", LIMIT_VOLUME_PROBLEM_BYTES + 1, "");

    has_directories(W1, "b a");
    ck_assert_refused_with("not sorted");
    has_directories(W1, "a a");
    ck_assert_refused_with("not sorted");
    has_directories(W1, "../a");
    ck_assert_refused_with("invalid name");
    has_directory(W1, "data", UINT64_MAX, "");
    ck_assert_refused_with("too large");
    has_directory(W1, "data", 0, long_problem);
    ck_assert_refused_with("too large");
    has_many(W1, 'a', LIMIT_WORKER_VOLUMES + 1);
    ck_assert_refused_with("too many");
}

TEST(only_a_current_agent_may_report)
{
    has_directories(W4, "data");
    ck_assert_refused_with("unknown worker");
    register_worker(W4, "", 1024, 1024, 2);
    has_directories(W4, "data");
    ck_assert_refused_with("stale session");
    call("RemoveWorker", "{'name':'w2'}");
    has_directories(W2, "data");
    ck_assert_refused_with("stale session");
}

TEST(a_worker_cannot_add_records_without_end)
{
    has_many(W2, 'a', LIMIT_WORKER_VOLUMES);
    has_many(W2, 'b', LIMIT_WORKER_VOLUMES);
    ck_assert_uint_eq(count_in(TABLE_VOLUME), 1 + LIMIT_WORKER_VOLUMES);
}

TEST(nothing_is_stored_below_level_3)
{
    world_reopen_at(2);
    rejoin(W1);
    has_directories(W1, "data");
    ck_assert_refused_with("level is too low");
}

/* ---- what a worker is sent */

TEST(a_worker_is_woken_when_a_task_starts_or_stops_on_its_claim)
{
    scope(service_record_free) State__Service *service = service_of(1);
    uint32_t placed, started;

    ck_assert_uint_eq(expected_of(W2)->digest, 0);
    end_task(W1, 1);
    place_tasks(service->seq, service->primary_deployment_seq, 2, 1, W1);
    set_state(W1, STATE(CLAIMED));
    placed = expected_of(W1)->digest;
    report(W1, 2, STATE__TASK_STATE__TASK_RUNNING, w.now_ms, 0, "");
    started = expected_of(W1)->digest;
    ck_assert_uint_ne(started, placed);
    end_task(W1, 2);
    ck_assert_uint_ne(expected_of(W1)->digest, placed);
    ck_assert_uint_ne(expected_of(W1)->digest, started);
}

/* ---- RemoveVolume */

TEST(a_removed_copy_is_on_record_until_its_worker_has_deleted_it)
{
    end_task(W1, 1);
    ck_assert_uint_eq(expected_of(W1)->n_removals, 0);
    call("RemoveVolume", "{'name':'data'}");
    ck_assert_uint_eq(expected_of(W1)->n_removals, 1);
    ck_assert_str_eq(expected_of(W1)->removals[0], "data");
    has_directory(W1, "data", 0, "it is a mount point");
    ck_assert_copies("w1:removing");
    ck_assert_str_eq(copy_on(W1)->problem, "it is a mount point");
    has_directories(W1, "");
    ck_assert_uint_eq(count_in(TABLE_VOLUME), 0);
}

TEST(a_removal_must_name_one_copy)
{
    has_directories(W2, "data logs.db-0");
    call("RemoveVolume", "{'name':'data'}");
    ck_assert_refused_with("several workers have a copy");
    call("RemoveVolume", "{'name':'data','worker':'w3'}");
    ck_assert_refused_with("worker \"w3\" has no copy");
    call("RemoveVolume", "{'name':'logs'}");
    ck_assert_refused_with("each member has its own, such as \"logs.db-0\"");
    call("RemoveVolume", "{'name':'%0255d'}", 0);
    ck_assert_refused_with("there is no volume");
    create_cluster("other");
    join(W4, "a", version_text, "other");
    has_directories(W4, "data");
    call("RemoveVolume", "{'name':'data','worker':'w2'}");
    ck_assert_refused_with("specify one with --cluster");
    call("RemoveVolume", "{'name':'data','cluster':'default','worker':'%s'}", id_of(W2));
    ck_assert_copies("w1:present w2:removing");
}

TEST(a_copy_with_a_task_or_a_job_is_not_removed)
{
    call("RemoveVolume", "{'name':'data'}");
    ck_assert_refused_with("scale service \"db\" to 0 first");
    stop_task(id_of(1), "");
    call("RemoveVolume", "{'name':'data'}");
    ck_assert_refused_with("uses volume \"data\"");
    end_task(W1, 1);
    call("BackupVolume", "{'name':'data'," PLAN "}");
    call("RemoveVolume", "{'name':'data'}");
    ck_assert_refused_with("a backup of volume \"data\" is in progress");
}

TEST(an_old_agent_is_not_ordered_to_remove)
{
    has_directories(W2, "data");
    join(W2, "b", "0.2.0", "");
    call("RemoveVolume", "{'name':'data','worker':'w2'}");
    ck_assert_refused_with("cannot delete volumes");
}

/* The disk of the missing one may come back. */
TEST(of_a_copy_that_is_out_of_reach_only_the_record_is_removed)
{
    has_directories(W2, "data");
    has_directories(W3, "data");
    has_directories(W2, "");
    call("RemoveWorker", "{'name':'w3'}");
    call("RemoveVolume", "{'name':'data','worker':'w2'}");
    call("RemoveVolume", "{'name':'data','worker':'w3'}");
    ck_assert_copies("w1:present");
    has_directories(W2, "data");
    ck_assert_copies("w1:present w2:present");
}

TEST(the_backup_plan_goes_with_the_last_copy)
{
    end_task(W1, 1);
    has_directories(W2, "data");
    call("BackupVolume", "{'name':'data','planOnly':true," PLAN "}");
    call("RemoveVolume", "{'name':'data','worker':'w2'}");
    ck_assert_ptr_nonnull(data()->backup_plan);
    call("RemoveVolume", "{'name':'data','worker':'w1'}");
    ck_assert_ptr_null(data()->backup_plan);
}

TEST(the_copy_that_is_kept_no_longer_counts_as_started_empty)
{
    Volume__Copy *copy = copy_on(W1);

    copy->started_empty = true;
    store(copy);
    has_directories(W2, "data");
    call("RemoveVolume", "{'name':'data','worker':'w2'}");
    ck_assert(copy_on(W1)->started_empty);
    has_directories(W2, "");
    ck_assert(!copy_on(W1)->started_empty);
}

/* ---- expiry */

static void deregister(unsigned worker, const char *cluster)
{
    call("DeregisterContainerInstance", "{'cluster':'%s','containerInstance':'%s'}", cluster,
         id_of(worker));
    ck_assert_done();
    lose_worker(worker);
}

static void expire_all(void)
{
    w.now_ms += HOUR_MS;
    expire(w.now_ms, w.now_ms, 100);
}

TEST(a_deregistered_worker_is_on_record_while_it_has_copies)
{
    has_directories(W2, "data");
    deregister(W2, "default");
    deregister(W3, "default");
    expire_all();
    ck_assert_uint_eq(count_in(TABLE_WORKER), 2);
    ck_assert_copies("w1:present w2:present");
    call("RemoveVolume", "{'name':'data','worker':'w2'}");
    expire_all();
    ck_assert_uint_eq(count_in(TABLE_WORKER), 1);
}

TEST(a_removed_worker_is_listed_for_an_hour)
{
    call("RemoveWorker", "{'name':'w2'}");
    ck_assert_ptr_nonnull(strstr(read_json("ListWorkers", "{}"), "'w2'"));
    w.now_ms += HOUR_MS + 1;
    ck_assert_ptr_null(strstr(read_json("ListWorkers", "{}"), "'w2'"));
    ck_assert_ptr_nonnull(strstr(read_json("ListWorkers", "{}"), "'w1'"));
}

TEST(of_a_removed_worker_only_the_replaced_copies_expire)
{
    has_directories(W2, "data");
    has_directories(W3, "data");
    set_state(W3, STATE(SUPERSEDED));
    call("RemoveWorker", "{'name':'w2'}");
    call("RemoveWorker", "{'name':'w3'}");
    expire_all();
    ck_assert_copies("w1:present w2:present");
}

TEST(a_copy_on_a_providers_departed_machine_expires_only_if_another_is_newer, .rows = 2)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t used_ms = copy_on(W1)->used_ms - (uint64_t)_i;
    Volume__Copy *copy;

    has_directories(W2, "data");
    copy = copy_on(W2);
    copy->used_ms = used_ms;
    store(copy);
    ck_assert_int_eq(table_worker(w.txn, W2, &worker), 0);
    worker->capacity_provider = mem_string("group");
    ck_assert_int_eq(table_put_worker(w.txn, worker), 0);
    deregister(W2, "default");
    expire_all();
    ck_assert_copies(_i ? "w1:present" : "w1:present w2:present");
}

TEST(the_records_of_a_deleted_cluster_go_in_bounded_steps)
{
    create_cluster("other");
    join(W4, "a", version_text, "other");
    has_many(W4, 'a', 700);
    join(W4 + 1, "a", version_text, "other");
    has_many(W4 + 1, 'a', 1); /* The first step then ends in the middle of a volume. */
    deregister(W4 + 1, "other");
    deregister(W4, "other");
    delete_cluster("other");
    ck_assert_done();
    ck_assert_uint_gt(count_in(TABLE_VOLUME), 1);
    ck_assert_uint_eq(expected_of(W4)->n_removals, 0);
    expire_all();
    ck_assert_uint_eq(count_in(TABLE_VOLUME), 1);
    ck_assert_copies("w1:present");
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
CASE("empty", .set_up = world_open, .tear_down = world_close);
