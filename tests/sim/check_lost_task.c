/*
 * S3: a task is never lost. A task that was accepted, because a response named it or the tables had
 * it, stays in the tables until it has been STOPPED for long enough. A STOPPED task has a reason. A
 * task that is RUNNING in the tables really runs, apart from a bounded detection delay, unless they
 * say that it is silent.
 */
#include "proto/state.pb-c.h"
#include "tests/sim/check_internal.h"

struct accepted {
    uint64_t index;    /* Tables at this index or later must have the task. */
    bool expired;      /* It may be deleted. */
    size_t inspection; /* The number of the last inspection that found it. */
    uint64_t gone_us;  /* Since when it has not been running although it should. */
};

struct lost_task {
    struct checker checker;
    struct idmap tasks; /* struct accepted, by id. */
    size_t inspections;
};

static void init(struct checker *checker)
{
    ((struct lost_task *)checker)->tasks.size = sizeof(struct accepted);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct lost_task *)checker)->tasks);
}

static void on_made(struct lost_task *l, const struct fact *fact)
{
    struct accepted *task = idmap_find_or_add(&l->tasks, fact->made.id);

    if (task->index == 0)
        task->index = fact->made.index ? fact->made.index : check_picture(&l->checker)->committed;
}

static bool runs(struct lost_task *l, const struct fact *row)
{
    const struct seen_run *run = idmap_find(&check_picture(&l->checker)->runs, row->task.id);

    return run && run->live;
}

static void check_row(struct lost_task *l, const struct fact *row, struct accepted *task)
{
    bool stopped = row->task.state == STATE__TASK_STATE__TASK_STOPPED;
    bool gone = row->task.state == STATE__TASK_STATE__TASK_RUNNING && !row->task.desired_stopped &&
                !row->task.silent && !runs(l, row);

    if (stopped && !row->task.has_reason && row->task.stop_code == STATE__STOP_CODE__STOP_NONE)
        check_fail(&l->checker, "task " ID_FORMAT " is STOPPED, and nothing says why",
                   ID_ARGS(row->task.id));
    if (check_overdue(&l->checker, &task->gone_us, gone,
                      check_configuration(&l->checker)->desired_ms))
        check_fail(&l->checker,
                   "task " ID_FORMAT " is RUNNING on m%u, and runs nowhere since %" PRIu64 " us",
                   ID_ARGS(row->task.id), row->node, task->gone_us);
}

static void on_row(struct lost_task *l, const struct fact *row)
{
    const struct picture *picture = check_picture(&l->checker);
    struct accepted *task = idmap_find_or_add(&l->tasks, row->task.id);

    if (task->index < picture->rows.index)
        task->index = picture->rows.index;
    task->inspection = l->inspections;
    check_row(l, row, task);
}

static void on_expired(struct lost_task *l, const struct fact *fact)
{
    struct accepted *task = idmap_find_or_add(&l->tasks, fact->run.id);

    task->expired = true;
}

static void on_absent(struct lost_task *l, const struct fact *fact)
{
    for (size_t i = 0; i < l->tasks.count; i++) {
        struct fact_id id;
        struct accepted *task = idmap_at(&l->tasks, i, &id);

        if (task->inspection == l->inspections || task->index > fact->at.index || task->expired)
            continue;
        check_fail(&l->checker,
                   "task " ID_FORMAT " was accepted by index %" PRIu64
                   ", and m%u does not know it as of %" PRIu64,
                   ID_ARGS(id), task->index, fact->node, fact->at.index);
        return;
    }
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct lost_task *l = (struct lost_task *)checker;

    if (fact->kind == FACT_MADE)
        on_made(l, fact);
    else if (fact->kind == FACT_EXPIRED)
        on_expired(l, fact);
    else if (fact->kind == FACT_TASK)
        on_row(l, fact);
    else if (fact->kind == FACT_SCAN)
        l->inspections++;
    else if (!fact->at.some)
        on_absent(l, fact);
}

const struct checker_type check_lost_task = {
    .name = "S3",
    .size = sizeof(struct lost_task),
    .kinds = FACT_BIT(FACT_MADE) | FACT_BIT(FACT_EXPIRED) | FACT_BIT(FACT_TASK) |
             FACT_BIT(FACT_SCAN) | FACT_BIT(FACT_SCAN_DONE),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
