/*
 * L6: a voter eventually applies what the leader had applied, whatever it missed, from the log or a
 * snapshot.
 */
#include "tests/sim/check_internal.h"

struct level {
    struct checker checker;
    struct {
        uint64_t index;    /* The index to reach: what the leader had applied at some inspection. */
        uint64_t since_us; /* Since when it has been behind that index. */
    } managers[FACT_MANAGERS_MAX + 1];
};

static void on_manager(struct level *l, uint32_t node, bool votes)
{
    const struct picture *picture = check_picture(&l->checker);
    uint64_t applied = picture->managers[node].applied;
    bool wrong = votes && applied < l->managers[node].index;

    if (!wrong)
        l->managers[node].index = picture->rows.index;
    if (check_overdue(&l->checker, &l->managers[node].since_us, wrong,
                      check_configuration(&l->checker)->desired_ms))
        check_fail(&l->checker,
                   "m%u votes and has applied %" PRIu64 ", m%u had %" PRIu64 " at %" PRIu64 " us",
                   node, applied, picture->rows.manager, l->managers[node].index,
                   l->managers[node].since_us);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct level *l = (struct level *)checker;
    const struct seen_manager *leader = picture_manager(check_picture(checker), fact->node);

    if (fact->at.some || !leader || !leader->leads)
        return;
    for (uint32_t i = 1; i <= FACT_MANAGERS_MAX; i++)
        on_manager(l, i, leader->voters >> (i - 1) & 1);
}

const struct checker_type check_level = {
    .name = "L6",
    .size = sizeof(struct level),
    .kinds = FACT_BIT(FACT_SCAN_DONE),
    .on_fact = on_fact,
};
