/*
 * S2: every manager has the same entry at an index, and the same state after it. So an entry once
 * known to be committed is never replaced.
 */
#include "tests/sim/check_internal.h"

struct value {
    uint32_t node; /* The first manager to report it; 0 if none has. */
    uint64_t term, hash;
};

struct agreement {
    struct checker checker;
    struct idmap entries; /* struct value, by index. */
    struct idmap states;  /* struct value, by index; without a term. */
};

static void init(struct checker *checker)
{
    struct agreement *a = (struct agreement *)checker;

    a->entries.size = a->states.size = sizeof(struct value);
}

static void fini(struct checker *checker)
{
    struct agreement *a = (struct agreement *)checker;

    idmap_fini(&a->entries);
    idmap_fini(&a->states);
}

static void on_entry(struct agreement *a, const struct fact *fact)
{
    struct value *value = idmap_find_or_add(&a->entries, id_of_number(fact->entry.index));

    if (value->node == 0)
        *value = (struct value){fact->node, fact->entry.term, fact->entry.hash};
    else if (value->term != fact->entry.term || value->hash != fact->entry.hash)
        check_fail(&a->checker,
                   "index %" PRIu64 " is term %" PRIu64 " hash %" PRIx64
                   " on m%u, but term %" PRIu64 " hash %" PRIx64 " on m%u",
                   fact->entry.index, value->term, value->hash, value->node, fact->entry.term,
                   fact->entry.hash, fact->node);
}

static void on_state(struct agreement *a, const struct fact *fact)
{
    struct value *value = idmap_find_or_add(&a->states, id_of_number(fact->state.index));

    if (value->node == 0)
        *value = (struct value){.node = fact->node, .hash = fact->state.hash};
    else if (value->hash != fact->state.hash)
        check_fail(&a->checker,
                   "as of index %" PRIu64 " the state of m%u has hash %" PRIx64
                   ", that of m%u has %" PRIx64,
                   fact->state.index, value->node, value->hash, fact->node, fact->state.hash);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct agreement *a = (struct agreement *)checker;

    if (fact->kind == FACT_COMMITTED)
        on_entry(a, fact);
    else
        on_state(a, fact);
}

const struct checker_type check_agreement = {
    .name = "S2",
    .size = sizeof(struct agreement),
    .kinds = FACT_BIT(FACT_COMMITTED) | FACT_BIT(FACT_STATE),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
