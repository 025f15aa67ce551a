/*
 * Typed writes of prices. The conventions are in state/tables_write.h.
 */
#pragma once

#include "server/api/operator/cost/prices.h"

int table_put_prices(struct txn *txn, const Operator__GetPricesResponse *prices);
