/*
 * Limits on join tokens, access keys and policies.
 */
#pragma once

/* Join tokens. */
#define LIMIT_JOIN_TOKENS       256u /* Kept at a time: expired and revoked ones for a day more. */
#define LIMIT_JOIN_TOKEN_TTL_MS (UINT64_C(366) * 24u * 60u * 60u * 1000u)

/* Access keys, with which clients of the API sign. */
#define LIMIT_ACCESS_KEYS 1000u

/* Policies: what may do what. IAM has quotas of its own, for each kind. */
#define LIMIT_POLICY_BYTES      131072u /* With white space, as in IAM. */
#define LIMIT_POLICY_STATEMENTS 500u
#define LIMIT_POLICY_VALUES     10000u /* Actions, resources, principals and conditions' values. */
#define LIMIT_POLICY_TEXT_BYTES 2048u  /* A request's resource, action or condition value. */
