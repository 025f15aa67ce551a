/*
 * L7: the cluster rises to the level that all managers' programs know.
 */
#include "tests/sim/check_internal.h"

struct raised {
    struct checker checker;
    uint64_t knows[FACT_MANAGERS_MAX + 1]; /* 0 if not reported yet. */
    uint64_t level;                        /* The highest level that any manager has applied. */
    uint64_t since_us;                     /* Since when the level could have been higher. */
};

/* Return the highest level that all running managers know. */
static uint64_t common_level(struct raised *r)
{
    uint64_t common = UINT64_MAX;

    for (uint32_t i = 1; i <= FACT_MANAGERS_MAX; i++)
        if (check_picture(&r->checker)->managers[i].up && r->knows[i] < common)
            common = r->knows[i];
    return common;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct raised *r = (struct raised *)checker;

    if (fact->kind == FACT_KNOWS) {
        r->knows[fact->node % (FACT_MANAGERS_MAX + 1)] = fact->level.level;
        /* The first leader's level; all managers start with the same one. */
        if (r->level == 0)
            r->level = fact->level.level;
    } else if (fact->kind == FACT_RAISED) {
        r->level = fact->level.level > r->level ? fact->level.level : r->level;
    } else if (r->level != 0 && check_overdue(checker, &r->since_us, r->level < common_level(r),
                                              check_configuration(checker)->desired_ms)) {
        check_fail(checker,
                   "all managers know level %" PRIu64 ", and the cluster is of %" PRIu64
                   " since %" PRIu64 " us",
                   common_level(r), r->level, r->since_us);
    }
}

const struct checker_type check_raised = {
    .name = "L7",
    .size = sizeof(struct raised),
    .kinds = FACT_BIT(FACT_KNOWS) | FACT_BIT(FACT_RAISED) | FACT_BIT(FACT_SCAN_DONE),
    .on_fact = on_fact,
};
