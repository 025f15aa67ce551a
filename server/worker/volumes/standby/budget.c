#include "server/worker/volumes/standby/budget.h"

enum budget_class budget_classify(const struct retained_state *state, bool is_newest,
                                  enum budget_role role)
{
    if ((is_newest || state->is_shared) && role != BUDGET_UNORDERED)
        return role == BUDGET_TARGET ? BUDGET_NEVER : BUDGET_BASE;
    return state->reason == RETAIN_KEPT ? BUDGET_KEPT : BUDGET_PERIODIC;
}

bool budget_is_exceeded(enum budget_class class, uint64_t free_bytes, uint64_t headroom_bytes)
{
    return class != BUDGET_NEVER && free_bytes < (2 * headroom_bytes >> class);
}
