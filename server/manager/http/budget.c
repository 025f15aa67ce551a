#include "server/manager/http/budget.h"

struct totals {
    size_t cost, bytes;
};

static struct totals totals_of(const struct list *claims, uint64_t caller)
{
    struct totals totals = {0};

    list_each (link, claims) {
        const struct claim *claim = list_entry(link, struct claim, link);

        if (claim->caller != caller)
            continue;
        totals.cost += claim->cost;
        totals.bytes += claim->bytes;
    }
    return totals;
}

static bool fits(const struct budgets *budgets, const struct claim *claim)
{
    const size_t used = totals_of(&budgets->granted, claim->caller).cost;

    return used == 0 || used + claim->cost <= BUDGET_COST;
}

static void add(struct list *claims, struct claim *claim, enum claim_state state)
{
    list_append(claims, &claim->link);
    claim->state = state;
}

void budgets_init(struct budgets *budgets)
{
    list_init(&budgets->granted);
    list_init(&budgets->waiting);
}

void budgets_claim(struct budgets *budgets, struct claim *claim)
{
    const struct totals waiting = totals_of(&budgets->waiting, claim->caller);

    if (waiting.cost == 0 && fits(budgets, claim))
        add(&budgets->granted, claim, CLAIM_GRANTED);
    else if (waiting.bytes + claim->bytes <= BUDGET_WAITING_BYTES)
        add(&budgets->waiting, claim, CLAIM_WAITING);
    else
        claim->state = CLAIM_REFUSED;
}

void budgets_release(struct claim *claim)
{
    list_remove(&claim->link);
    claim->state = CLAIM_NONE;
}

struct claim *budgets_decide(struct budgets *budgets, uint64_t caller, uint64_t now_ms)
{
    bool is_first = true;

    list_each (link, &budgets->waiting) {
        struct claim *claim = list_entry(link, struct claim, link);

        if (claim->caller != caller)
            continue;
        if (now_ms >= claim->until_ms) {
            list_remove(link);
            claim->state = CLAIM_REFUSED;
            return claim;
        }
        if (now_ms >= claim->paused_until_ms)
            claim->paused_until_ms = 0;
        if (is_first && !claim->paused_until_ms && fits(budgets, claim)) {
            list_remove(link);
            add(&budgets->granted, claim, CLAIM_GRANTED);
            return claim;
        }
        is_first = false;
    }
    return NULL;
}

bool budgets_pause(struct budgets *budgets, uint64_t caller, uint64_t until_ms)
{
    bool has_waiting = false;

    list_each (link, &budgets->waiting) {
        struct claim *claim = list_entry(link, struct claim, link);

        has_waiting |= claim->caller == caller;
        if (claim->caller == caller && claim->paused_until_ms < until_ms)
            claim->paused_until_ms = until_ms;
    }
    return has_waiting;
}

uint64_t budgets_next_pause_end(const struct budgets *budgets, uint64_t *out_caller)
{
    uint64_t end_ms = 0;

    list_each (link, &budgets->waiting) {
        const struct claim *claim = list_entry(link, struct claim, link);

        if (claim->paused_until_ms && (!end_ms || claim->paused_until_ms < end_ms)) {
            end_ms = claim->paused_until_ms;
            *out_caller = claim->caller;
        }
    }
    return end_ms;
}
