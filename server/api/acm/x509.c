#include "server/api/acm/x509.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "server/api/render.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"

/* ---- algorithms */

static const char *rsa_of(int bits)
{
    switch (bits) {
    case 1024:
        return "RSA_1024";
    case 2048:
        return "RSA_2048";
    case 3072:
        return "RSA_3072";
    case 4096:
        return "RSA_4096";
    default:
        return NULL;
    }
}

static const char *curve_of(const EVP_PKEY *key)
{
    static const char *const known[][2] = {{SN_X9_62_prime256v1, "EC_prime256v1"},
                                           {SN_secp384r1, "EC_secp384r1"},
                                           {SN_secp521r1, "EC_secp521r1"}};
    char name[64] = "";

    if (EVP_PKEY_get_group_name(key, name, sizeof name, NULL) != 1)
        return NULL;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcmp(name, known[i][0]) == 0)
            return known[i][1];
    return NULL;
}

const char *x509_key_algorithm(X509 *certificate)
{
    const EVP_PKEY *key = X509_get0_pubkey(certificate);

    if (!key)
        return NULL;
    if (EVP_PKEY_get_base_id(key) == EVP_PKEY_RSA)
        return rsa_of(EVP_PKEY_get_bits(key));
    return EVP_PKEY_get_base_id(key) == EVP_PKEY_EC ? curve_of(key) : NULL;
}

const char *x509_signature_algorithm(X509 *certificate)
{
    static const struct {
        int digest, key;
        const char *name;
    } known[] = {
        {NID_sha1, NID_rsaEncryption, "SHA1WITHRSA"},
        {NID_sha256, NID_rsaEncryption, "SHA256WITHRSA"},
        {NID_sha384, NID_rsaEncryption, "SHA384WITHRSA"},
        {NID_sha512, NID_rsaEncryption, "SHA512WITHRSA"},
        {NID_sha256, NID_rsassaPss, "SHA256WITHRSAANDMGF1"},
        {NID_sha384, NID_rsassaPss, "SHA384WITHRSAANDMGF1"},
        {NID_sha512, NID_rsassaPss, "SHA512WITHRSAANDMGF1"},
        {NID_sha1, NID_X9_62_id_ecPublicKey, "SHA1WITHECDSA"},
        {NID_sha256, NID_X9_62_id_ecPublicKey, "SHA256WITHECDSA"},
        {NID_sha384, NID_X9_62_id_ecPublicKey, "SHA384WITHECDSA"},
        {NID_sha512, NID_X9_62_id_ecPublicKey, "SHA512WITHECDSA"},
    };
    int digest, key;

    if (X509_get_signature_info(certificate, &digest, &key, NULL, NULL) != 1)
        return NULL;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (known[i].digest == digest && known[i].key == key)
            return known[i].name;
    return NULL;
}

/* ---- names */

/* Return a UTF-8 copy that the caller frees, or NULL if the string is missing or not valid text. */
static char *text_of(const ASN1_STRING *string)
{
    unsigned char *text = NULL;
    int len = string ? ASN1_STRING_to_UTF8(&text, string) : -1;
    char *copy = len > 0 && strlen((char *)text) == (size_t)len ? mem_string((char *)text) : NULL;

    OPENSSL_free(text);
    return copy;
}

static char *name_component(const X509_NAME *name, int nid)
{
    int at = X509_NAME_get_index_by_NID(name, nid, -1);

    return at < 0 ? NULL : text_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
}

char *x509_name(const X509_NAME *name)
{
    const unsigned long flags =
        XN_FLAG_RFC2253 & ~XN_FLAG_DN_REV & ~(unsigned long)ASN1_STRFLGS_ESC_MSB;
    BIO *bio = BIO_new(BIO_s_mem());
    char *base, *text;
    long len;

    mem_must_have(bio);
    if (X509_NAME_print_ex(bio, name, 0, flags) < 0)
        (void)BIO_reset(bio); /* The name claims to be UTF-8 but is not. */
    len = BIO_get_mem_data(bio, &base);
    text = mem_format("%.*s", (int)len, len > 0 ? base : "");
    BIO_free(bio);
    return text;
}

/* Name the issuer as ACM does: by its organization, if it has one. */
static char *issuer_of(const X509_NAME *name)
{
    char *text = name_component(name, NID_organizationName);

    if (!text)
        text = name_component(name, NID_commonName);
    return text ? text : x509_name(name);
}

/* Return the host name or IP address, or NULL for any other type of name. The caller frees the
 * result. */
static char *host_of(const GENERAL_NAME *name)
{
    int type;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    char text[INET6_ADDRSTRLEN];

    if (type == GEN_DNS)
        return text_of(value);
    if (type != GEN_IPADD || (ASN1_STRING_length(value) != 4 && ASN1_STRING_length(value) != 16))
        return NULL;
    inet_ntop(ASN1_STRING_length(value) == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(value),
              text, sizeof text);
    return mem_string(text);
}

