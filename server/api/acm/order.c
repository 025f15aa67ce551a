#include "server/api/acm/order.h"

#include <string.h>

#include "server/base/text.h"

enum {
    DAY_MS = 24 * 3600 * 1000,
    VALIDATION_TIMEOUT_MS = 3 * DAY_MS, /* As in ACM. */
    UNUSED_ATTEMPTS = 5,                /* To renew a certificate that nothing uses. */
};

int order_find(struct txn *txn, const char *id, State__CertificateOrder **out)
{
    int r = table_get(txn, &certificate_order_table, key_text(id), out);

    return r < 0 ? err_up(r) : 0;
}

bool order_shows_private(const State__CertificateOrder *order)
{
    return order->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_PRIVATE && !order->validates_by_dns;
}

const char *order_type(const State__CertificateOrder *order)
{
    if (!order)
        return "IMPORTED";
    return order_shows_private(order) ? "PRIVATE" : "AMAZON_ISSUED";
}

const char *order_unissued_status(const State__CertificateOrder *order)
{
    if (strcmp(order->failure_reason, ORDER_FINAL_FAILURE) == 0)
        return "FAILED";
    if (order->failure_count > 0 && order->updated_ms >= order->created_ms + VALIDATION_TIMEOUT_MS)
        return "VALIDATION_TIMED_OUT";
    return "PENDING_VALIDATION";
}

bool order_is_abandoned(const State__CertificateOrder *order)
{
    return order->issued_count == 0 &&
           strcmp(order_unissued_status(order), "PENDING_VALIDATION") != 0;
}

uint64_t order_renewal_ms(int64_t not_before_ms, int64_t not_after_ms)
{
    int64_t at_ms = not_after_ms - (not_after_ms - not_before_ms) / 3;

    return at_ms > 0 ? (uint64_t)at_ms : 0;
}

/* Public ACME servers limit failed validations, so no hour has more than five attempts. */
static uint64_t retry_delay_ms(uint32_t failure_count)
{
    static const uint64_t delays_s[] = {15, 60, 240, 960, 3600};
    const size_t count = sizeof delays_s / sizeof *delays_s;

    return delays_s[(failure_count < count ? failure_count : count) - 1] * 1000;
}

uint64_t order_due_ms(const State__CertificateOrder *order, uint64_t keys_id, uint64_t now_ms)
{
    uint64_t future_ms = now_ms + ORDER_CLOCK_SKEW_MS;

    if (order_is_abandoned(order))
        return ORDER_NEVER;
    if (order->failure_count > 0)
        return order->updated_ms > future_ms
                   ? 0
                   : order->updated_ms + retry_delay_ms(order->failure_count);
    if (order->issued_count == 0 || order->is_renewal_requested || order->keys_id != keys_id)
        return 0;
    /* A leader whose clock was ahead has signed one that clients do not accept yet. */
    if (order->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_PRIVATE &&
        order->not_before_ms > (int64_t)future_ms)
        return 0;
    return order_renewal_ms(order->not_before_ms, order->not_after_ms);
}

bool order_is_idle(const State__CertificateOrder *order, bool is_used)
{

    return order->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_ACME && order->issued_count > 0 &&
           !is_used && !(order->is_renewal_requested && order->failure_count < UNUSED_ATTEMPTS);
}

/* A longer wait than any that is recorded shows a wrong clock. */
bool order_must_wait(const State__CertificateOrder *order, const char *server, uint64_t now_ms)
{
    const State__AcmeWait *wait = order->wait;

    return wait && text_equals(server, wait->server) && now_ms < wait->until_ms &&
           wait->until_ms - now_ms <= ORDER_WAIT_MAX_S * UINT64_C(1000) + ORDER_CLOCK_SKEW_MS;
}

uint64_t certificate_days_to_expiry(const State__CertificateTerms *terms, uint64_t now_ms)
{
    int64_t left_ms = terms->not_after_ms - (int64_t)now_ms;

    return left_ms > 0 ? (uint64_t)left_ms / DAY_MS : 0;
}
