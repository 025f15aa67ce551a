/* The single record of prices. */
#include "proto/base/err.h"
#include "proto/codec/message.h"
#include "server/api/operator/cost/tables_write.h"
#include "storage/record.h"

#define KEY "all"

int table_prices(struct txn *txn, Operator__GetPricesResponse **out)
{
    const ProtobufCMessageDescriptor *type = &operator__get_prices_response__descriptor;
    struct key key = {0};
    int r;

    key_add_text(&key, KEY);
    r = record_get(txn, TABLE_PRICES, &key, type, out);
    if (r > 0)
        *out = (Operator__GetPricesResponse *)message_new(type);
    return r < 0 ? err_up(r) : 0;
}

int table_put_prices(struct txn *txn, const Operator__GetPricesResponse *prices)
{
    struct key key = {0};

    key_add_text(&key, KEY);
    return err_up(record_put(txn, TABLE_PRICES, &key, &prices->base));
}
