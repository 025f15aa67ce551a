/*
 * The security policies of HTTPS and TLS listeners, as AWS defines them: versions of TLS and
 * ciphers. The API describes them, and nodes enforce them. A post-quantum policy has the ciphers of
 * the one that it extends: key exchange is left to the node's OpenSSL.
 */
#pragma once

#include <stddef.h>

#define SSL_POLICY_USUAL "ELBSecurityPolicy-2016-08" /* The API's default. */

struct ssl_policy {
    const char *name;
    const char *protocols; /* The newest first: "TLSv1.3 TLSv1.2". */
    const char *ciphers;   /* OpenSSL's names, separated by spaces, the preferred first. */
    const char *curve;     /* The only one for key exchange; NULL: any. */
};

extern const struct ssl_policy ssl_policies[];
extern const size_t ssl_policy_count;

const struct ssl_policy *ssl_policy_named(const char *name); /* NULL: there is none. */
