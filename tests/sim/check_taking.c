/*
 * S5: no task is placed on a worker that is DRAINING, deregistered or lost as of the placing
 * command. A DRAINING one only takes back what a failed move has stopped.
 */
#include "proto/state.pb-c.h"
#include "tests/sim/check_internal.h"

static void on_fact(struct checker *checker, const struct fact *fact)
{
    const bool resumes =
        fact->given.status == STATE__WORKER_STATUS__WORKER_DRAINING && fact->given.resumes;

    if ((fact->given.status == STATE__WORKER_STATUS__WORKER_ACTIVE || resumes) &&
        fact->given.connected)
        return;
    check_fail(checker,
               "task " ID_FORMAT " is given to worker %" PRIu64 " at index %" PRIu64
               ", which takes none: it is %s",
               ID_ARGS(fact->given.id), fact->given.worker_seq, fact->given.index,
               fact->given.status == STATE__WORKER_STATUS__WORKER_ACTIVE     ? "lost"
               : fact->given.status == STATE__WORKER_STATUS__WORKER_DRAINING ? "DRAINING"
                                                                             : "INACTIVE");
}

const struct checker_type check_taking = {
    .name = "S5",
    .size = sizeof(struct checker),
    .kinds = FACT_BIT(FACT_GIVEN),
    .on_fact = on_fact,
};
