/*
 * Decides which retained states a worker gives up when its disk runs short.
 */
#pragma once

#include "server/worker/volumes/standby/retention.h"

/* In the order in which states are given up. */
enum budget_class {
    BUDGET_PERIODIC, /* Below twice the headroom. */
    BUDGET_KEPT,     /* Below the headroom, where rounds stop too. */
    BUDGET_BASE,     /* Below half of it. The next round of such a source sends everything. */
    BUDGET_NEVER,    /* The standby copy itself. */
};

enum budget_role {
    BUDGET_SOURCE,
    BUDGET_TARGET, /* Also for an hour after its order has ended, since a failover may need it. */
    BUDGET_UNORDERED,
};

enum budget_class budget_classify(const struct retained_state *state, bool is_newest,
                                  enum budget_role role);

/* Return whether states of this class must go. */
bool budget_is_exceeded(enum budget_class class, uint64_t free_bytes, uint64_t headroom_bytes);
