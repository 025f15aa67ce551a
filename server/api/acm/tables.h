/*
 * The tables of certificates and of their orders, keyed by id, and the keys that issue them.
 */
#pragma once

#include "server/api/kit/resource.h"

RECORD(Certificate, certificate);
RECORD(CertificateOrder, certificate_order);
RECORD(IssuerKeys, issuer_keys);

#define ISSUER_KEYS_KEY key_text("*")

extern const struct record_table certificate_table, certificate_order_table, issuer_keys_table;
extern const struct api_resource certificate_kind;

/* Look up a certificate by ARN, like table_get(). `arn` may be NULL. */
int certificate_find(struct txn *txn, const char *arn, void *out);

/* Create a record without files. The caller frees it. */
State__Certificate *certificate_record_new(const char *id, uint64_t now_ms);
