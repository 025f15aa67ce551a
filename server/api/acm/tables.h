/*
 * The table of certificates, keyed by id.
 */
#pragma once

#include "server/api/kit/resource.h"

RECORD(Certificate, certificate);

extern const struct record_table certificate_table;
extern const struct api_resource certificate_kind;

/* Look up a certificate by ARN, like table_get(). `arn` may be NULL. */
int certificate_find(struct txn *txn, const char *arn, void *out);
