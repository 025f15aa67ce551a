/*
 * S2: a term has one leader. So a manager votes for one candidate per term and remembers it:
 * neither its term nor its vote goes back in any observed state of its disk.
 */
#include "tests/sim/check_internal.h"

struct one_leader {
    struct checker checker;
    struct idmap leaders; /* uint32_t, a manager's number, by term. */
    uint64_t terms[FACT_MANAGERS_MAX + 1], votes[FACT_MANAGERS_MAX + 1];
};

static void init(struct checker *checker)
{
    ((struct one_leader *)checker)->leaders.size = sizeof(uint32_t);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct one_leader *)checker)->leaders);
}

static void on_vote(struct one_leader *o, const struct fact *fact)
{
    uint64_t *term = &o->terms[fact->node], *vote = &o->votes[fact->node];

    if (fact->vote.term < *term)
        check_fail(&o->checker, "m%u is in term %" PRIu64 ", and was in %" PRIu64, fact->node,
                   fact->vote.term, *term);
    if (fact->vote.term == *term && *vote != 0 && fact->vote.voted_for != *vote)
        check_fail(&o->checker,
                   "m%u voted for %" PRIu64 " in term %" PRIu64 ", and now for %" PRIu64,
                   fact->node, *vote, *term, fact->vote.voted_for);
    *term = fact->vote.term;
    *vote = fact->vote.voted_for;
}

static void on_leader(struct one_leader *o, const struct fact *fact)
{
    uint32_t *leader = idmap_find_or_add(&o->leaders, id_of_number(fact->leads.term));

    if (*leader == 0)
        *leader = fact->node;
    else if (*leader != fact->node)
        check_fail(&o->checker, "term %" PRIu64 " has two leaders: m%u, and m%u", fact->leads.term,
                   *leader, fact->node);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    if (fact->kind == FACT_LEADS)
        on_leader((struct one_leader *)checker, fact);
    else if (picture_manager(check_picture(checker), fact->node))
        on_vote((struct one_leader *)checker, fact);
}

const struct checker_type check_one_leader = {
    .name = "S2",
    .size = sizeof(struct one_leader),
    .kinds = FACT_BIT(FACT_LEADS) | FACT_BIT(FACT_VOTE),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
