/*
 * Generates certificates and keys for tests.
 */
#pragma once

#include <check.h>
#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

/* Omitted fields get typical values. */
struct certificate_options {
    const char *key;    /* "ed25519", a curve, or the bits of an RSA key; NULL: "prime256v1". */
    const char *name;   /* The subject's common name; "": none. NULL: "example.com" */
    const char *hosts;  /* subjectAltName: "DNS:example.com"; NULL: none. */
    const char *usages; /* keyUsage: "digitalSignature,keyEncipherment"; NULL: none. */
    const char *extended_usages; /* extendedKeyUsage: "serverAuth"; NULL: none. */
    int64_t from_s, to_s;        /* Seconds since 1970; if both are 0, from 1970 to 2099. */
    long version;                /* X509_VERSION_1 + 1 and so on; 0 means version 3. */
    bool sha1;
    bool not_ca;                           /* Sets basicConstraints to CA:FALSE. */
    const struct made_certificate *issuer; /* NULL for a self-signed certificate. */
};

struct made_certificate {
    EVP_PKEY *key;
    X509 *x509;
    char *pem, *key_pem;
};

static inline char *bio_to_string(BIO *bio)
{
    char *base;
    long len = BIO_get_mem_data(bio, &base);
    char *text = mem_format("%.*s", (int)len, base);

    BIO_free(bio);
    return text;
}

static inline EVP_PKEY *make_key(const char *kind)
{
    size_t bits = strtoul(kind, NULL, 10);
    EVP_PKEY *key;

    if (strcmp(kind, "ed25519") == 0)
        key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    else if (bits > 0)
        key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", bits);
    else
        key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", kind);
    ck_assert_ptr_nonnull(key);
    return key;
}

static inline void add_extension(X509 *certificate, int nid, const char *value)
{
    X509_EXTENSION *extension = value ? X509V3_EXT_conf_nid(NULL, NULL, nid, value) : NULL;

    ck_assert(!value || extension);
    if (extension)
        ck_assert_int_eq(X509_add_ext(certificate, extension, -1), 1);
    X509_EXTENSION_free(extension);
}

static inline struct made_certificate make_certificate(struct certificate_options options)
{
    const char *name = options.name ? options.name : "example.com";
    struct made_certificate made = {.key = make_key(options.key ? options.key : "prime256v1"),
                                    .x509 = X509_new()};
    const struct made_certificate *issuer = options.issuer ? options.issuer : &made;
    X509_NAME *subject = X509_get_subject_name(made.x509);
    bool is_ed = EVP_PKEY_get_base_id(issuer->key) == EVP_PKEY_ED25519;
    BIO *pem = BIO_new(BIO_s_mem()), *key_pem = BIO_new(BIO_s_mem());

    X509_set_version(made.x509, options.version ? options.version - 1 : X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(made.x509), 0x0102ab);
    if (*name)
        X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const unsigned char *)name, -1,
                                   -1, 0);
    X509_set_issuer_name(made.x509, X509_get_subject_name(issuer->x509));
    ASN1_TIME_set(X509_getm_notBefore(made.x509), options.from_s);
    ASN1_TIME_set(X509_getm_notAfter(made.x509), options.to_s ? options.to_s : 4070908800);
    X509_set_pubkey(made.x509, made.key);
    add_extension(made.x509, NID_subject_alt_name, options.hosts);
    add_extension(made.x509, NID_key_usage, options.usages);
    add_extension(made.x509, NID_ext_key_usage, options.extended_usages);
    if (options.version == 0)
        add_extension(made.x509, NID_basic_constraints, options.not_ca ? "CA:FALSE" : "CA:TRUE");
    ck_assert_int_gt(X509_sign(made.x509, issuer->key,
                               is_ed          ? NULL
                               : options.sha1 ? EVP_sha1()
                                              : EVP_sha256()),
                     0);
    PEM_write_bio_X509(pem, made.x509);
    PEM_write_bio_PrivateKey(key_pem, made.key, NULL, NULL, 0, NULL, NULL);
    made.pem = bio_to_string(pem);
    made.key_pem = bio_to_string(key_pem);
    return made;
}

static inline void made_certificate_fini(struct made_certificate *made)
{
    EVP_PKEY_free(made->key);
    X509_free(made->x509);
    free(made->pem);
    free(made->key_pem);
}

static inline void made_certificate_fini_scoped(struct made_certificate *made)
{
    made_certificate_fini(made);
}
