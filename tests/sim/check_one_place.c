/* S4: a task runs on at most one worker, ever, and never twice at the same time. */
#include "tests/sim/check_internal.h"

struct one_place {
    struct checker checker;
};

static void on_fact(struct checker *checker, const struct fact *fact)
{
    const struct seen_run *run = idmap_find(&check_picture(checker)->runs, fact->run.id);

    if (!run)
        return;
    if (run->node != fact->node)
        check_fail(checker,
                   "task " ID_FORMAT " is started on w%u, and was on w%u at %" PRIu64 " us",
                   ID_ARGS(fact->run.id), fact->node, run->node, run->started_us);
    else if (run->live)
        check_fail(checker, "task " ID_FORMAT " is started on w%u, where it runs",
                   ID_ARGS(fact->run.id), fact->node);
}

const struct checker_type check_one_place = {
    .name = "S4",
    .size = sizeof(struct one_place),
    .kinds = FACT_BIT(FACT_START),
    .on_fact = on_fact,
};
