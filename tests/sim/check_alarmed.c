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
    struct fact out, in; /* The last scaling in each direction; zero if there was none. */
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

/* The leader's clock may be set back between its decision and the command's time. */
static bool is_cooling(const struct fact *last, const struct fact *fact)
{
    if (last->output.time_ms == 0)
        return false;
    if (fact->output.time_ms < last->output.time_ms)
        return (fact->at_us - last->at_us) / 1000 < FACT_COOLDOWN_MS;
    return fact->output.time_ms - last->output.time_ms < FACT_COOLDOWN_MS;
}

static void check_scaling(struct alarmed *c, bool is_out, const struct fact *fact)
{
    const char *direction = is_out ? "out" : "in";

    if (!cause_explains(&c->alarm, is_out))
        check_fail(&c->checker, "the service is scaled %s, and no alarm has asked", direction);
    if (is_cooling(&c->out, fact) || (!is_out && is_cooling(&c->in, fact)))
        check_fail(&c->checker, "the service is scaled %s within the cooldown", direction);
    c->out =
        (struct fact){0}; /* Its cooldown is over, even if the next leader's clock is behind. */
    *(is_out ? &c->out : &c->in) = *fact;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct alarmed *c = (struct alarmed *)checker;
    const uint64_t value = fact->output.value;

    if (fact->kind == FACT_METRIC) {
        cause_set(&c->metric, value);
    } else if (fact->kind == FACT_SCALED) {
        check_scaling(c, value != 0, fact);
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
