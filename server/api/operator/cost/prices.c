#include "server/api/operator/cost/prices.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/cost/api.h"
#include "server/api/state/apply_internal.h"

static struct key only_key(const void *record)
{
    (void)record;
    return key_text("all");
}

const struct record_table prices_table = {TABLE_PRICES, &operator__get_prices_response__descriptor,
                                          .key_of = only_key};

int table_prices(struct txn *txn, Operator__GetPricesResponse **out)
{
    return err_up(table_get_or_new(txn, &prices_table, only_key(NULL), out));
}

void prices_free(Operator__GetPricesResponse *prices)
{
    message_free((ProtobufCMessage *)prices);
}

/* Return how specific a price is, from 1 up, or 0 if it does not match. */
static unsigned rank_of(const Operator__Price *price, const char *launch_type, bool spot,
                        const char *zone)
{
    if ((price->launch_type && strcmp(price->launch_type, launch_type) != 0) ||
        (price->has_spot && (bool)price->spot != spot) ||
        (price->zone && strcmp(price->zone, zone) != 0))
        return 0;
    return 1 + (price->launch_type ? 1u : 0) + (price->has_spot ? 2u : 0) + (price->zone ? 4u : 0);
}

struct hourly_rates prices_find(const Operator__GetPricesResponse *prices, const char *launch_type,
                                bool spot, const char *zone)
{
    struct hourly_rates rates = {0};
    unsigned best[PRICED_COUNT] = {0};

    for (size_t i = 0; i < prices->n_prices; i++) {
        const Operator__Price *price = prices->prices[i];
        const bool has[] = {price->has_vcpu_hour, price->has_gb_hour, price->has_gpu_hour};
        const double rate[] = {price->vcpu_hour, price->gb_hour, price->gpu_hour};
        unsigned rank = rank_of(price, launch_type, spot, zone);

        for (size_t what = 0; what < PRICED_COUNT; what++)
            if (has[what] && rank > best[what]) {
                best[what] = rank;
                rates.rate[what] = rate[what];
                rates.is_set[what] = true;
            }
    }
    return rates;
}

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
    return err_up(table_put(a->txn, &prices_table, &after));
}
