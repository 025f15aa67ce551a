/* Tests the compact layout of tasks, and the migration to it. Every command also runs
 * tables_check(). */
#include "proto/codec/message.h"
#include "server/api/ecs/task/layout/records.h"
#include "server/api/render.h"
#include "server/api/state/tables_write.h"
#include "server/base/rng.h"
#include "server/manager/planning/planning.h"
#include "tests/unit/apply_world.h"

enum { WORKERS = 3, SERVICES = 2, CAPACITY = 1 << 20 };

static unsigned placed;

static size_t keys_in(enum table table)
{
    size_t count;

    ck_assert_int_eq(txn_count(w.txn, table, &count), 0);
    return count;
}

static void start_at_level(uint32_t level)
{
    world_reopen_at(level);
    placed = 0;
    for (unsigned i = 1; i <= WORKERS; i++)
        register_worker(i, "", CAPACITY, CAPACITY, 1);
    register_definition("web", 1, 4, 0);
    create_service("one", "web", 1000, 1);
    create_service("two", "web", 1000, 2);
}

static void migrate_one_step(void)
{
    Command__AdvanceQueues body = COMMAND__ADVANCE_QUEUES__INIT;

    body.steps = 500;
    APPLY(ADVANCE_QUEUES, advance_queues, &body);
}

/* Each service has one deployment, with the same seq. */
static void place(uint64_t service_seq, unsigned count, uint64_t worker_seq)
{
    place_tasks(service_seq, service_seq, placed + 1, count, worker_seq);
    ck_assert_uint_eq(w.result->n_task_ids, count);
    placed += count;
}

static void tag(unsigned id)
{
    scope(task_record_free) State__Task *task = task_of(id);
    Ecs__Tag team = ECS__TAG__INIT, *tags[] = {&team};
    State__Task tagged = *task;

    team.key = "team";
    tagged.tags = tags;
    tagged.n_tags = 1;
    ck_assert_int_eq(table_put_task(w.txn, &tagged), 0);
    world_check_tables();
}

TEST(tasks_that_are_placed_together_share_a_record_and_bitmaps)
{
    start_at_level(CURRENT_LEVEL);
    place(1, 1, 1);
    ck_assert_uint_eq(keys_in(TABLE_TASK_GROUP), 0);
    place(1, 126, 2);
    ck_assert_uint_eq(keys_in(TABLE_TASK_GROUP), 1);
    ck_assert_uint_eq(keys_in(TABLE_TASK_BITMAP), 6); /* Two each: cluster, service and group. */
    ck_assert_uint_eq(keys_in(TABLE_TASK_OF_CLUSTER), 0);
}

TEST(nothing_is_compact_at_level_2)
{
    start_at_level(2);
    place(1, 5, 1);
    stop_task(id_of(3), "");
    ck_assert_uint_eq(keys_in(TABLE_TASK_GROUP), 0);
    ck_assert_uint_eq(keys_in(TABLE_TASK_BITMAP), 0);
    ck_assert_uint_eq(keys_in(TABLE_TASK_ON_WORKER), 0);
}

TEST(a_group_is_removed_with_its_last_reference)
{
    start_at_level(CURRENT_LEVEL);
    place(1, 3, 1);
    tag(2);
    for (unsigned id = 1; id <= 3; id++) {
        ck_assert_uint_eq(keys_in(TABLE_TASK_GROUP), 1);
        report(1, id, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "");
        expire(UINT64_MAX, 0, 10);
    }
    ck_assert_uint_eq(keys_in(TABLE_TASK_GROUP), 0);
    ck_assert_uint_eq(keys_in(TABLE_TASK_BITMAP), 0);
}

static const enum table compact_tables[] = {TABLE_TASK_GROUP, TABLE_TASK_BITMAP,
                                            TABLE_TASK_ON_WORKER};

TEST(a_lost_or_extra_key_is_found, .rows = 6)
{
    enum table table = compact_tables[_i / 2];
    scope(text_free) char *difference = NULL;
    struct bytes first, last;
    struct key key = {0};

    start_at_level(CURRENT_LEVEL);
    place(1, 3, 1);
    ck_assert_int_eq(txn_bounds(w.txn, table, &first, &last), 0);
    key_add(&key, last.base, last.len);
    key.at[key.len - 1] += (uint8_t)(_i % 2);
    ck_assert_int_eq(
        _i % 2 ? record_put_seq(w.txn, table, &key, 1) : record_drop(w.txn, table, &key), 0);
    ck_assert(tables_check(w.txn, &difference) < 0 || difference);
}

