/*
 * L9: in the quiet phase the controllers do all work that is due. Everything emitted is published
 * and delivered, the alarm follows its metric, and schedules and policies keep acting.
 */
#include "tests/sim/check_internal.h"

enum duty_kind {
    DUTY_PUBLISH,                      /* One for each source. */
    DUTY_RUN = DUTY_PUBLISH + SOURCES, /* One for each source. */
    DUTY_DELIVER = DUTY_RUN + SOURCES,
    DUTY_INVOKE,
    DUTY_FOLLOW,
    DUTY_SCALE,
    DUTY_KINDS,
};

static const char *const duty_texts[DUTY_KINDS] = {
    [DUTY_PUBLISH + SOURCE_EVENT] = "an event is not published",
    [DUTY_PUBLISH + SOURCE_SCHEDULE] = "a schedule's run is not published",
    [DUTY_PUBLISH + SOURCE_ALARM] = "an alarm's change is not published",
    [DUTY_RUN + SOURCE_SCHEDULE] = "the schedule does not run",
    [DUTY_RUN + SOURCE_ACTION] = "the scheduled action does not run",
    [DUTY_DELIVER] = "a message stays in its topic",
    [DUTY_INVOKE] = "an event does not reach the API destination",
    [DUTY_FOLLOW] = "the alarm does not follow its metric",
    [DUTY_SCALE] = "the service is not scaled",
};

struct controlled {
    struct checker checker;
    /* By kind and value: the time in us since which it has been due; 0 if it is done. */
    struct idmap duties;
    uint64_t metric, alarm;
    bool is_set_up;
};

static void set_duty(struct controlled *c, uint64_t kind, uint64_t value, bool is_due)
{
    uint64_t *since_us = idmap_find_or_add(&c->duties, (struct fact_id){kind, value});

    *since_us = is_due ? check_picture(&c->checker)->now_us : 0;
}

static void note_emitted(struct controlled *c, uint64_t source, uint64_t value)
{
    if (source != SOURCE_ACTION)
        set_duty(c, DUTY_PUBLISH + source, value, true);
    if (source == SOURCE_EVENT)
        set_duty(c, DUTY_INVOKE, value, true);
    else if (source == SOURCE_ALARM)
        c->alarm = value;
    else
        set_duty(c, DUTY_RUN + source, 0, true);
}

/* The metric first changes once setup is complete. */
static void note_metric(struct controlled *c, uint64_t value)
{
    if (!c->is_set_up) {
        set_duty(c, DUTY_RUN + SOURCE_SCHEDULE, 0, true);
        set_duty(c, DUTY_RUN + SOURCE_ACTION, 0, true);
        set_duty(c, DUTY_SCALE, 0, true);
    }
    c->is_set_up = true;
    c->metric = value;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct controlled *c = (struct controlled *)checker;
    const uint64_t source = fact->output.source % SOURCES, value = fact->output.value;
    const bool differed = c->metric != c->alarm;

    switch (fact->kind) {
    case FACT_METRIC:
        note_metric(c, value);
        break;
    case FACT_EMITTED:
        note_emitted(c, source, value);
        break;
    case FACT_PUBLISHED:
        set_duty(c, DUTY_PUBLISH + source, value, false);
        set_duty(c, DUTY_DELIVER, fact->output.seq, true);
        break;
    case FACT_REMOVED:
        set_duty(c, DUTY_DELIVER, fact->output.seq, false);
        break;
    case FACT_SCALED:
        set_duty(c, DUTY_SCALE, 0, true);
        break;
    default:
        if (fact->posted.receiver == FACT_DESTINATION && fact->posted.taken)
            set_duty(c, DUTY_INVOKE, fact->posted.id, false);
    }
    if (differed != (c->metric != c->alarm))
        set_duty(c, DUTY_FOLLOW, 0, !differed);
}

static void finish(struct checker *checker)
{
    const struct controlled *c = (struct controlled *)checker;
    const uint64_t bound_ms = check_configuration(checker)->controlled_ms;

    if (!check_is_quiet_for(checker, bound_ms))
        return;
    for (size_t i = 0; i < c->duties.count; i++) {
        struct fact_id duty;
        const uint64_t *since_us = idmap_at(&c->duties, i, &duty);

        if (*since_us != 0 && check_is_older(checker, *since_us, bound_ms))
            check_fail(checker, "%s, since %" PRIu64 " us", duty_texts[duty.high], *since_us);
    }
}

static void init(struct checker *checker)
{
    ((struct controlled *)checker)->duties.size = sizeof(uint64_t);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct controlled *)checker)->duties);
}

const struct checker_type check_controlled = {
    .name = "L9",
    .size = sizeof(struct controlled),
    .kinds = FACT_BIT(FACT_METRIC) | FACT_BIT(FACT_EMITTED) | FACT_BIT(FACT_PUBLISHED) |
             FACT_BIT(FACT_REMOVED) | FACT_BIT(FACT_SCALED) | FACT_BIT(FACT_POSTED),
    .init = init,
    .on_fact = on_fact,
    .finish = finish,
    .fini = fini,
};
