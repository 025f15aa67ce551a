/*
 * Applies the commands about requested certificates (order.h). Outcomes: enum apply_outcome.
 */
#pragma once

#include "server/api/state/apply_internal.h"

int order_request(struct apply *a, const char *id, const Acm__RequestCertificateRequest *request);
int order_renew(struct apply *a, const Acm__RenewCertificateRequest *request);
int order_record_attempt(struct apply *a, const Command__CertificateAttempt *attempt);

int issuer_keys_create(struct apply *a, const State__IssuerKeys *keys);

/* Delete the keys, if there are any. The leader then creates new ones, and renews every requested
 * certificate. */
int issuer_keys_delete(struct apply *a);
