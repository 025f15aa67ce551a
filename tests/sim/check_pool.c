/*
 * S20: managed scaling removes a machine in three steps, in this order: it drains a worker that has
 * no tasks, powers the machine off, and deregisters the worker.
 *
 * L11: the pool ends up with as many machines as its service needs, and no removal stays half done.
 */
#include "tests/sim/check_internal.h"

struct machine {
    bool was_drained; /* At any time: a deposed leader may repeat an old command. */
    bool is_leaving;  /* It is drained and not yet deregistered. */
    bool was_off;     /* Since it was last drained. */
};

struct pool {
    struct checker checker;
    struct idmap machines; /* struct machine, by number. */
    uint64_t demand, powered;
};

static const char *violation_of(struct machine *machine, const struct fact *fact)
{
    switch (fact->kind) {
    case FACT_SCALED_IN:
        *machine = (struct machine){.was_drained = true, .is_leaving = true};
        return fact->pool.count > 0 ? "is drained although it has tasks" : NULL;
    case FACT_POWERED_OFF:
        machine->was_off = true;
        return machine->was_drained ? NULL : "is powered off without being drained";
    case FACT_DEREGISTERED:
        machine->is_leaving = false;
        return machine->was_off ? NULL : "is deregistered although it still runs";
    case FACT_IN_SERVICE:
        machine->is_leaving = false;
        return NULL;
    default:
        return NULL;
    }
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct pool *c = (struct pool *)checker;
    const char *violation =
        violation_of(idmap_find_or_add(&c->machines, id_of_number(fact->pool.machine)), fact);

    if (violation)
        check_fail(checker, "machine %" PRIu64 " %s", fact->pool.machine, violation);
    if (fact->kind == FACT_DEMAND)
        c->demand = fact->pool.count;
    if (fact->kind == FACT_POWERED_ON || fact->kind == FACT_POWERED_OFF)
        c->powered = fact->pool.count;
}

static void finish(struct checker *checker)
{
    const struct pool *c = (struct pool *)checker;

    if (!check_is_quiet_for(checker, check_configuration(checker)->controlled_ms))
        return;
    for (size_t i = 0; i < c->machines.count; i++) {
        struct fact_id id;
        const struct machine *machine = idmap_at(&c->machines, i, &id);

        if (machine->is_leaving)
            check_fail(checker, "machine %" PRIu64 " is drained and never deregistered", id.low);
    }
    if (c->powered != c->demand)
        check_fail(checker, "the pool has %" PRIu64 " machines and needs %" PRIu64, c->powered,
                   c->demand);
}

static void init(struct checker *checker)
{
    ((struct pool *)checker)->machines.size = sizeof(struct machine);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct pool *)checker)->machines);
}

const struct checker_type check_pool = {
    .name = "S20",
    .finish_name = "L11",
    .size = sizeof(struct pool),
    .kinds = FACT_BIT(FACT_DEMAND) | FACT_BIT(FACT_POWERED_ON) | FACT_BIT(FACT_POWERED_OFF) |
             FACT_BIT(FACT_SCALED_IN) | FACT_BIT(FACT_IN_SERVICE) | FACT_BIT(FACT_DEREGISTERED),
    .init = init,
    .on_fact = on_fact,
    .finish = finish,
    .fini = fini,
};
