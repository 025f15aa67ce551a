#include "proto/balancing/ssl_policies.h"

#include <string.h>

/* Of TLS 1.3. */
#define AES_128 "TLS_AES_128_GCM_SHA256"
#define AES_256 "TLS_AES_256_GCM_SHA384"
#define FIPS    AES_128 " " AES_256
#define NEWEST  FIPS " TLS_CHACHA20_POLY1305_SHA256"

/* With keys that are forgotten: authenticated ciphers, those of TLS 1.2 besides, and old ones. */
#define GCM_128 "ECDHE-ECDSA-AES128-GCM-SHA256 ECDHE-RSA-AES128-GCM-SHA256"
#define CBC_128 "ECDHE-ECDSA-AES128-SHA256 ECDHE-RSA-AES128-SHA256"
#define OLD_128 "ECDHE-ECDSA-AES128-SHA ECDHE-RSA-AES128-SHA"
#define GCM_256 "ECDHE-ECDSA-AES256-GCM-SHA384 ECDHE-RSA-AES256-GCM-SHA384"
#define CBC_256 "ECDHE-ECDSA-AES256-SHA384 ECDHE-RSA-AES256-SHA384"
#define OLD_256 "ECDHE-ECDSA-AES256-SHA ECDHE-RSA-AES256-SHA"

/* With the certificate's own key. */
#define PLAIN "AES128-GCM-SHA256 AES128-SHA256 AES256-GCM-SHA384 AES256-SHA256"
#define PLAIN_OLD                                                                                  \
    "AES128-GCM-SHA256 AES128-SHA256 AES128-SHA AES256-GCM-SHA384 AES256-SHA256 "                  \
    "AES256-SHA"

#define FEW     GCM_128 " " GCM_256
#define SOME    GCM_128 " " CBC_128 " " GCM_256 " " CBC_256
#define MANY    SOME " " PLAIN
#define FORWARD GCM_128 " " CBC_128 " " OLD_128 " " GCM_256 " " CBC_256 " " OLD_256
#define EVERY   FORWARD " " PLAIN_OLD

/* Of RFC 9151, which prefers 256 bits, and the steps towards it. */
#define CNSA      AES_256 " " GCM_256
#define INTEROP_1 AES_256 " " AES_128 " " GCM_256 " " GCM_128
#define INTEROP_2 INTEROP_1 " " CBC_256 " " CBC_128
#define INTEROP_3                                                                                  \
    AES_256 " " AES_128 " " GCM_256 " " CBC_256 " " OLD_256 " " GCM_128 " " CBC_128 " " OLD_128
#define INTEROP_4                                                                                  \
    INTEROP_3                                                                                      \
    " AES256-GCM-SHA384 AES256-SHA256 AES256-SHA AES128-GCM-SHA256 AES128-SHA256 AES128-SHA"

/* Versions, with TLS 1.3 and without it. */
#define FROM_1_3 "TLSv1.3"
#define FROM_1_2 FROM_1_3 " " OLD_1_2
#define FROM_1_1 FROM_1_3 " " OLD_1_1
#define FROM_1_0 FROM_1_3 " " OLD_1_0
#define OLD_1_2  "TLSv1.2"
#define OLD_1_1  OLD_1_2 " TLSv1.1"
#define OLD_1_0  OLD_1_1 " TLSv1"

#define NAME(rest) "ELBSecurityPolicy-" rest

