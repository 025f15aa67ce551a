/*
 * S17: an alarm changes to a state only if its metric has called for that state since the last
 * change. A policy scales only in a direction that the alarm has called for since the last scaling,
 * and not within its cooldown.
 *
 * A leader decides some time before its command is applied, so the state at apply time proves
 * nothing. But it must decide after the last change, or apply refuses the command.
 */
#include "tests/sim/check_internal.h"

/* The values, 0 and 1, that a cause has had since its last effect. */
struct cause {
    unsigned now, since; /* Bit masks: 1 for the value 0, 2 for the value 1. */
};

struct alarmed {
    struct checker checker;
    struct cause metric, alarm;
    uint64_t out_ms, in_ms; /* Time of the last scaling in each direction; 0 if there was none. */
};

static void cause_set(struct cause *cause, uint64_t value)
{
    cause->now = value ? 2 : 1;
    cause->since |= cause->now;
}

/* Record an effect, and return whether the cause has had `value` since the previous one. */
static bool cause_explains(struct cause *cause, uint64_t value)
{
    bool explains = cause->since & (value ? 2 : 1);

    cause->since = cause->now;
    return explains;
}

static bool is_cooling(uint64_t since_ms, uint64_t time_ms)
{
    return since_ms != 0 && time_ms < since_ms + FACT_COOLDOWN_MS;
}

static void check_scaling(struct alarmed *c, bool is_out, uint64_t time_ms)
{
    const char *direction = is_out ? "out" : "in";

    if (!cause_explains(&c->alarm, is_out))
        check_fail(&c->checker, "the service is scaled %s, and no alarm has asked", direction);
    if (is_cooling(c->out_ms, time_ms) || (!is_out && is_cooling(c->in_ms, time_ms)))
        check_fail(&c->checker, "the service is scaled %s within the cooldown", direction);
    *(is_out ? &c->out_ms : &c->in_ms) = time_ms;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct alarmed *c = (struct alarmed *)checker;
    const uint64_t value = fact->output.value;

    if (fact->kind == FACT_METRIC) {
        cause_set(&c->metric, value);
    } else if (fact->kind == FACT_SCALED) {
        check_scaling(c, value != 0, fact->output.time_ms);
    } else if (fact->output.source == SOURCE_ALARM) {
        if (!cause_explains(&c->metric, value))
            check_fail(checker, "the alarm changes to %s against its metric",
                       value ? "ALARM" : "OK");
        cause_set(&c->alarm, value);
    }
}

static void init(struct checker *checker)
{
    cause_set(&((struct alarmed *)checker)->metric, 0);
}

const struct checker_type check_alarmed = {
    .name = "S17",
    .size = sizeof(struct alarmed),
    .kinds = FACT_BIT(FACT_METRIC) | FACT_BIT(FACT_EMITTED) | FACT_BIT(FACT_SCALED),
    .init = init,
    .on_fact = on_fact,
};
