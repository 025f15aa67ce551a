/*
 * S23: remote write skips no minute that was measured. An undisturbed leader measures each minute
 * once, and sends it once, with its samples.
 *
 * L14: minutes keep being measured and sent.
 */
#include "tests/sim/check_internal.h"

enum { MINUTE_S = 60 };

struct minute {
    uint64_t measured_us, exported_us; /* 0: not yet. */
};

struct metrics {
    struct checker checker;
    struct idmap minutes; /* struct minute, by its start. */
    uint64_t first_s;     /* The first minute that was sent; earlier ones need not be. */
    uint64_t measured_s, measured_us, exported_us; /* The latest. */
};

static struct minute *minute_at(struct metrics *c, uint64_t at_s)
{
    return idmap_find_or_add(&c->minutes, id_of_number(at_s));
}

static void on_measured(struct metrics *c, const struct fact *fact)
{
    const uint64_t at_s = fact->minute.at_s;

    if (at_s != c->measured_s + MINUTE_S && check_is_undisturbed(&c->checker, c->measured_us))
        check_fail(&c->checker, "m%u measures minute %" PRIu64 " after minute %" PRIu64, fact->node,
                   at_s, c->measured_s);
    c->measured_s = at_s;
    c->measured_us = minute_at(c, at_s)->measured_us = fact->at_us;
}

static const char *violation_of(struct metrics *c, const struct fact *fact)
{
    const uint64_t at_s = fact->minute.at_s;
    const struct minute *minute = minute_at(c, at_s), *before = minute_at(c, at_s - MINUTE_S);

    if (at_s > c->first_s && before->measured_us && !before->exported_us)
        return "although the one before is missing";
    if (check_is_undisturbed(&c->checker, minute->exported_us))
        return "again";
    if (!fact->minute.has_samples && check_is_undisturbed(&c->checker, minute->measured_us))
        return "without its samples";
    return NULL;
}

static void on_exported(struct metrics *c, const struct fact *fact)
{
    const char *violation;

    if (c->first_s == 0)
        c->first_s = fact->minute.at_s;
    violation = violation_of(c, fact);
    if (violation)
        check_fail(&c->checker, "m%u sends minute %" PRIu64 " %s", fact->node, fact->minute.at_s,
                   violation);
    c->exported_us = minute_at(c, fact->minute.at_s)->exported_us = fact->at_us;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    if (fact->kind == FACT_MEASURED)
        on_measured((struct metrics *)checker, fact);
    else
        on_exported((struct metrics *)checker, fact);
}

static void finish(struct checker *checker)
{
    const struct metrics *c = (struct metrics *)checker;
    const uint64_t bound_ms = check_configuration(checker)->controlled_ms;

    if (c->minutes.count == 0 || !check_is_quiet_for(checker, bound_ms))
        return;
    if (check_is_older(checker, c->measured_us, bound_ms))
        check_fail(checker, "nothing is measured since %" PRIu64 " us", c->measured_us);
    if (check_is_older(checker, c->exported_us, bound_ms))
        check_fail(checker, "nothing is sent since %" PRIu64 " us", c->exported_us);
}

static void init(struct checker *checker)
{
    ((struct metrics *)checker)->minutes.size = sizeof(struct minute);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct metrics *)checker)->minutes);
}

const struct checker_type check_metrics = {
    .name = "S23",
    .finish_name = "L14",
    .size = sizeof(struct metrics),
    .kinds = FACT_BIT(FACT_MEASURED) | FACT_BIT(FACT_EXPORTED),
    .init = init,
    .on_fact = on_fact,
    .finish = finish,
    .fini = fini,
};
