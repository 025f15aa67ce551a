#include "server/model/balancing/ssl_policies.h"

#include <string.h>

/* TLS 1.3 ciphers. */
#define AES_128       "TLS_AES_128_GCM_SHA256"
#define AES_256       "TLS_AES_256_GCM_SHA384"
#define FIPS          AES_128 " " AES_256
#define TLS13_CIPHERS FIPS " TLS_CHACHA20_POLY1305_SHA256"

/* Ciphers with forward secrecy: AEAD, other TLS 1.2 ciphers, and legacy ones. */
#define GCM_128 "ECDHE-ECDSA-AES128-GCM-SHA256 ECDHE-RSA-AES128-GCM-SHA256"
#define CBC_128 "ECDHE-ECDSA-AES128-SHA256 ECDHE-RSA-AES128-SHA256"
#define OLD_128 "ECDHE-ECDSA-AES128-SHA ECDHE-RSA-AES128-SHA"
#define GCM_256 "ECDHE-ECDSA-AES256-GCM-SHA384 ECDHE-RSA-AES256-GCM-SHA384"
#define CBC_256 "ECDHE-ECDSA-AES256-SHA384 ECDHE-RSA-AES256-SHA384"
#define OLD_256 "ECDHE-ECDSA-AES256-SHA ECDHE-RSA-AES256-SHA"

/* Ciphers with RSA key exchange, without forward secrecy. */
#define RSA_KX "AES128-GCM-SHA256 AES128-SHA256 AES256-GCM-SHA384 AES256-SHA256"
#define RSA_KX_OLD                                                                                 \
    "AES128-GCM-SHA256 AES128-SHA256 AES128-SHA AES256-GCM-SHA384 AES256-SHA256 "                  \
    "AES256-SHA"

#define FS_GCM        GCM_128 " " GCM_256
#define FS_GCM_CBC    GCM_128 " " CBC_128 " " GCM_256 " " CBC_256
#define TLS12_CIPHERS FS_GCM_CBC " " RSA_KX
#define FS_ALL        GCM_128 " " CBC_128 " " OLD_128 " " GCM_256 " " CBC_256 " " OLD_256
#define ALL_CIPHERS   FS_ALL " " RSA_KX_OLD

/* The ciphers of RFC 9151, which prefers 256 bits, and its interoperability sets. */
#define CNSA      AES_256 " " GCM_256
#define INTEROP_1 AES_256 " " AES_128 " " GCM_256 " " GCM_128
#define INTEROP_2 INTEROP_1 " " CBC_256 " " CBC_128
#define INTEROP_3                                                                                  \
    AES_256 " " AES_128 " " GCM_256 " " CBC_256 " " OLD_256 " " GCM_128 " " CBC_128 " " OLD_128
#define INTEROP_4                                                                                  \
    INTEROP_3                                                                                      \
    " AES256-GCM-SHA384 AES256-SHA256 AES256-SHA AES128-GCM-SHA256 AES128-SHA256 AES128-SHA"

