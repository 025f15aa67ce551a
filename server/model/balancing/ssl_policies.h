/*
 * The security policies of HTTPS and TLS listeners, as AWS defines them: TLS versions and ciphers.
 * The API describes them, and nodes enforce them. A post-quantum policy has the ciphers of the
 * policy that it extends; key exchange is left to the node's OpenSSL.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#define SSL_POLICY_DEFAULT     "ELBSecurityPolicy-TLS13-1-2-2021-06"
#define SSL_POLICY_AWS_DEFAULT "ELBSecurityPolicy-2016-08" /* It accepts TLS 1.0, and not 1.3. */

struct ssl_policy {
    const char *name;
    const char *protocols; /* Newest first: "TLSv1.3 TLSv1.2". */
    const char *ciphers;   /* OpenSSL names, separated by spaces, in order of preference. */
    const char *curve;     /* The only curve allowed for key exchange; NULL: any. */
};

extern const struct ssl_policy ssl_policies[];
extern const size_t ssl_policy_count;

/* Returns NULL if there is no such policy. */
const struct ssl_policy *ssl_policy_named(const char *name);

/* Return whether the policy accepts a version of TLS before 1.2. */
bool ssl_policy_is_obsolete(const struct ssl_policy *policy);
