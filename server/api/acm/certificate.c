#include "server/api/acm/certificate.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509v3.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "server/api/acm/pem.h"
#include "server/api/acm/x509.h"
#include "server/api/render.h"
#include "server/base/mem.h"

/* Minimum strength of keys and signatures that OpenSSL accepts with Debian's settings. */
enum { STRENGTH_BITS = 112 };

static void x509_free_scoped(X509 **certificate)
{
    X509_free(*certificate);
}

static void pkey_free_scoped(EVP_PKEY **key)
{
    EVP_PKEY_free(*key);
}

static void detail_free(Acm__CertificateDetail *detail)
{
    acm__certificate_detail__free_unpacked(detail, NULL);
}

SCOPED(Acm__CertificateDetail *, detail_free);

__attribute__((format(printf, 2, 3))) static int refuse(char out[CERTIFICATE_PROBLEM_CHARS],
                                                        const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(out, CERTIFICATE_PROBLEM_CHARS, format, args);
    va_end(args);
    return CERTIFICATE_REFUSED;
}

/* ---- files */

static bool is_certificate(const struct pem_block *block)
{
    return strcmp(block->label, "CERTIFICATE") == 0 ||
           strcmp(block->label, "X509 CERTIFICATE") == 0;
}

static bool is_key(const struct pem_block *block)
{
    return strstr(block->label, "PRIVATE KEY") != NULL;
}

/* `openssl ecparam` writes the curve before the key. The block is redundant, as the key contains
 * the curve too. */
static bool is_parameters(const struct pem_block *block)
{
    return strcmp(block->label, "EC PARAMETERS") == 0;
}

/* Return NULL if the block is not a valid certificate. */
static X509 *parse_certificate(const struct pem_block *block)
{
    const unsigned char *at = block->der;
    X509 *certificate = is_certificate(block) ? d2i_X509(NULL, &at, (long)block->len) : NULL;

    if (certificate && at != block->der + block->len) {
        X509_free(certificate);
        return NULL;
    }
    return certificate;
}

/* Parse a file that must contain only certificates. */
static int read_certificates(const char *member, struct bytes file, struct pem_blocks *blocks,
                             char out[CERTIFICATE_PROBLEM_CHARS])
{
    const char *problem = pem_blocks_read(file, blocks);

    if (problem)
        return refuse(out, "%s %s.", member, problem);
    for (size_t i = 0; i < blocks->count; i++) {
        if (is_key(&blocks->at[i]))
            return refuse(out, "%s contains a private key, which belongs only in PrivateKey.",
                          member);
        if (!is_certificate(&blocks->at[i]))
            return refuse(out,
                          "%s must contain only certificates: keep just the blocks from -----BEGIN "
                          "CERTIFICATE----- to -----END CERTIFICATE-----.",
                          member);
    }
    return 0;
}

static int read_certificate(struct bytes file, X509 **certificate,
                            char out[CERTIFICATE_PROBLEM_CHARS])
{
    scope(pem_blocks_fini) struct pem_blocks blocks = {.count = 0};
    int r = read_certificates("Certificate", file, &blocks, out);

    if (r != 0)
        return r;
    if (blocks.count > 1)
        return refuse(out, "The certificate field contains more than one certificate. You can "
                           "specify only one certificate in this field: usually the first in the "
                           "file. The others belong in CertificateChain.");
    *certificate = parse_certificate(&blocks.at[0]);
    return *certificate ? 0 : refuse(out, "Certificate is damaged: copy the file again.");
}

static int read_key(struct bytes file, EVP_PKEY **key, char out[CERTIFICATE_PROBLEM_CHARS])
{
    scope(pem_blocks_fini) struct pem_blocks blocks = {.count = 0};
    const char *problem = pem_blocks_read(file, &blocks);
    const struct pem_block *found = NULL;
    const unsigned char *at;

    if (problem)
        return refuse(out, "PrivateKey %s.", problem);
    for (size_t i = 0; i < blocks.count; i++) {
        if (is_parameters(&blocks.at[i]))
            continue;
        if (found || !is_key(&blocks.at[i]))
            return refuse(out, "PrivateKey must contain exactly one private key: keep just the "
                               "block that starts with -----BEGIN ... PRIVATE KEY-----.");
        found = &blocks.at[i];
    }
    if (!found)
        return refuse(out, "PrivateKey contains no private key.");
    if (found->is_encrypted)
        return refuse(out, "PrivateKey is encrypted and must be imported without a passphrase: "
                           "remove it with openssl pkey -in KEY -out PLAIN-KEY.");
    at = found->der;
    *key = d2i_AutoPrivateKey(NULL, &at, (long)found->len);
    return *key ? 0
                : refuse(out, "PrivateKey is damaged, or of a type that TLS does not use: check it "
                              "with openssl pkey -in KEY -noout.");
}

