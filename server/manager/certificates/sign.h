/*
 * Issues certificates with the cluster's authority, whose key is in the tables.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "server/net/tls/authority.h"

/* Append the certificate (PEM). Returns NULL, or a static error message. */
const char *sign_certificate(const State__Settings *settings, const struct authority_grant *grant,
                             struct bytes request, struct buffer *out);

/* Like sign_certificate(), with an authority that is already open. */
const char *sign_certificate_with(const struct authority *authority,
                                  const struct authority_grant *grant, struct bytes request,
                                  struct buffer *out);
