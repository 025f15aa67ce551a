/*
 * ARNs of certificates: arn:aws:acm:REGION:ACCOUNT:certificate/UUID.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

enum { CERTIFICATE_ID_CHARS = 36 };

/* The caller frees the result. */
char *certificate_arn(const State__Settings *settings, const char *id);

/* Return the ARN of the cluster's private authority. The caller frees the result. */
char *certificate_authority_arn(const State__Settings *settings);

/* Return whether `id` is a lower-case UUID. */
bool certificate_id_is_valid(const char *id);

/* Return the certificate id as a pointer into `arn`, or NULL if `arn` is NULL or not a certificate
 * ARN. Region and account are not checked. */
const char *certificate_id(const char *arn);
