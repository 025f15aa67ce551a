/*
 * S13: a task is told to stop only when load balancers have no requests in flight to it, unless its
 * worker was declared lost.
 */
#include "tests/sim/check_internal.h"

struct drained {
    struct checker checker;
    struct idmap has_requests; /* bool, by task: whether it has requests in flight. */
};

static void init(struct checker *checker)
{
    ((struct drained *)checker)->has_requests.size = sizeof(bool);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct drained *)checker)->has_requests);
}

/* Tasks on a lost worker need not be drained. */
static void on_lost(struct drained *d, const struct fact *fact)
{
    struct picture *picture = check_picture(&d->checker);
    const struct seen_worker *worker = idmap_find(&picture->workers, fact->lost.id);

    for (size_t i = 0; worker && i < d->has_requests.count; i++) {
        struct fact_id id;
        bool *has_requests = idmap_at(&d->has_requests, i, &id);
        const struct seen_run *run = idmap_find(&picture->runs, id);

        *has_requests = *has_requests && run && run->node != worker->node;
    }
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct drained *d = (struct drained *)checker;
    const bool *has_requests =
        fact->kind == FACT_TOLD ? idmap_find(&d->has_requests, fact->run.id) : NULL;

    if (fact->kind == FACT_LOST)
        on_lost(d, fact);
    else if (fact->kind == FACT_CALLED)
        *(bool *)idmap_find_or_add(&d->has_requests, fact->run.id) = true;
    else if (fact->kind == FACT_ANSWERED)
        *(bool *)idmap_find_or_add(&d->has_requests, fact->run.id) = false;
    else if (has_requests && *has_requests)
        check_fail(checker, "task " ID_FORMAT " is told to stop on w%u, and has requests",
                   ID_ARGS(fact->run.id), fact->node);
}

const struct checker_type check_drained = {
    .name = "S13",
    .size = sizeof(struct drained),
    .kinds =
        FACT_BIT(FACT_TOLD) | FACT_BIT(FACT_LOST) | FACT_BIT(FACT_CALLED) | FACT_BIT(FACT_ANSWERED),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