/* AWS's TLS-1-0-2015-04 also has DES-CBC3-SHA, which OpenSSL is built without. */
const struct ssl_policy ssl_policies[] = {
    {SSL_POLICY_USUAL, OLD_1_0, EVERY, NULL},
    {NAME("TLS13-1-2-2021-06"), FROM_1_2, NEWEST " " SOME, NULL},
    {NAME("TLS13-1-2-Res-2021-06"), FROM_1_2, NEWEST " " FEW, NULL},
    {NAME("TLS13-1-2-Ext1-2021-06"), FROM_1_2, NEWEST " " MANY, NULL},
    {NAME("TLS13-1-2-Ext2-2021-06"), FROM_1_2, NEWEST " " EVERY, NULL},
    {NAME("TLS13-1-3-2021-06"), FROM_1_3, NEWEST, NULL},
    {NAME("TLS13-1-1-2021-06"), FROM_1_1, NEWEST " " EVERY, NULL},
    {NAME("TLS13-1-0-2021-06"), FROM_1_0, NEWEST " " EVERY, NULL},
    {NAME("TLS-1-2-2017-01"), OLD_1_2, MANY, NULL},
    {NAME("TLS-1-2-Ext-2018-06"), OLD_1_2, EVERY, NULL},
    {NAME("TLS-1-1-2017-01"), OLD_1_1, EVERY, NULL},
    {NAME("TLS-1-0-2015-04"), OLD_1_0, EVERY, NULL},
    {NAME("2015-05"), OLD_1_0, EVERY, NULL},

    {NAME("FS-1-2-Res-2020-10"), OLD_1_2, FEW, NULL},
    {NAME("FS-1-2-Res-2019-08"), OLD_1_2, SOME, NULL},
    {NAME("FS-1-2-2019-08"), OLD_1_2, FORWARD, NULL},
    {NAME("FS-1-1-2019-08"), OLD_1_1, FORWARD, NULL},
    {NAME("FS-2018-06"), OLD_1_0, FORWARD, NULL},

    {NAME("TLS13-1-2-PQ-2025-09"), FROM_1_2, NEWEST " " SOME, NULL},
    {NAME("TLS13-1-2-Res-PQ-2025-09"), FROM_1_2, NEWEST " " FEW, NULL},
    {NAME("TLS13-1-2-Ext1-PQ-2025-09"), FROM_1_2, NEWEST " " MANY, NULL},
    {NAME("TLS13-1-2-Ext2-PQ-2025-09"), FROM_1_2, NEWEST " " EVERY, NULL},
    {NAME("TLS13-1-3-PQ-2025-09"), FROM_1_3, NEWEST, NULL},
    {NAME("TLS13-1-0-PQ-2025-09"), FROM_1_0, NEWEST " " EVERY, NULL},

    {NAME("TLS13-1-2-FIPS-2023-04"), FROM_1_2, FIPS " " SOME, NULL},
    {NAME("TLS13-1-2-Res-FIPS-2023-04"), FROM_1_2, FIPS " " FEW, NULL},
    {NAME("TLS13-1-2-Ext1-FIPS-2023-04"), FROM_1_2, FIPS " " MANY, NULL},
    {NAME("TLS13-1-2-Ext2-FIPS-2023-04"), FROM_1_2, FIPS " " EVERY, NULL},
    {NAME("TLS13-1-3-FIPS-2023-04"), FROM_1_3, FIPS, NULL},
    {NAME("TLS13-1-1-FIPS-2023-04"), FROM_1_1, FIPS " " EVERY, NULL},
    {NAME("TLS13-1-0-FIPS-2023-04"), FROM_1_0, FIPS " " EVERY, NULL},
    {NAME("TLS13-1-2-Ext0-FIPS-2023-04"), FROM_1_2, FIPS " " FORWARD, NULL},

    {NAME("TLS13-1-2-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " SOME, NULL},
    {NAME("TLS13-1-2-Res-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " FEW, NULL},
    {NAME("TLS13-1-2-Ext1-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " MANY, NULL},
    {NAME("TLS13-1-2-Ext2-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " EVERY, NULL},
    {NAME("TLS13-1-3-FIPS-PQ-2025-09"), FROM_1_3, FIPS, NULL},
    {NAME("TLS13-1-0-FIPS-PQ-2025-09"), FROM_1_0, FIPS " " EVERY, NULL},
    {NAME("TLS13-1-2-Ext0-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " FORWARD, NULL},

    {NAME("TLS13-1-3-RFC9151-FIPS-2023-07"), FROM_1_3, AES_256, "secp384r1"},
    {NAME("TLS13-1-2-RFC9151-FIPS-2023-07"), FROM_1_2, CNSA, "secp384r1"},
    {NAME("TLS13-1-2-Ext0-RFC9151-FIPS-2023-07"), FROM_1_2, CNSA " AES256-GCM-SHA384", "secp384r1"},
    {NAME("TLS13-1-2-RFC9151-INTEROP1-FIPS-2023-07"), FROM_1_2, INTEROP_1, NULL},
    {NAME("TLS13-1-2-RFC9151-INTEROP2-FIPS-2023-07"), FROM_1_2, INTEROP_2, NULL},
    {NAME("TLS13-1-2-RFC9151-INTEROP3-FIPS-2023-07"), FROM_1_2, INTEROP_3, NULL},
    {NAME("TLS13-1-2-RFC9151-INTEROP4-FIPS-2023-07"), FROM_1_2, INTEROP_4, NULL},
    {NAME("TLS13-1-3-CNSA2-INTEROP1-FIPS-PQ-2026-07"), FROM_1_3, AES_256, "secp384r1"},
    {NAME("TLS13-1-2-CNSA2-INTEROP2-FIPS-PQ-2026-07"), FROM_1_2, CNSA, "secp384r1"},
    {NAME("TLS13-1-2-CNSA2-INTEROP3-FIPS-PQ-2026-07"), FROM_1_2, INTEROP_4, NULL},
};

const size_t ssl_policy_count = sizeof ssl_policies / sizeof *ssl_policies;

const struct ssl_policy *ssl_policy_named(const char *name)
{
    for (size_t i = 0; name && i < ssl_policy_count; i++)
        if (strcmp(ssl_policies[i].name, name) == 0)
            return &ssl_policies[i];
    return NULL;
}
