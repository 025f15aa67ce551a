/*
 * L8: in the quiet phase every message reaches a client. Clients then send nothing and delete what
 * they receive, so the queues become empty.
 */
#include "tests/sim/check_internal.h"

struct consumed {
    struct checker checker;
    /* Message counts of the standard and the FIFO queue, each including its dead letters. */
    uint64_t held[2];
};

static void on_fact(struct checker *checker, const struct fact *fact)
{
    ((struct consumed *)checker)->held[(fact->message.queue & FACT_QUEUE_FIFO) != 0] =
        fact->message.held;
}

static void finish(struct checker *checker)
{
    const struct consumed *c = (struct consumed *)checker;
    const struct picture *picture = check_picture(checker);
    const uint64_t bound_ms = check_configuration(checker)->consumed_ms;

    if (bound_ms > 0 && picture->quiet && picture->now_us - picture->quiet_us > bound_ms * 1000 &&
        c->held[0] + c->held[1] > 0)
        check_fail(checker, "%" PRIu64 " standard and %" PRIu64 " FIFO messages reach no client",
                   c->held[0], c->held[1]);
}

const struct checker_type check_consumed = {
    .name = "L8",
    .size = sizeof(struct consumed),
    .kinds = FACT_BIT(FACT_HELD),
    .on_fact = on_fact,
    .finish = finish,
};
