/* L1: shortly after the last fault there is a ready leader, and there always is one from then
 * on. */
#include "tests/sim/check_internal.h"

struct leader {
    struct checker checker;
    uint64_t leaderless_us; /* Since when there has been no ready leader. */
    bool has_leader;
};

static bool is_ready(struct picture *picture, const struct fact *fact)
{
    for (uint32_t i = 1; i <= FACT_MANAGERS_MAX; i++) {
        if (fact && i == fact->node)
            continue;
        if (picture->managers[i].ready)
            return true;
    }
    return fact && fact->kind == FACT_LEADS && fact->leads.ready;
}

/* Check the time without a leader, when it ends or at an inspection during it. */
static void check_leaderless_time(struct leader *l)
{
    const struct picture *picture = check_picture(&l->checker);
    uint64_t bound_us = check_configuration(&l->checker)->leader_ms * 1000;
    uint64_t from_us = l->leaderless_us > picture->quiet_us ? l->leaderless_us : picture->quiet_us;

    if (!l->has_leader && picture->quiet && bound_us && picture->now_us - from_us > bound_us)
        check_fail(&l->checker, "no manager is a ready leader, since %" PRIu64 " us of quiet",
                   picture->now_us - from_us);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct leader *l = (struct leader *)checker;
    bool changes_role = fact->kind != FACT_SCAN_DONE && fact->kind != FACT_NOISE;
    bool has_leader = is_ready(check_picture(checker), changes_role ? fact : NULL);

    check_leaderless_time(l);
    if (l->has_leader && !has_leader)
        l->leaderless_us = fact->at_us;
    l->has_leader = has_leader;
}

static void finish(struct checker *checker)
{
    check_leaderless_time((struct leader *)checker);
}

const struct checker_type check_leader = {
    .name = "L1",
    .size = sizeof(struct leader),
    .kinds = FACT_BIT(FACT_LEADS) | FACT_BIT(FACT_FOLLOWS) | FACT_BIT(FACT_DOWN) |
             FACT_BIT(FACT_UP) | FACT_BIT(FACT_SCAN_DONE) | FACT_BIT(FACT_NOISE),
    .on_fact = on_fact,
    .finish = finish,
};