TEST(ids_of_one_millisecond_ascend_in_the_digits_that_name_their_interfaces)
{
    enum { COUNT = 4096 };
    static const uint64_t worker_seqs[COUNT];
    struct rng rng;
    struct planning planning = {.rng = &rng, .turn = &(struct turn){.wall_ms = w.now_ms}};
    Command__Placement **placements;

    rng_seed(&rng, 1);
    placements = planning_placements(&planning, worker_seqs, COUNT);
    for (size_t i = 0; i < COUNT; i++) {
        if (i + 1 < COUNT)
            ck_assert_int_lt(strncmp(placements[i]->task_id, placements[i + 1]->task_id, 17), 0);
        message_free(&placements[i]->base);
    }
    free(placements);
}

/* ---- the same history in both layouts */

struct reading {
    struct buffer *out;
    uint64_t last_seq;
    size_t page_left;
};

static int read_seq(void *context, struct txn *txn, uint64_t seq)
{
    struct reading *reading = context;

    (void)txn;
    must(reading->page_left > 0);
    buffer_append(reading->out, &seq, sizeof seq);
    reading->last_seq = seq;
    return --reading->page_left == 0;
}

static void read_in_pages(struct task_list list, struct buffer *out)
{
    struct reading reading = {.out = out};

    while (reading.page_left == 0) {
        reading.page_left = 37;
        ck_assert_int_eq(task_list_walk(w.txn, list, reading.last_seq, read_seq, &reading), 0);
    }
    buffer_append_text(out, "end");
}

/* The walk must give the same records as single reads. */
static int read_task(void *context, struct txn *txn, const State__Task *walked,
                     const State__TaskStatus *walked_status)
{
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    uint64_t worker_seq;

    must_succeed(task_record_worker(txn, walked->seq, &worker_seq));
    ck_assert_uint_eq(worker_seq, walked->worker_seq);
    must_succeed(table_task(txn, walked->seq, &task));
    must_succeed(table_task_status(txn, walked->seq, &status));
    ck_assert(message_equals(&task->base, &walked->base));
    ck_assert(message_equals(&status->base, &walked_status->base));
    state__task__pack(task, buffer_extend(context, state__task__get_packed_size(task)));
    state__task_status__pack(status,
                             buffer_extend(context, state__task_status__get_packed_size(status)));
    return 0;
}

static void read_everything(struct buffer *out)
{
    for (enum task_list_kind kind = 0; kind <= TASKS_OF_WORKER; kind++)
        for (uint64_t owner = 1; owner <= WORKERS && kind != TASKS_OF_GROUP; owner++)
            read_in_pages((struct task_list){kind, owner}, out);
    ck_assert_int_eq(task_records_walk(w.txn, read_task, out), 0);
}

/* The gaps between the seqs make workers' tasks wrap around the partitions. */
static void place_at_random(struct rng *rng)
{
    uint64_t last_seq, worker_seq = 1 + rng_below(rng, WORKERS);

    ck_assert_int_eq(table_counter(w.txn, COUNTER_TASK, &last_seq), 0);
    ck_assert_int_eq(table_put_counter(w.txn, COUNTER_TASK, last_seq + rng_below(rng, 100000)), 0);
    place(1 + rng_below(rng, SERVICES), 70, worker_seq);
}

static void change_three_tasks(unsigned id)
{
    scope(task_record_free) State__Task *task = task_of(id);

    report(task->worker_seq, id, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "");
    stop_task(id_of(id + 1), "");
    tag(id + 2);
}

static void run_history(uint32_t level, struct buffer *out)
{
    struct rng rng;

    rng_seed(&rng, 1);
    start_at_level(2);
    while (placed < 1100)
        place_at_random(&rng);
    change_three_tasks(1000);
    world_raise_level(level);
    for (unsigned step = 0; step < 4; step++) {
        size_t flat;

        place_at_random(&rng);
        change_three_tasks(1 + 3 * step);
        change_three_tasks(700 + 3 * step);
        change_three_tasks(placed - 2);
        read_everything(out);
        flat = keys_in(TABLE_TASK_OF_CLUSTER);
        migrate_one_step();
        ck_assert_uint_le(flat - keys_in(TABLE_TASK_OF_CLUSTER), 500);
        expire(UINT64_MAX, 0, 2);
        read_everything(out);
    }
}

TEST(reads_are_the_same_at_every_step_of_the_migration)
{
    scope(buffer_fini) struct buffer flat = {0}, migrated = {0};

    run_history(2, &flat);
    run_history(3, &migrated);
    ck_assert(buffer_equals(&flat, &migrated));
    ck_assert_uint_eq(keys_in(TABLE_TASK_OF_CLUSTER), 0);
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_TIMER), 0);
}

SUITE(.set_up = world_open, .tear_down = world_close);