/* The common name comes first and is not repeated. */
static void describe_names(X509 *certificate, Acm__CertificateDetail *out)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    char *common = name_component(X509_get_subject_name(certificate), NID_commonName);

    if (common)
        ADD(out, subject_alternative_names, common);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        char *host = host_of(sk_GENERAL_NAME_value(names, i));

        if (host && common && strcmp(host, common) == 0)
            free(host);
        else if (host)
            ADD(out, subject_alternative_names, host);
    }
    GENERAL_NAMES_free(names);
    if (out->n_subject_alternative_names > 0)
        out->domain_name = mem_string(out->subject_alternative_names[0]);
}

/* ---- key usages */

static void describe_usages(X509 *certificate, Acm__CertificateDetail *out)
{
    static const struct {
        uint32_t bit;
        const char *name;
    } known[] = {
        {KU_DIGITAL_SIGNATURE, "DIGITAL_SIGNATURE"},
        {KU_NON_REPUDIATION, "NON_REPUDIATION"},
        {KU_KEY_ENCIPHERMENT, "KEY_ENCIPHERMENT"},
        {KU_DATA_ENCIPHERMENT, "DATA_ENCIPHERMENT"},
        {KU_KEY_AGREEMENT, "KEY_AGREEMENT"},
        {KU_KEY_CERT_SIGN, "CERTIFICATE_SIGNING"},
        {KU_CRL_SIGN, "CRL_SIGNING"},
        {KU_ENCIPHER_ONLY, "ENCIPHER_ONLY"},
        {KU_DECIPHER_ONLY, "DECIPHER_ONLY"},
    };
    uint32_t usages = X509_get_key_usage(certificate);

    for (size_t i = 0; i < sizeof known / sizeof *known && usages != UINT32_MAX; i++) {
        Acm__KeyUsage *usage;

        if (!(usages & known[i].bit))
            continue;
        usage = mem_new(Acm__KeyUsage);
        acm__key_usage__init(usage);
        usage->name = mem_string(known[i].name);
        ADD(out, key_usages, usage);
    }
}

static const char *extended_usage_name(int nid)
{
    switch (nid) {
    case NID_server_auth:
        return "TLS_WEB_SERVER_AUTHENTICATION";
    case NID_client_auth:
        return "TLS_WEB_CLIENT_AUTHENTICATION";
    case NID_code_sign:
        return "CODE_SIGNING";
    case NID_email_protect:
        return "EMAIL_PROTECTION";
    case NID_time_stamp:
        return "TIME_STAMPING";
    case NID_OCSP_sign:
        return "OCSP_SIGNING";
    case NID_ipsecEndSystem:
        return "IPSEC_END_SYSTEM";
    case NID_ipsecTunnel:
        return "IPSEC_TUNNEL";
    case NID_ipsecUser:
        return "IPSEC_USER";
    case NID_anyExtendedKeyUsage:
        return "ANY";
    default:
        return "CUSTOM";
    }
}

static void describe_extended_usages(X509 *certificate, Acm__CertificateDetail *out)
{
    EXTENDED_KEY_USAGE *usages = X509_get_ext_d2i(certificate, NID_ext_key_usage, NULL, NULL);

    for (int i = 0; i < sk_ASN1_OBJECT_num(usages); i++) {
        const ASN1_OBJECT *object = sk_ASN1_OBJECT_value(usages, i);
        Acm__ExtendedKeyUsage *usage = mem_new(Acm__ExtendedKeyUsage);
        char oid[128] = "";

        OBJ_obj2txt(oid, sizeof oid, object, 1);
        acm__extended_key_usage__init(usage);
        usage->name = mem_string(extended_usage_name(OBJ_obj2nid(object)));
        usage->oid = mem_string(oid);
        ADD(out, extended_key_usages, usage);
    }
    EXTENDED_KEY_USAGE_free(usages);
}

/* ---- the full description */

static char *serial_of(X509 *certificate)
{
    const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
    const unsigned char *at = ASN1_STRING_get0_data(serial);
    scope(buffer_fini) struct buffer text = {0};

    for (int i = 0; i < ASN1_STRING_length(serial); i++)
        buffer_append_format(&text, i > 0 ? ":%02x" : "%02x", at[i]);
    return mem_string(buffer_text(&text));
}

/* Return 0 for an invalid time. */
static int64_t time_ms(const ASN1_TIME *time)
{
    ASN1_TIME *epoch = ASN1_TIME_set(NULL, 0);
    int days = 0, seconds = 0;

    mem_must_have(epoch);
    if (ASN1_TIME_diff(&days, &seconds, epoch, time) != 1)
        days = seconds = 0;
    ASN1_TIME_free(epoch);
    return ((int64_t)days * 86400 + seconds) * 1000;
}

void x509_describe(X509 *certificate, Acm__CertificateDetail *out)
{
    const char *key = x509_key_algorithm(certificate);
    const char *signature = x509_signature_algorithm(certificate);

    describe_names(certificate, out);
    out->serial = serial_of(certificate);
    out->subject = x509_name(X509_get_subject_name(certificate));
    out->issuer = issuer_of(X509_get_issuer_name(certificate));
    SET(out, not_before, time_ms(X509_get0_notBefore(certificate)));
    SET(out, not_after, time_ms(X509_get0_notAfter(certificate)));
    out->key_algorithm = key ? mem_string(key) : NULL;
    out->signature_algorithm = signature ? mem_string(signature) : NULL;
    describe_usages(certificate, out);
    describe_extended_usages(certificate, out);
    ERR_clear_error();
}
