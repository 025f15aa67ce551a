/*
 * S27: two tasks never run as one member, on any workers.
 */
#include "tests/sim/check_internal.h"

struct one_member {
    struct checker checker;
    struct idmap last; /* struct fact_id of the task that started last, by the member's name. */
};

static void init(struct checker *checker)
{
    ((struct one_member *)checker)->last.size = sizeof(struct fact_id);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct one_member *)checker)->last);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    const struct seen_run *run;
    struct fact_id *last;

    if (!fact->run.member || !*fact->run.member)
        return;
    last = idmap_find_or_add(&((struct one_member *)checker)->last, id_of_text(fact->run.member));
    run = idmap_find(&check_picture(checker)->runs, *last);
    if (run && run->live)
        check_fail(checker,
                   "task " ID_FORMAT " starts as %s on w%u while " ID_FORMAT " runs on w%u",
                   ID_ARGS(fact->run.id), fact->run.member, fact->node, ID_ARGS(*last), run->node);
    *last = fact->run.id;
}

const struct checker_type check_one_member = {
    .name = "S27",
    .size = sizeof(struct one_member),
    .kinds = FACT_BIT(FACT_START),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
