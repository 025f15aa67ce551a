/*
 * S8: a worker never obeys a term older than one it has obeyed, whatever happened to its agent in
 * between, nor a term that had no leader.
 */
#include "tests/sim/check_internal.h"

struct fence {
    struct checker checker;
    struct idmap obeyed; /* uint64_t, a term, by worker's number. */
    struct idmap led;    /* bool, by term. */
    bool any_led;
};

static void init(struct checker *checker)
{
    struct fence *f = (struct fence *)checker;

    f->obeyed.size = sizeof(uint64_t);
    f->led.size = sizeof(bool);
}

static void fini(struct checker *checker)
{
    struct fence *f = (struct fence *)checker;

    idmap_fini(&f->obeyed);
    idmap_fini(&f->led);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct fence *f = (struct fence *)checker;
    uint64_t *obeyed;

    if (fact->kind == FACT_LEADS) {
        *(bool *)idmap_find_or_add(&f->led, id_of_number(fact->leads.term)) = f->any_led = true;
        return;
    }
    obeyed = idmap_find_or_add(&f->obeyed, id_of_number(fact->node));
    if (fact->order.term < *obeyed)
        check_fail(checker, "w%u obeys term %" PRIu64 " after term %" PRIu64, fact->node,
                   fact->order.term, *obeyed);
    if (f->any_led && !idmap_find(&f->led, id_of_number(fact->order.term)))
        check_fail(checker, "w%u obeys term %" PRIu64 ", which nobody led", fact->node,
                   fact->order.term);
    *obeyed = fact->order.term;
}

const struct checker_type check_fence = {
    .name = "S8",
    .size = sizeof(struct fence),
    .kinds = FACT_BIT(FACT_ORDER) | FACT_BIT(FACT_LEADS),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
