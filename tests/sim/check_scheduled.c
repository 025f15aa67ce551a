/*
 * S16: a schedule or a scheduled action runs once for each scheduled time, and not before it. Of
 * several missed times only the last is run, and an undisturbed leader misses none.
 */
#include "tests/sim/check_internal.h"

struct last_run {
    uint64_t at_ms;   /* The scheduled time; 0 if there was no run. */
    uint64_t time_ms; /* The time of the run's command. */
    uint64_t reported_us;
};

struct scheduled {
    struct checker checker;
    struct last_run runs[SOURCES];
};

static const char *violation_of(const struct checker *checker, const struct last_run *last,
                                const struct last_run *run)
{
    if (run->at_ms % FACT_PERIOD_MS != 0)
        return "which is none of its times";
    if (run->at_ms > run->time_ms)
        return "which has not come yet";
    if (run->at_ms <= last->at_ms)
        return "which is not after its last run";
    if (run->at_ms + FACT_PERIOD_MS <= last->time_ms)
        return "although a later time had passed at its last run";
    if (last->at_ms && run->at_ms > last->at_ms + FACT_PERIOD_MS &&
        check_is_undisturbed(checker, last->reported_us))
        return "and has missed the time before";
    return NULL;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    const uint64_t source = fact->output.source;
    const struct last_run run = {fact->output.value, fact->output.time_ms, fact->at_us};
    struct last_run *last = &((struct scheduled *)checker)->runs[source % SOURCES];
    const char *violation;

    if (source != SOURCE_SCHEDULE && source != SOURCE_ACTION)
        return;
    violation = violation_of(checker, last, &run);
    if (violation)
        check_fail(checker, "the %s runs for %" PRIu64 ", %s", fact_source_name(source), run.at_ms,
                   violation);
    *last = run;
}

const struct checker_type check_scheduled = {
    .name = "S16",
    .size = sizeof(struct scheduled),
    .kinds = FACT_BIT(FACT_EMITTED),
    .on_fact = on_fact,
};