/* Protocol version lists, with and without TLS 1.3. */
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
    {SSL_POLICY_AWS_DEFAULT, OLD_1_0, ALL_CIPHERS, NULL},
    {SSL_POLICY_DEFAULT, FROM_1_2, TLS13_CIPHERS " " FS_GCM_CBC, NULL},
    {NAME("TLS13-1-2-Res-2021-06"), FROM_1_2, TLS13_CIPHERS " " FS_GCM, NULL},
    {NAME("TLS13-1-2-Ext1-2021-06"), FROM_1_2, TLS13_CIPHERS " " TLS12_CIPHERS, NULL},
    {NAME("TLS13-1-2-Ext2-2021-06"), FROM_1_2, TLS13_CIPHERS " " ALL_CIPHERS, NULL},
    {NAME("TLS13-1-3-2021-06"), FROM_1_3, TLS13_CIPHERS, NULL},
    {NAME("TLS13-1-1-2021-06"), FROM_1_1, TLS13_CIPHERS " " ALL_CIPHERS, NULL},
    {NAME("TLS13-1-0-2021-06"), FROM_1_0, TLS13_CIPHERS " " ALL_CIPHERS, NULL},
    {NAME("TLS-1-2-2017-01"), OLD_1_2, TLS12_CIPHERS, NULL},
    {NAME("TLS-1-2-Ext-2018-06"), OLD_1_2, ALL_CIPHERS, NULL},
    {NAME("TLS-1-1-2017-01"), OLD_1_1, ALL_CIPHERS, NULL},
    {NAME("TLS-1-0-2015-04"), OLD_1_0, ALL_CIPHERS, NULL},
    {NAME("2015-05"), OLD_1_0, ALL_CIPHERS, NULL},

    {NAME("FS-1-2-Res-2020-10"), OLD_1_2, FS_GCM, NULL},
    {NAME("FS-1-2-Res-2019-08"), OLD_1_2, FS_GCM_CBC, NULL},
    {NAME("FS-1-2-2019-08"), OLD_1_2, FS_ALL, NULL},
    {NAME("FS-1-1-2019-08"), OLD_1_1, FS_ALL, NULL},
    {NAME("FS-2018-06"), OLD_1_0, FS_ALL, NULL},

    {NAME("TLS13-1-2-PQ-2025-09"), FROM_1_2, TLS13_CIPHERS " " FS_GCM_CBC, NULL},
    {NAME("TLS13-1-2-Res-PQ-2025-09"), FROM_1_2, TLS13_CIPHERS " " FS_GCM, NULL},
    {NAME("TLS13-1-2-Ext1-PQ-2025-09"), FROM_1_2, TLS13_CIPHERS " " TLS12_CIPHERS, NULL},
    {NAME("TLS13-1-2-Ext2-PQ-2025-09"), FROM_1_2, TLS13_CIPHERS " " ALL_CIPHERS, NULL},
    {NAME("TLS13-1-3-PQ-2025-09"), FROM_1_3, TLS13_CIPHERS, NULL},
    {NAME("TLS13-1-0-PQ-2025-09"), FROM_1_0, TLS13_CIPHERS " " ALL_CIPHERS, NULL},

    {NAME("TLS13-1-2-FIPS-2023-04"), FROM_1_2, FIPS " " FS_GCM_CBC, NULL},
    {NAME("TLS13-1-2-Res-FIPS-2023-04"), FROM_1_2, FIPS " " FS_GCM, NULL},
    {NAME("TLS13-1-2-Ext1-FIPS-2023-04"), FROM_1_2, FIPS " " TLS12_CIPHERS, NULL},
    {NAME("TLS13-1-2-Ext2-FIPS-2023-04"), FROM_1_2, FIPS " " ALL_CIPHERS, NULL},
    {NAME("TLS13-1-3-FIPS-2023-04"), FROM_1_3, FIPS, NULL},
    {NAME("TLS13-1-1-FIPS-2023-04"), FROM_1_1, FIPS " " ALL_CIPHERS, NULL},
    {NAME("TLS13-1-0-FIPS-2023-04"), FROM_1_0, FIPS " " ALL_CIPHERS, NULL},
    {NAME("TLS13-1-2-Ext0-FIPS-2023-04"), FROM_1_2, FIPS " " FS_ALL, NULL},

    {NAME("TLS13-1-2-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " FS_GCM_CBC, NULL},
    {NAME("TLS13-1-2-Res-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " FS_GCM, NULL},
    {NAME("TLS13-1-2-Ext1-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " TLS12_CIPHERS, NULL},
    {NAME("TLS13-1-2-Ext2-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " ALL_CIPHERS, NULL},
    {NAME("TLS13-1-3-FIPS-PQ-2025-09"), FROM_1_3, FIPS, NULL},
    {NAME("TLS13-1-0-FIPS-PQ-2025-09"), FROM_1_0, FIPS " " ALL_CIPHERS, NULL},
    {NAME("TLS13-1-2-Ext0-FIPS-PQ-2025-09"), FROM_1_2, FIPS " " FS_ALL, NULL},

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

bool ssl_policy_is_obsolete(const struct ssl_policy *policy)
{
    return strstr(policy->protocols, OLD_1_1) != NULL;
}
