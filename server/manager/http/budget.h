/*
 * Limits how much costly work each caller has in progress, so that the API's threads, the thread
 * pool and the log always have room for the others.
 *
 * A request claims its cost from its caller's budget. If the budget is used up, the claim waits
 * behind the caller's earlier ones. Callers never wait for each other here, but one can be paused
 * to leave time for the others. Does no I/O, and is not thread-safe.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/list.h"

enum {
    BUDGET_COST = 1 << 20,           /* A caller's budget. A byte of a request costs 1. */
    BUDGET_WAITING_BYTES = 32 << 20, /* The memory of a caller's waiting requests. */
};

enum claim_state { CLAIM_NONE, CLAIM_WAITING, CLAIM_GRANTED, CLAIM_REFUSED };

struct claim {
    uint64_t caller;
    size_t cost;       /* More than BUDGET_COST is granted when the caller has no other claim. */
    size_t bytes;      /* The memory that the request holds while it waits. */
    uint64_t until_ms; /* From this time on, a waiting claim is refused. */

    enum claim_state state; /* Set by the functions below. */
    struct list link;       /* This and the next field are private. */
    uint64_t paused_until_ms;
};

struct budgets {
    struct list granted, waiting; /* Of struct claim, oldest first. */
};

void budgets_init(struct budgets *budgets);

/* Grant the claim, let it wait, or refuse it if too much is waiting. Borrows `claim` until it is
 * refused or released. */
void budgets_claim(struct budgets *budgets, struct claim *claim);

/* Release a granted claim, or withdraw a waiting one. Then call budgets_decide() for its caller. */
void budgets_release(struct claim *claim);

/* Grant or refuse one of the caller's waiting claims and return it, or return NULL if all must keep
 * waiting. A claim only waits while another one is granted, or while it is paused. */
struct claim *budgets_decide(struct budgets *budgets, uint64_t caller, uint64_t now_ms);

/* Grant none of the claims that this caller has waiting before `until_ms`. Returns false if it has
 * none. */
bool budgets_pause(struct budgets *budgets, uint64_t caller, uint64_t until_ms);

/* Return when the first pause ends, or 0 if there is none. Call budgets_decide() for *out_caller
 * then. */
uint64_t budgets_next_pause_end(const struct budgets *budgets, uint64_t *out_caller);
