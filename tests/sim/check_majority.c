/*
 * S1: an entry is on the disks of a majority when any manager first knows it to be committed, and
 * no manager shows a state beyond the committed index.
 *
 * Only the last entry of each disk is known. That is enough to detect a violation: terms in a log
 * never decrease, so a disk that has an entry has a last entry with no lower index and no lower
 * term. The majority depends on the configuration, which may be changing: one of the two newest
 * configurations of the reporting manager, or of a leader, must have such a majority.
 */
#include "tests/sim/check_internal.h"

struct majority {
    struct checker checker;
};

static bool has_entry(const struct seen_manager *manager, const struct fact *fact)
{
    return manager->stored_index >= fact->entry.index && manager->stored_term >= fact->entry.term;
}

static bool majority_has_entry(struct picture *picture, uint64_t voters, const struct fact *fact)
{
    unsigned all = 0, having = 0;

    for (uint32_t i = 1; i <= FACT_MANAGERS_MAX; i++) {
        if (!(voters >> (i - 1) & 1))
            continue;
        all++;
        having += has_entry(&picture->managers[i], fact);
    }
    return having * 2 > all;
}

static void on_applied(struct checker *checker, const struct fact *fact)
{
    uint64_t committed = check_picture(checker)->committed;

    if (committed != 0 && fact->at.index > committed)
        check_fail(checker,
                   "m%u shows index %" PRIu64 ", and nobody knows more than %" PRIu64
                   " to be committed",
                   fact->node, fact->at.index, committed);
}

static void on_committed(struct checker *checker, const struct fact *fact)
{
    struct picture *picture = check_picture(checker);
    bool known = false;

    if (fact->entry.index <= picture->committed)
        return;
    for (uint32_t i = 1; i <= FACT_MANAGERS_MAX; i++) {
        const struct seen_manager *manager = &picture->managers[i];

        if ((i != fact->node && !manager->leads) || manager->voters == 0)
            continue;
        known = true;
        if (majority_has_entry(picture, manager->voters, fact) ||
            (manager->voters_before && majority_has_entry(picture, manager->voters_before, fact)))
            return;
    }
    if (known)
        check_fail(checker,
                   "m%u takes index %" PRIu64 " of term %" PRIu64
                   " for committed, but no majority has it on disk",
                   fact->node, fact->entry.index, fact->entry.term);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    if (fact->kind == FACT_APPLIED)
        on_applied(checker, fact);
    else
        on_committed(checker, fact);
}

const struct checker_type check_majority = {
    .name = "S1",
    .size = sizeof(struct majority),
    .kinds = FACT_BIT(FACT_COMMITTED) | FACT_BIT(FACT_APPLIED),
    .on_fact = on_fact,
};
