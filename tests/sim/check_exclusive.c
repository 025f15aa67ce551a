/*
 * S24: two tasks of the exclusive service never run at once, and none runs when or after the tables
 * say that it is STOPPED.
 */
#include "proto/state.pb-c.h"
#include "tests/sim/check_internal.h"

struct exclusive {
    struct checker checker;
    struct idmap stopped; /* bool, by id: the tasks that were seen STOPPED in the tables. */
    bool is_running;
    struct fact_id running;
    uint32_t node;
};

static void init(struct checker *checker)
{
    ((struct exclusive *)checker)->stopped.size = sizeof(bool);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct exclusive *)checker)->stopped);
}

static void on_start(struct exclusive *e, const struct fact *fact)
{
    if (e->is_running)
        check_fail(&e->checker,
                   "exclusive task " ID_FORMAT " starts on w%u while " ID_FORMAT " runs on w%u",
                   ID_ARGS(fact->run.id), fact->node, ID_ARGS(e->running), e->node);
    if (idmap_find(&e->stopped, fact->run.id))
        check_fail(&e->checker, "exclusive task " ID_FORMAT " starts on w%u, and was STOPPED",
                   ID_ARGS(fact->run.id), fact->node);
    e->is_running = true;
    e->running = fact->run.id;
    e->node = fact->node;
}

static void on_stopped_row(struct exclusive *e, const struct fact *row)
{
    idmap_find_or_add(&e->stopped, row->task.id);
    if (e->is_running && fact_id_same(e->running, row->task.id))
        check_fail(&e->checker, "exclusive task " ID_FORMAT " is STOPPED on m%u, and runs on w%u",
                   ID_ARGS(row->task.id), row->node, e->node);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct exclusive *e = (struct exclusive *)checker;

    if (fact->kind == FACT_START && fact->run.exclusive)
        on_start(e, fact);
    else if (fact->kind == FACT_END && fact_id_same(e->running, fact->run.id))
        e->is_running = false;
    else if (fact->kind == FACT_TASK && fact->task.state == STATE__TASK_STATE__TASK_STOPPED)
        on_stopped_row(e, fact);
}

const struct checker_type check_exclusive = {
    .name = "S24",
    .size = sizeof(struct exclusive),
    .kinds = FACT_BIT(FACT_START) | FACT_BIT(FACT_END) | FACT_BIT(FACT_TASK),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
