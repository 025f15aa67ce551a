/*
 * Finds which load balancers use which certificates, from their listeners.
 */
#pragma once

#include "server/api/elbv2/tables.h"

struct certificate_use {
    char *id;           /* Certificate id. */
    char *balancer_arn; /* A load balancer that uses the certificate. */
};

struct certificate_uses {
    struct certificate_use *at; /* No duplicates; load balancers are in creation order. */
    size_t count;
};

/* Release `out` with certificate_uses_fini(), even on failure. */
int certificate_uses_read(struct txn *txn, const State__Settings *settings,
                          struct certificate_uses *out);
void certificate_uses_fini(struct certificate_uses *uses);

/* Return the ARN of the `index`th load balancer (from 0) that uses the certificate, or NULL if
 * there are no more. The result is borrowed from `uses`. */
const char *certificate_user(const struct certificate_uses *uses, const char *id, size_t index);

static inline void certificate_uses_fini_scoped(struct certificate_uses *uses)
{
    certificate_uses_fini(uses);
}
