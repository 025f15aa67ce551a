/*
 * S28: the scheduler replaces a healthy member only while all others are healthy, as far as the
 * tables know. Scaling in removes the highest first.
 */
#include "proto/state.pb-c.h"
#include "tests/sim/check_internal.h"

enum { NUMBERS_MAX = 16 };

struct member_state {
    bool is_wanted; /* It has a task that was not asked to stop. */
    bool is_healthy;
};

struct service_state {
    struct member_state members[NUMBERS_MAX];
};

struct member_order {
    struct checker checker;
    struct idmap services; /* struct service_state, by seq. */
};

static void init(struct checker *checker)
{
    ((struct member_order *)checker)->services.size = sizeof(struct service_state);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct member_order *)checker)->services);
}

static void on_scheduled_stop(struct checker *checker, const struct fact *fact,
                              const struct member_state *members)
{
    const uint64_t number = fact->member.number, desired = fact->member.desired;

    for (uint64_t i = 0; i < NUMBERS_MAX; i++)
        if (i > number && i >= desired && members[i].is_wanted)
            check_fail(checker,
                       "member %" PRIu64 " of service %" PRIu64 " is stopped before member %" PRIu64
                       ", with a desired count of %" PRIu64,
                       number, fact->member.service_seq, i, desired);
        else if (number < desired && i < desired && !members[i].is_healthy)
            check_fail(checker,
                       "member %" PRIu64 " of service %" PRIu64 " is stopped while member %" PRIu64
                       " is not healthy",
                       number, fact->member.service_seq, i);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct service_state *service = idmap_find_or_add(&((struct member_order *)checker)->services,
                                                      id_of_number(fact->member.service_seq));
    struct member_state *member = &service->members[fact->member.number % NUMBERS_MAX];

    if (member->is_healthy && fact->member.scheduled)
        on_scheduled_stop(checker, fact, service->members);
    member->is_wanted = !fact->member.desired_stopped;
    member->is_healthy = member->is_wanted && !fact->member.silent &&
                         fact->member.state == STATE__TASK_STATE__TASK_RUNNING &&
                         (fact->member.health == STATE__HEALTH_STATE__HEALTH_NONE ||
                          fact->member.health == STATE__HEALTH_STATE__HEALTH_HEALTHY);
}

const struct checker_type check_member_order = {
    .name = "S28",
    .size = sizeof(struct member_order),
    .kinds = FACT_BIT(FACT_MEMBER),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
