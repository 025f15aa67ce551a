/* Applies PutPrices. */
#include "server/api/operator/cost/api.h"
#include "server/api/operator/cost/tables_write.h"
#include "server/api/state/apply_internal.h"

int apply_put_prices(struct apply *a, const void *message)
{
    const Operator__PutPricesRequest *request = ((const Command__PutPrices *)message)->request;
    Operator__GetPricesResponse after = OPERATOR__GET_PRICES_RESPONSE__INIT;
    Operator__PutPricesResponse response = OPERATOR__PUT_PRICES_RESPONSE__INIT;
    scope(prices_free) Operator__GetPricesResponse *before = NULL;
    int r;

    if (!request || request->n_prices > PRICES_MAX)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The price list is missing or too long.");
    r = table_prices(a->txn, &before);
    if (r < 0)
        return err_up(r);
    if (request->has_version && request->version != before->version)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "the prices were changed concurrently: review them and try again");
    after.currency = request->n_prices > 0 ? request->currency : NULL;
    after.prices = request->prices;
    after.n_prices = request->n_prices;
    SET(&after, version, before->version + 1);
    SET(&after, changed_at, (int64_t)a->now_ms);
    SET(&response, version, after.version);
    apply_answer(a, &response.base);
    return err_up(table_put_prices(a->txn, &after));
}
