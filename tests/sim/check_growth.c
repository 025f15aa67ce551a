/*
 * S7: indexes and versions only grow: a manager's committed and applied indexes, within a process
 * and across restarts, terms, task versions and order versions.
 */
#include "tests/sim/check_internal.h"

/* A task's version and state, as last seen. */
struct version {
    uint64_t index; /* Index of the inspection. */
    uint64_t version, state, desired_stopped;
};

struct growth {
    struct checker checker;
    uint64_t durable[FACT_MANAGERS_MAX + 1]; /* Applied index, as read transactions showed it. */
    uint64_t led[FACT_MANAGERS_MAX + 1];     /* The newest term that each manager has led. */
    struct idmap tasks;                      /* struct version, by id. */
    struct idmap orders;                     /* uint64_t, a version, by worker's id or number. */
};

static void init(struct checker *checker)
{
    struct growth *g = (struct growth *)checker;

    g->tasks.size = sizeof(struct version);
    g->orders.size = sizeof(uint64_t);
}

static void fini(struct checker *checker)
{
    struct growth *g = (struct growth *)checker;

    idmap_fini(&g->tasks);
    idmap_fini(&g->orders);
}

static void on_applied(struct growth *g, const struct fact *fact)
{
    uint64_t *durable = &g->durable[fact->node];

    if (fact->at.index < *durable)
        check_fail(&g->checker, "m%u %s at index %" PRIu64 ", having shown %" PRIu64, fact->node,
                   fact->kind == FACT_UP ? "begins" : "goes on", fact->at.index, *durable);
    *durable = fact->at.index;
}

static void on_committed(struct growth *g, const struct fact *fact)
{
    const struct seen_manager *manager = &check_picture(&g->checker)->managers[fact->node];

    if (fact->entry.index <= manager->committed)
        check_fail(&g->checker, "m%u says that index %" PRIu64 " is committed, after %" PRIu64,
                   fact->node, fact->entry.index, manager->committed);
}

static void on_leader(struct growth *g, const struct fact *fact)
{
    uint64_t *led = &g->led[fact->node];

    if (fact->leads.term < *led)
        check_fail(&g->checker, "m%u leads term %" PRIu64 ", having led %" PRIu64, fact->node,
                   fact->leads.term, *led);
    *led = fact->leads.term;
}

static bool same(const struct version *seen, const struct fact *fact)
{
    return seen->state == fact->task.state && seen->desired_stopped == fact->task.desired_stopped;
}

static void on_task(struct growth *g, const struct fact *fact)
{
    uint64_t index = check_picture(&g->checker)->rows.index;
    struct version *seen = idmap_find_or_add(&g->tasks, fact->task.id);

    if (seen->version != 0 && index < seen->index)
        return; /* An older state, from another manager. */
    if (fact->task.version < seen->version ||
        (fact->task.version == seen->version && !same(seen, fact)))
        check_fail(&g->checker,
                   "task " ID_FORMAT " is of version %" PRIu64 " as of index %" PRIu64
                   ", and was another of version %" PRIu64 " as of %" PRIu64,
                   ID_ARGS(fact->task.id), fact->task.version, index, seen->version, seen->index);
    *seen =
        (struct version){index, fact->task.version, fact->task.state, fact->task.desired_stopped};
}

static void on_order(struct growth *g, const struct fact *fact)
{
    const struct fact_id node = id_of_number(fact->node);
    const struct fact_id *id = idmap_find(&check_picture(&g->checker)->nodes, node);
    uint64_t *version = idmap_find_or_add(&g->orders, id ? *id : node);

    if (fact->order.version < *version)
        check_fail(&g->checker, "w%u obeys version %" PRIu64 " after %" PRIu64, fact->node,
                   fact->order.version, *version);
    *version = fact->order.version;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct growth *g = (struct growth *)checker;

    if (fact->kind == FACT_TASK)
        on_task(g, fact);
    else if (fact->kind == FACT_ORDER)
        on_order(g, fact);
    else if (!picture_manager(check_picture(checker), fact->node))
        return;
    else if (fact->kind == FACT_COMMITTED)
        on_committed(g, fact);
    else if (fact->kind == FACT_LEADS)
        on_leader(g, fact);
    else
        on_applied(g, fact);
}

const struct checker_type check_growth = {
    .name = "S7",
    .size = sizeof(struct growth),
    .kinds = FACT_BIT(FACT_UP) | FACT_BIT(FACT_APPLIED) | FACT_BIT(FACT_COMMITTED) |
             FACT_BIT(FACT_LEADS) | FACT_BIT(FACT_TASK) | FACT_BIT(FACT_ORDER),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
