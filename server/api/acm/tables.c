#include "server/api/acm/tables.h"

#include "server/api/acm/names.h"

const struct record_table certificate_table = {TABLE_CERTIFICATE, &state__certificate__descriptor,
                                               .key = {"id"}};

const struct record_table certificate_order_table = {
    TABLE_CERTIFICATE_ORDER, &state__certificate_order__descriptor, .key = {"id"}};

static struct key only_key(const void *record)
{
    (void)record;
    return key_text("*");
}

const struct record_table issuer_keys_table = {TABLE_ISSUER_KEYS, &state__issuer_keys__descriptor,
                                               .key_of = only_key};

const struct api_resource certificate_kind = {
    .table = &certificate_table,
    .find = certificate_find,
    .not_found = COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
    .not_found_text = "Could not find certificate {id}.",
    .tag_id = "certificate_arn",
    .too_many_tags = "TooManyTagsException",
};

int certificate_find(struct txn *txn, const char *arn, void *out)
{
    return table_get(txn, &certificate_table, key_text(certificate_id(arn)), out);
}
