/*
 * S21: an experiment's log lines are stored in order, and leave the tables only once they are
 * stored. Lines that are sent again have the same time, so that the store knows them. The
 * simulated store never fails for so long that the controller may drop lines.
 *
 * L12: every experiment ends, and its log is delivered.
 */
#include "tests/sim/check_internal.h"

struct experiments {
    struct checker checker;
    struct idmap done;  /* uint64_t, by experiment: how many lines are stored. */
    struct idmap times; /* uint64_t, by experiment and first line: the time of that request. */
    uint64_t active;
};

static void check_stored(struct experiments *c, const struct fact *fact, uint64_t *done)
{
    const uint64_t first = fact->log.first;
    uint64_t *time_ms = idmap_find_or_add(&c->times, id_combine(fact->log.id, id_of_number(first)));

    if (first > *done)
        check_fail(&c->checker, "log line %" PRIu64 " is stored before line %" PRIu64, first,
                   *done);
    if (*time_ms != 0 && *time_ms != fact->log.time_ms)
        check_fail(&c->checker, "log line %" PRIu64 " is stored again with another time", first);
    *time_ms = fact->log.time_ms;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct experiments *c = (struct experiments *)checker;
    const uint64_t end = fact->log.first + fact->log.count;
    uint64_t *done;

    if (fact->kind == FACT_EXPERIMENTS) {
        c->active = fact->log.count;
        return;
    }
    done = idmap_find_or_add(&c->done, fact->log.id);
    if (fact->kind == FACT_LOG_STORED)
        check_stored(c, fact, done);
    else if (end > *done)
        check_fail(checker, "log line %" PRIu64 " is dropped before it is stored", *done);
    if (end > *done)
        *done = end;
}

static void finish(struct checker *checker)
{
    const struct experiments *c = (struct experiments *)checker;

    if (c->active > 0 && check_is_quiet_for(checker, check_configuration(checker)->controlled_ms))
        check_fail(checker, "%" PRIu64 " experiments do not end, or keep their logs", c->active);
}

static void init(struct checker *checker)
{
    struct experiments *c = (struct experiments *)checker;

    c->done.size = c->times.size = sizeof(uint64_t);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct experiments *)checker)->done);
    idmap_fini(&((struct experiments *)checker)->times);
}

const struct checker_type check_experiments = {
    .name = "S21",
    .finish_name = "L12",
    .size = sizeof(struct experiments),
    .kinds = FACT_BIT(FACT_EXPERIMENTS) | FACT_BIT(FACT_LOG_STORED) | FACT_BIT(FACT_LOG_TRIMMED),
    .init = init,
    .on_fact = on_fact,
    .finish = finish,
    .fini = fini,
};
