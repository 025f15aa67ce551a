/*
 * The prices that the operator has set, stored as one record of the replicated state.
 */
#pragma once

#include "proto/operator.pb-c.h"
#include "server/api/kit/table.h"
#include "server/base/scope.h"

enum { PRICES_MAX = 200 };

extern const struct record_table prices_table;

/* Read the prices, which are empty if they were never set. The caller frees *out. */
int table_prices(struct txn *txn, Operator__GetPricesResponse **out);

void prices_free(Operator__GetPricesResponse *prices); /* Accepts NULL. */
SCOPED(Operator__GetPricesResponse *, prices_free);

enum priced { PRICED_VCPU, PRICED_GB, PRICED_GPU, PRICED_COUNT };

/* The hourly cost of each resource for one launch type, Spot setting and zone. */
struct hourly_rates {
    double rate[PRICED_COUNT]; /* 0 if it is not set. */
    bool is_set[PRICED_COUNT];
};

/* Take each rate from the most specific matching price that sets it. */
struct hourly_rates prices_find(const Operator__GetPricesResponse *prices, const char *launch_type,
                                bool spot, const char *zone);
