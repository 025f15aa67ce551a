/*
 * Limits on certificates that users import or request.
 */
#pragma once

#define LIMIT_CERTIFICATE_BYTES       32768u /* This and the next: as in AWS Certificate Manager. */
#define LIMIT_CERTIFICATE_KEY_BYTES   5120u
#define LIMIT_CERTIFICATE_CHAIN_BYTES 65536u
#define LIMIT_CERTIFICATES_PAGE       1000
#define LIMIT_CERTIFICATE_NAMES       10 /* Of a requested one; ACM's default quota. */
