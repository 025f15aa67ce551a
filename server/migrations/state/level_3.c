/* Level 3 added two indexes, and the compact layout of tasks. */
#include <errno.h>

#include "server/api/cloudwatch/alarms/cascade.h"
#include "server/api/cloudwatch/alarms/parents.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/ecs/references.h"
#include "server/api/ecs/task/apply.h"
#include "server/api/ecs/task/layout/records.h"
#include "server/api/state/tables_write.h"
#include "server/migrations/state/steps.h"

int index_composite_alarms(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_alarms(a->txn, true, "");
    const State__Alarm *alarm;

    while (scan_next(&scan, &alarm))
        scan.error = alarm_parents_write(a->txn, alarm, true);
    return err_up(scan.error < 0 ? scan.error : cascade_init_heights(a));
}

int index_references(struct apply *a)
{
    return err_up(references_build(a, NULL));
}

/* ---- tasks */

/* These numbers affect what apply does, so changing one requires a new level. */
enum { STEP_TASKS = 500, STEP_BYTES = 256 << 10 };

struct step {
    uint64_t seqs[STEP_TASKS]; /* Descending. */
    size_t count, bytes;
};

/* The timer's seq is the position: tasks with lower seqs are not converted yet. */
static int continue_below(struct apply *a, uint64_t seq)
{
    return err_up(state_timer_continue(a, TIMER_TASKS, seq));
}

int task_migration_begin(struct apply *a)
{
    uint64_t last_seq;
    int r = table_counter(a->txn, COUNTER_TASK, &last_seq);

    return err_up(r < 0 || last_seq == 0 ? r : continue_below(a, last_seq + 1));
}

static int add_to_step(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct step *step = context;

    (void)txn;
    if (key.len != sizeof(uint64_t))
        return err_new(-EUCLEAN);
    step->seqs[step->count++] = be64_get(key.base);
    step->bytes += value.len;
    return step->count == STEP_TASKS || step->bytes >= STEP_BYTES;
}

static int convert(struct apply *a, struct task_writer *writer, uint64_t seq)
{
    struct task_list lists[TASK_LISTS_MAX];
    struct task_pair pair;
    size_t count;
    int r = task_load(a, seq, &pair);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    count = task_lists_of(pair.task, pair.status, lists);
    for (size_t i = 0; i < count && r == 0; i++)
        r = task_list_remove(a->txn, lists[i], seq);
    if (r == 0) /* LMDB merges sparse pages after a deletion, but not after an overwrite. */
        r = task_record_remove(a->txn, seq);
    return err_up(r < 0 ? r : task_record_write(a->txn, writer, pair.task, pair.status));
}

int task_migration_resume(struct apply *a, const struct state_timer *timer)
{
    struct task_writer writer = {.lists.is_compact = true};
    struct step step = {0};
    struct key position;
    int r = state_timer_set(a->txn, timer, false);

    key_seq(&position, timer->seq);
    if (r == 0)
        r = record_walk_down(a->txn, TABLE_TASK, &position, add_to_step, &step);
    for (size_t i = 0; i < step.count && r == 0; i++)
        r = convert(a, &writer, step.seqs[i]);
    if (r == 0)
        r = task_lists_flush(a->txn, &writer.lists);
    task_writer_fini(&writer);
    return err_up(r < 0 || step.count == 0 ? r : continue_below(a, step.seqs[step.count - 1]));
}
