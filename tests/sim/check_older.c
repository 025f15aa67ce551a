/*
 * S11: no manager applies a command of a higher level than its program knows. The log has no such
 * command before the cluster has risen to that level, which happens only once.
 */
#include "tests/sim/check_internal.h"

enum { LEVELS = 16 };

struct older {
    struct checker checker;
    uint64_t knows[FACT_MANAGERS_MAX + 1]; /* 0 if not reported yet. */
    /* The index at which the cluster rose to this level or a higher one; 0 if it has not. */
    uint64_t risen[LEVELS];
};

static void on_raised(struct older *o, const struct fact *fact)
{
    uint64_t level = fact->level.level % LEVELS;

    if (o->risen[level] != 0 && o->risen[level] != fact->level.index)
        check_fail(&o->checker,
                   "the cluster rises to level %" PRIu64 " at index %" PRIu64
                   ", and did so at %" PRIu64,
                   level, fact->level.index, o->risen[level]);
    for (; level > 0 && o->risen[level] == 0; level--)
        o->risen[level] = fact->level.index;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct older *o = (struct older *)checker;
    uint64_t *knows = &o->knows[fact->node % (FACT_MANAGERS_MAX + 1)];
    uint64_t level = fact->level.level % LEVELS;

    if (fact->kind == FACT_KNOWS) {
        *knows = level;
        return;
    }
    if (*knows != 0 && level > *knows)
        check_fail(checker,
                   "m%u applies a command of level %" PRIu64 " at index %" PRIu64
                   ", and its program knows %" PRIu64,
                   fact->node, level, fact->level.index, *knows);
    if (fact->kind == FACT_RAISED)
        on_raised(o, fact);
    else if (o->risen[level] == 0 || fact->level.index < o->risen[level])
        check_fail(checker,
                   "there is a command of level %" PRIu64 " at index %" PRIu64
                   ", before the cluster has risen to it",
                   level, fact->level.index);
}

const struct checker_type check_older = {
    .name = "S11",
    .size = sizeof(struct older),
    .kinds = FACT_BIT(FACT_KNOWS) | FACT_BIT(FACT_NEEDED) | FACT_BIT(FACT_RAISED),
    .on_fact = on_fact,
};