/* ---- the certificate */

static bool has_host_name(X509 *certificate)
{
    scope(detail_free) Acm__CertificateDetail *detail = mem_new(Acm__CertificateDetail);

    acm__certificate_detail__init(detail);
    x509_describe(certificate, detail);
    return detail->domain_name != NULL;
}

static int check_algorithms(X509 *certificate, char out[CERTIFICATE_PROBLEM_CHARS])
{
    const char *key = x509_key_algorithm(certificate);
    const char *signature = x509_signature_algorithm(certificate);

    if (!key)
        return refuse(out, "The certificate's key algorithm or size is not supported: use RSA with "
                           "2048, 3072 or 4096 bits, or EC prime256v1, secp384r1 or secp521r1.");
    if (strcmp(key, "RSA_1024") == 0)
        return refuse(out, "The certificate's key is weak: RSA with 1024 bits. Create a key with "
                           "2048 bits or more and have the certificate reissued.");
    if (!signature || strncmp(signature, "SHA1", 4) == 0)
        return refuse(out,
                      "The certificate's signature algorithm is weak or not supported%s%s: have it "
                      "reissued with SHA-256.",
                      signature ? ": " : "", signature ? signature : "");
    return 0;
}

static int check_certificate(X509 *certificate, char out[CERTIFICATE_PROBLEM_CHARS])
{
    uint32_t usages = X509_get_extended_key_usage(certificate);

    if (X509_get_version(certificate) != X509_VERSION_3)
        return refuse(
            out,
            "The certificate must be X.509 version 3. openssl x509 -req creates version 3 when "
            "given extensions: -extfile FILE, with a line subjectAltName=DNS:example.com.");
    if (X509_NAME_entry_count(X509_get_issuer_name(certificate)) == 0)
        return refuse(out, "The certificate has no issuer name.");
    if (!has_host_name(certificate))
        return refuse(out, "The certificate names no host: it needs a subjectAltName, such as "
                           "DNS:example.com.");
    if (!(usages & (XKU_SSL_SERVER | XKU_ANYEKU)))
        return refuse(out, "The certificate is not a server certificate: its extendedKeyUsage must "
                           "include serverAuth.");
    return check_algorithms(certificate, out);
}

/* ---- private key */

/* Sign with the key and verify with the certificate. This checks the private parts of the key as
 * well as the public ones. */
static bool key_matches(X509 *certificate, EVP_PKEY *key)
{
    static const unsigned char text[] = "does it fit?";
    unsigned char signature[1024];
    size_t len = sizeof signature;
    EVP_MD_CTX *signing = EVP_MD_CTX_new(), *verifying = EVP_MD_CTX_new();
    bool matches = X509_check_private_key(certificate, key) == 1 &&
                   EVP_DigestSignInit(signing, NULL, EVP_sha256(), NULL, key) == 1 &&
                   EVP_DigestSign(signing, signature, &len, text, sizeof text) == 1 &&
                   EVP_DigestVerifyInit(verifying, NULL, EVP_sha256(), NULL,
                                        X509_get0_pubkey(certificate)) == 1 &&
                   EVP_DigestVerify(verifying, signature, len, text, sizeof text) == 1;

    EVP_MD_CTX_free(signing);
    EVP_MD_CTX_free(verifying);
    return matches;
}

/* ---- chain */

static bool has_issued(X509 *issuer, X509 *certificate)
{
    return X509_check_issued(issuer, certificate) == X509_V_OK && X509_check_ca(issuer) != 0 &&
           X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
}

/* The signature of a self-signed certificate is ignored, because no client checks it. */
static bool is_weak(X509 *issuer)
{
    const EVP_PKEY *key = X509_get0_pubkey(issuer);
    int bits = 0;

    if (!key || EVP_PKEY_get_security_bits(key) < STRENGTH_BITS)
        return true;
    return X509_self_signed(issuer, 0) != 1 &&
           (X509_get_signature_info(issuer, NULL, NULL, &bits, NULL) != 1 || bits < STRENGTH_BITS);
}

