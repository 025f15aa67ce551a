#include "server/api/operator/cost/prices.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/operator/cost/api.h"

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

int render_get_prices(struct render *render)
{
    Operator__GetPricesResponse *response = render->response;
    scope(prices_free) Operator__GetPricesResponse *prices = NULL;
    int r = table_prices(render->txn, &prices);

    if (r < 0)
        return err_up(r);
    response->currency = steal(prices->currency);
    MOVE_LIST(response, prices, prices, prices);
    SET(response, version, prices->version);
    SET_TIME(response, changed_at, prices->changed_at);
    return 0;
}
