/*
 * Finds services and families whose tasks reserve far more than they use.
 *
 * The recommended size is the peak usage of any single task plus 30 %. It is advised only if it is
 * at most half of what the task definition reserves now. CPU and memory are evaluated separately.
 */
#pragma once

#include "scheduler/view/textmap.h"
#include "server/manager/features/cost/usage_store.h"

/* All zeroes is an empty adviser. */
struct adviser {
    struct textmap groups;
};

void adviser_fini(struct adviser *adviser);

/* Add an account's amounts for the whole range, and its rates. Copies them. */
void adviser_add(struct adviser *adviser, const struct usage_account *account,
                 const struct usage_amounts *amounts, const struct hourly_rates *rates);

/* Add the advice to a report whose currency, if any, is already set. `min_s` is how long tasks must
 * have been observed. Deleted services and families get no advice. */
int adviser_advise(const struct adviser *adviser, struct txn *txn, uint32_t min_s,
                   Operator__GetCostResponse *out);
