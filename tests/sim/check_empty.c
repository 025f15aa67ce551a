/*
 * S26: no task starts on an empty volume in silence while another worker has data in it. The tables
 * must say so from when the task is placed, unless that data was written only later, or an operator
 * has removed it.
 *
 * Only FACT_LOOSE_VOLUME is checked, because S25 allows the others no such start at all.
 */
#include <string.h>

#include "tests/sim/check_internal.h"

struct copy {
    bool exists, is_discarded;
};

struct empty {
    struct checker checker;
    struct idmap copies; /* struct copy, by worker. */
    /* uint32_t, by task: another worker that had data when the task was placed without a warning.
     */
    struct idmap silent;
};

static void init(struct checker *checker)
{
    struct empty *e = (struct empty *)checker;

    e->copies.size = sizeof(struct copy);
    e->silent.size = sizeof(uint32_t);
}

static void fini(struct checker *checker)
{
    struct empty *e = (struct empty *)checker;

    idmap_fini(&e->copies);
    idmap_fini(&e->silent);
}

static bool has_data(const struct copy *copy)
{
    return copy->exists && !copy->is_discarded;
}

static void on_silent_claim(struct empty *e, const struct fact *fact)
{
    for (size_t i = 0; i < e->copies.count; i++) {
        struct fact_id worker;

        if (has_data(idmap_at(&e->copies, i, &worker)) && worker.low != fact->node)
            *(uint32_t *)idmap_find_or_add(&e->silent, fact->volume.id) = (uint32_t)worker.low;
    }
}

static void on_directory(struct empty *e, const struct fact *fact, struct copy *copy)
{
    const uint32_t *other = idmap_find(&e->silent, fact->volume.id);

    if (!copy->exists && other && has_data(idmap_find(&e->copies, id_of_number(*other))))
        check_fail(&e->checker,
                   "task " ID_FORMAT " starts on an empty volume %s on w%u without a warning, "
                   "and w%u has data",
                   ID_ARGS(fact->volume.id), fact->volume.name, fact->node, *other);
    copy->exists = fact->volume.version != 0;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct empty *e = (struct empty *)checker;
    struct copy *copy = idmap_find_or_add(&e->copies, id_of_number(fact->node));

    if (strcmp(fact->volume.name, FACT_LOOSE_VOLUME) != 0)
        return;
    if (fact->kind == FACT_DIRECTORY)
        on_directory(e, fact, copy);
    else
        copy->is_discarded = fact->kind == FACT_DISCARDED;
    if (fact->kind == FACT_CLAIMED && !fact->volume.warned)
        on_silent_claim(e, fact);
}

const struct checker_type check_empty = {
    .name = "S26",
    .size = sizeof(struct empty),
    .kinds = FACT_BIT(FACT_DIRECTORY) | FACT_BIT(FACT_CLAIMED) | FACT_BIT(FACT_DISCARDED),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
