/*
 * S5: a worker's reservations do not exceed its capacity, according to both its usage record and
 * the sum of its tasks. The two must agree, and all tables must be consistent.
 */
#include "proto/state.pb-c.h"
#include "tests/sim/check_internal.h"

struct sum {
    size_t inspection; /* The inspection in which the sums were computed. */
    uint64_t cpu, memory;
};

struct capacity {
    struct checker checker;
    struct idmap sums; /* struct sum, by worker's seq. */
    size_t inspections;
};

static void init(struct checker *checker)
{
    ((struct capacity *)checker)->sums.size = sizeof(struct sum);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct capacity *)checker)->sums);
}

static struct sum *sum_of(struct capacity *c, uint64_t worker_seq)
{
    struct sum *sum = idmap_find_or_add(&c->sums, id_of_number(worker_seq));

    if (sum->inspection != c->inspections)
        *sum = (struct sum){.inspection = c->inspections};
    return sum;
}

static void check_within_capacity(struct capacity *c, const struct fact *row, uint64_t cpu,
                                  uint64_t memory, const char *by)
{
    if (cpu > row->worker.cpu || memory > row->worker.memory)
        check_fail(&c->checker,
                   "worker %" PRIu64 " has cpu %" PRIu64 " and memory %" PRIu64 ", and %" PRIu64
                   " and %" PRIu64 " of it are taken %s, on m%u as of index %" PRIu64,
                   row->worker.seq, row->worker.cpu, row->worker.memory, cpu, memory, by, row->node,
                   check_picture(&c->checker)->rows.index);
}

static void add_up(struct capacity *c, const struct fact *row)
{
    struct sum *sum = sum_of(c, row->task.worker_seq);

    if (row->task.state == STATE__TASK_STATE__TASK_STOPPED)
        return;
    sum->cpu += row->task.cpu;
    sum->memory += row->task.memory;
}

static void compare(struct capacity *c)
{
    const struct seen_rows *rows = &check_picture(&c->checker)->rows;

    for (size_t i = 0; i < rows->worker_count; i++) {
        const struct fact *row = &rows->workers[i];
        const struct sum *sum = sum_of(c, row->worker.seq);

        check_within_capacity(c, row, sum->cpu, sum->memory, "by its tasks");
        if (sum->cpu != row->worker.cpu_used || sum->memory != row->worker.memory_used)
            check_fail(&c->checker,
                       "worker %" PRIu64 " counts cpu %" PRIu64 " and memory %" PRIu64
                       " as taken, its tasks take %" PRIu64 " and %" PRIu64
                       ", on m%u as of index %" PRIu64,
                       row->worker.seq, row->worker.cpu_used, row->worker.memory_used, sum->cpu,
                       sum->memory, row->node, rows->index);
    }
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct capacity *c = (struct capacity *)checker;

    if (fact->kind == FACT_SCAN)
        c->inspections++;
    else if (fact->kind == FACT_WORKER)
        check_within_capacity(c, fact, fact->worker.cpu_used, fact->worker.memory_used,
                              "by its record");
    else if (fact->kind == FACT_TASK)
        add_up(c, fact);
    else if (fact->kind == FACT_DAMAGE)
        check_fail(checker, "the tables of m%u do not agree: %s", fact->node, fact->note.text);
    else if (!fact->at.some)
        compare(c);
}

const struct checker_type check_capacity = {
    .name = "S5",
    .size = sizeof(struct capacity),
    .kinds = FACT_BIT(FACT_SCAN) | FACT_BIT(FACT_WORKER) | FACT_BIT(FACT_TASK) |
             FACT_BIT(FACT_DAMAGE) | FACT_BIT(FACT_SCAN_DONE),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
