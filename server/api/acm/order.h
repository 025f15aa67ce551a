/*
 * The rules for requested certificates: their status, and when they are issued and renewed.
 *
 * All of it follows from the state.CertificateOrder and the time, so a new leader continues where
 * the last one stopped. server/manager/features/acm makes the attempts.
 */
#pragma once

#include "server/api/acm/tables.h"

#define ORDER_NEVER UINT64_MAX

/* The FailureReason that ends the attempts to issue a new certificate. */
#define ORDER_FINAL_FAILURE "DOMAIN_NOT_ALLOWED"

enum { ORDER_CLOCK_SKEW_MS = 3600 * 1000 }; /* Times further in the future show a wrong clock. */

enum { ORDER_WAIT_MAX_S = 8 * 24 * 3600 }; /* Let's Encrypt's longest limits last a week. */

/* Get a certificate's order, which the caller frees. *out stays NULL if it was imported. */
int order_find(struct txn *txn, const char *id, State__CertificateOrder **out);

/* Return whether the Type is PRIVATE. Terraform refuses that after DNS validation, so then only the
 * Issuer names the private authority. */
bool order_shows_private(const State__CertificateOrder *order);

/* Return ACM's Type. `order` is NULL for an imported certificate. */
const char *order_type(const State__CertificateOrder *order);

/* Return ACM's Status of a certificate that has never been issued. */
const char *order_unissued_status(const State__CertificateOrder *order);

/* Return whether the certificate has never been issued, and no attempt will follow. */
bool order_is_abandoned(const State__CertificateOrder *order);

/* Return when a certificate with this validity is renewed: after two thirds of it. */
uint64_t order_renewal_ms(int64_t not_before_ms, int64_t not_after_ms);

/* Return when the next attempt is due, or ORDER_NEVER. `keys_id` is that of the cluster's
 * state.IssuerKeys, or 0 if it has none. */
uint64_t order_due_ms(const State__CertificateOrder *order, uint64_t keys_id, uint64_t now_ms);

/* Return whether no attempt is made until a listener uses the certificate. As in ACM, an unused one
 * is renewed only on request. That spares ACME servers' limits; the private authority has none. */
bool order_is_idle(const State__CertificateOrder *order, bool is_used);

/* Return whether this ACME server, which may be NULL, has asked for no attempt at this time. */
bool order_must_wait(const State__CertificateOrder *order, const char *server, uint64_t now_ms);

/* Return the whole days that are left, or 0 after expiry. */
uint64_t certificate_days_to_expiry(const State__CertificateTerms *terms, uint64_t now_ms);
