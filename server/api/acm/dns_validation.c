#include "server/api/acm/dns_validation.h"

#include <openssl/sha.h>

#include "server/base/hex.h"
#include "server/base/text.h"
#include "server/services/route53/api/names.h"
#include "server/services/route53/api/tables.h"

Acm__ResourceRecord *dns_validation_record(const char *name)
{
    Acm__ResourceRecord *record = (void *)message_new(&acm__resource_record__descriptor);
    const char *base = text_starts_with(name, "*.") ? name + 2 : name;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof digest + 1];

    hex_put(SHA256((const uint8_t *)base, strlen(base), digest), sizeof digest, hex);
    record->name = mem_format("_%.32s.%s.", hex, base);
    record->type = mem_string("CNAME");
    record->value = mem_format("_%s.acm-validations.aws.", hex + 32);
    return record;
}

static int is_hosted_here(struct txn *txn, const char *name, bool *out)
{
    scope(text_free) char *canonical = domain_canonical(name);
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;
    int r = hosted_zone_for(txn, canonical, NULL, &zone);

    *out = zone != NULL;
    return r < 0 ? err_up(r) : 0;
}

int dns_validation_is_pending(struct txn *txn, const State__CertificateOrder *order,
                              bool trusts_outside, bool *out)
{
    int r = 0;

    *out = false;
    if (!order->validates_by_dns || order->issued_count > 0)
        return 0;
    for (size_t i = 0; i < order->n_names && !*out && r == 0; i++) {
        Acm__ResourceRecord *record = dns_validation_record(order->names[i]);
        bool is_present;

        r = hosted_name_points_to(txn, record->name, record->type, record->value, &is_present);
        *out = !is_present;
        if (r == 0 && *out && trusts_outside)
            r = is_hosted_here(txn, record->name, out);
        message_free(&record->base);
    }
    return err_up(r);
}