static int refuse_order(size_t number, X509 *issuer, X509 *certificate,
                        char out[CERTIFICATE_PROBLEM_CHARS])
{
    char *found, *wanted;

    if (X509_cmp(issuer, certificate) == 0)
        return refuse(out, "CertificateChain contains the same certificate twice, or repeats "
                           "Certificate: remove the duplicate from the chain.");
    found = x509_name(X509_get_subject_name(issuer));
    wanted = x509_name(X509_get_issuer_name(certificate));
    refuse(out,
           "Could not validate the certificate with the certificate chain: certificate %zu in the "
           "chain is %.100s, but must be %.100s. The certificate's issuer comes first, then that "
           "one's issuer, and so on.",
           number, found, wanted);
    free(found);
    free(wanted);
    return CERTIFICATE_REFUSED;
}

static int check_chain(X509 *certificate, struct bytes file, char out[CERTIFICATE_PROBLEM_CHARS])
{
    scope(pem_blocks_fini) struct pem_blocks blocks = {.count = 0};
    scope(x509_free) X509 *last = certificate;
    int r = read_certificates("CertificateChain", file, &blocks, out);

    X509_up_ref(certificate);
    for (size_t i = 0; i < blocks.count && r == 0; i++) {
        X509 *issuer = parse_certificate(&blocks.at[i]);

        if (!issuer)
            return refuse(
                out, "Certificate %zu of CertificateChain is damaged: copy the file again.", i + 1);
        if (!has_issued(issuer, last))
            r = refuse_order(i + 1, issuer, last, out);
        else if (is_weak(issuer))
            r = refuse(out,
                       "Certificate %zu of CertificateChain has a weak key or signature: "
                       "clients do not accept it.",
                       i + 1);
        X509_free(last);
        last = issuer;
    }
    return r;
}

static int check_all(const struct certificate_files *files, char out[CERTIFICATE_PROBLEM_CHARS])
{
    scope(x509_free) X509 *certificate = NULL;
    scope(pkey_free) EVP_PKEY *key = NULL;
    int r = read_certificate(files->certificate, &certificate, out);

    if (r == 0)
        r = check_certificate(certificate, out);
    if (r == 0)
        r = read_key(files->private_key, &key, out);
    if (r == 0 && !key_matches(certificate, key))
        r = refuse(out, "PrivateKey does not belong to the certificate: use the key that it was "
                        "requested with. For a matching pair, openssl x509 -pubkey -noout -in "
                        "CERTIFICATE and openssl pkey -pubout -in KEY print the same key.");
    return r == 0 && files->chain.len > 0 ? check_chain(certificate, files->chain, out) : r;
}

int certificate_check(const struct certificate_files *files, char out[CERTIFICATE_PROBLEM_CHARS])
{
    int r = check_all(files, out);

    ERR_clear_error();
    return r;
}

/* ---- reading a validated certificate */

void certificate_normalize(struct bytes file, struct buffer *out)
{
    scope(pem_blocks_fini) struct pem_blocks blocks = {.count = 0};

    if (pem_blocks_read(file, &blocks))
        return;
    for (size_t i = 0; i < blocks.count; i++)
        if (!is_parameters(&blocks.at[i]))
            pem_block_print(&blocks.at[i], out);
}

bool certificate_describe(struct bytes certificate, Acm__CertificateDetail *out)
{
    char problem[CERTIFICATE_PROBLEM_CHARS];
    scope(x509_free) X509 *read = NULL;
    int r = read_certificate(certificate, &read, problem);

    ERR_clear_error();
    if (r != 0)
        return false;
    x509_describe(read, out);
    return true;
}

State__CertificateTerms *certificate_terms(struct bytes certificate)
{
    scope(detail_free) Acm__CertificateDetail *detail = mem_new(Acm__CertificateDetail);
    State__CertificateTerms *terms;

    acm__certificate_detail__init(detail);
    if (!certificate_describe(certificate, detail))
        return NULL;
    terms = mem_new(State__CertificateTerms);
    state__certificate_terms__init(terms);
    terms->not_before_ms = detail->not_before;
    terms->not_after_ms = detail->not_after;
    if (detail->key_algorithm)
        terms->key_algorithm = mem_string(detail->key_algorithm);
    for (size_t i = 0; i < detail->n_key_usages; i++)
        ADD(terms, key_usages, mem_string(detail->key_usages[i]->name));
    for (size_t i = 0; i < detail->n_extended_key_usages; i++)
        ADD(terms, extended_key_usages, mem_string(detail->extended_key_usages[i]->oid));
    return terms;
}
