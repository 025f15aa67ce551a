/*
 * Limits on join tokens, access keys and policies.
 */
#pragma once

/* Join tokens. */
/* Stored at one time. Expired and revoked tokens stay for another day. */
#define LIMIT_JOIN_TOKENS       256u
#define LIMIT_JOIN_TOKEN_TTL_MS (UINT64_C(366) * 24u * 60u * 60u * 1000u)

/* Access keys for signing API requests. */
#define LIMIT_ACCESS_KEYS 1000u

/* Access policies. IAM also has its own quota for each kind. */
#define LIMIT_POLICY_BYTES      131072u /* Including white space, as in IAM. */
#define LIMIT_POLICY_STATEMENTS 500u
#define LIMIT_POLICY_VALUES     10000u /* Actions, resources, principals and condition values. */
#define LIMIT_POLICY_TEXT_BYTES 2048u  /* A request's resource, action or condition value. */
