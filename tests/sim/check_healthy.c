/*
 * S9: manager failures never stop a healthy task. So a worker is declared lost only if something
 * kept it from reaching the leader, and a manager stops a task only if that was requested or its
 * worker was declared lost.
 *
 * The relevant time is when a leader made the decision and stored it in its log: an election of any
 * length may come between that and the commit.
 */
#include <stdlib.h>

#include "proto/state.pb-c.h"
#include "server/base/mem.h"
#include "tests/sim/check_internal.h"

struct healthy {
    struct checker checker;
    struct idmap lost; /* bool, by worker id: whether it was ever declared lost. */
    /* bool, by worker id and index: whether it was checked, which happens on the first apply. */
    struct idmap checked;
    uint64_t *stored_us; /* By index: when any manager first stored an entry there. */
    size_t stored_count, stored_capacity;
};

static void init(struct checker *checker)
{
    struct healthy *h = (struct healthy *)checker;

    h->lost.size = h->checked.size = sizeof(bool);
}

static void fini(struct checker *checker)
{
    struct healthy *h = (struct healthy *)checker;

    idmap_fini(&h->lost);
    idmap_fini(&h->checked);
    free(h->stored_us);
}

static void on_stored(struct healthy *h, const struct fact *fact)
{
    mem_reserve(h->stored_us, fact->entry.index, h->stored_capacity);
    while (h->stored_count <= fact->entry.index)
        h->stored_us[h->stored_count++] = fact->at_us;
}

/* Return whether the worker was cut off from the leader that declared it lost, which is the first
 * manager to apply that. */
static bool was_cut_off(struct healthy *h, const struct seen_worker *worker,
                        const struct fact *fact)
{
    const struct seen_manager *manager = picture_manager(check_picture(&h->checker), fact->node);
    uint64_t within_us = check_configuration(&h->checker)->hindered_ms * 1000;
    uint64_t now_us =
        fact->lost.index < h->stored_count ? h->stored_us[fact->lost.index] : fact->at_us;

    if (worker->hindered || now_us <= worker->free_us + within_us)
        return true;
    return manager &&
           (manager->unheard || (manager->heard_us && now_us <= manager->heard_us + within_us));
}

static void on_lost(struct healthy *h, const struct fact *fact)
{
    const struct picture *picture = check_picture(&h->checker);
    const struct seen_worker *worker = idmap_find(&picture->workers, fact->lost.id);
    bool *checked =
        idmap_find_or_add(&h->checked, id_combine(fact->lost.id, id_of_number(fact->lost.index)));

    if (*checked)
        return;
    *checked = *(bool *)idmap_find_or_add(&h->lost, fact->lost.id) = true;
    if (!worker || check_configuration(&h->checker)->hindered_ms == 0 ||
        was_cut_off(h, worker, fact))
        return;
    check_fail(&h->checker,
               "w%u is given up at index %" PRIu64 ", and nothing hinders it since %" PRIu64 " us",
               worker->node, fact->lost.index, worker->free_us);
}

static bool was_declared_lost(struct healthy *h, const struct fact *row)
{
    const struct fact *worker =
        picture_worker_row(check_picture(&h->checker), row->task.worker_seq);

    return !worker || idmap_find(&h->lost, worker->worker.id);
}

static void on_row(struct healthy *h, const struct fact *row)
{
    const struct picture *picture = check_picture(&h->checker);
    const struct seen_run *run = idmap_find(&picture->runs, row->task.id);

    if (!run || run->live || run->how != END_ORDERED || picture->rows.index < run->ended_index)
        return;
    if (row->task.stop_code != STATE__STOP_CODE__STOP_NONE || was_declared_lost(h, row))
        return;
    check_fail(&h->checker,
               "task " ID_FORMAT " was stopped on w%u at %" PRIu64
               " us, and nobody had asked for it",
               ID_ARGS(row->task.id), run->node, run->ended_us);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    if (fact->kind == FACT_STORED)
        on_stored((struct healthy *)checker, fact);
    else if (fact->kind == FACT_LOST)
        on_lost((struct healthy *)checker, fact);
    else
        on_row((struct healthy *)checker, fact);
}

const struct checker_type check_healthy = {
    .name = "S9",
    .size = sizeof(struct healthy),
    .kinds = FACT_BIT(FACT_STORED) | FACT_BIT(FACT_LOST) | FACT_BIT(FACT_TASK),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
