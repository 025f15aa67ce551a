#include "server/net/tls/authority.h"

#include <arpa/inet.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/tls/pem.h"

/*
 * OpenSSL calls with trusted values can only fail if memory or randomness runs out, which aborts
 * the process. External input is validated first.
 */

enum { SIGNATURE_BYTES = 80 }; /* Max size for P-256. */

struct authority {
    X509 *certificate;
    EVP_PKEY *key;
};

static EVP_PKEY *new_key(void)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");

    must(key);
    return key;
}

/* Only P-256 keys are accepted: others may be slow or weak. */
static bool is_p256(EVP_PKEY *key)
{
    char group[32];
    size_t len;

    return key && EVP_PKEY_is_a(key, "EC") &&
           EVP_PKEY_get_group_name(key, group, sizeof group, &len) == 1 &&
           strcmp(group, "prime256v1") == 0;
}

static void set_serial(X509 *certificate)
{
    uint8_t random[16];
    BIGNUM *number;

    must_do(RAND_bytes(random, sizeof random) == 1);
    random[0] = (uint8_t)((random[0] & 0x3f) | 0x40); /* Positive, and of constant length. */
    number = BN_bin2bn(random, sizeof random, NULL);
    must(number);
    must_do(BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)));
    BN_free(number);
}

static void set_times(X509 *certificate, int64_t from_s, int64_t to_s)
{
    must_do(ASN1_TIME_set(X509_getm_notBefore(certificate), from_s));
    must_do(ASN1_TIME_set(X509_getm_notAfter(certificate), to_s));
}

static void add_to_name(X509_NAME *name, int nid, const char *text)
{
    must_do(X509_NAME_add_entry_by_NID(name, nid, MBSTRING_ASC, (const unsigned char *)text, -1, -1,
                                       0) == 1);
}

static void add_extension(X509 *certificate, X509 *issuer, int nid, const char *value)
{
    X509_EXTENSION *extension;
    X509V3_CTX context;

    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    must(extension);
    must_do(X509_add_ext(certificate, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

static X509 *new_certificate(EVP_PKEY *key)
{
    X509 *certificate = X509_new();

    must(certificate);
    must_do(X509_set_version(certificate, X509_VERSION_3) == 1);
    must_do(X509_set_pubkey(certificate, key) == 1);
    set_serial(certificate);
    return certificate;
}

static void create_root(const char *cluster, const char *title, int64_t now_s,
                        struct buffer *out_certificate, struct buffer *out_key)
{
    scope(pkey_free) EVP_PKEY *key = new_key();
    scope(x509_free) X509 *certificate = new_certificate(key);
    X509_NAME *name = X509_get_subject_name(certificate);

    must(identity_cluster_is_valid(cluster));
    add_to_name(name, NID_organizationName, cluster);
    add_to_name(name, NID_commonName, title);
    must_do(X509_set_issuer_name(certificate, name) == 1);
    set_times(certificate, now_s - AUTHORITY_BACKDATE_S,
              now_s + INT64_C(31557600) * AUTHORITY_YEARS);
    add_extension(certificate, certificate, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
    add_extension(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign");
    add_extension(certificate, certificate, NID_subject_key_identifier, "hash");
    must_do(X509_sign(certificate, key, EVP_sha256()) > 0);
    pem_put_certificate(out_certificate, certificate);
    pem_put_private_key(out_key, key);
}

void authority_create(const char *cluster, int64_t now_s, struct buffer *out_certificate,
                      struct buffer *out_key)
{
    create_root(cluster, "Cais authority", now_s, out_certificate, out_key);
}

int authority_open(struct bytes certificate, struct bytes key, struct authority **out)
{
    scope(x509_free) X509 *read_certificate = pem_certificate(certificate);
    scope(pkey_free) EVP_PKEY *read_key = pem_private_key(key);

    if (!read_certificate || !is_p256(read_key) || X509_check_ca(read_certificate) != 1 ||
        X509_check_private_key(read_certificate, read_key) != 1) {
        ERR_clear_error();
        return AUTHORITY_MALFORMED;
    }
    *out = mem_new(struct authority);
    (*out)->certificate = steal(read_certificate);
    (*out)->key = steal(read_key);
    return 0;
}

void authority_free(struct authority *authority)
{
    if (!authority)
        return;
    X509_free(authority->certificate);
    EVP_PKEY_free(authority->key);
    free(authority);
}

static void put_request(EVP_PKEY *key, struct buffer *out)
{
    scope(x509_req_free) X509_REQ *request = X509_REQ_new();

    must(request);
    must_do(X509_REQ_set_pubkey(request, key) == 1);
    must_do(X509_REQ_sign(request, key, EVP_sha256()) > 0);
    pem_put_request(out, request);
}

void authority_request(struct buffer *out_key, struct buffer *out_request)
{
    scope(pkey_free) EVP_PKEY *key = new_key();

    pem_put_private_key(out_key, key);
    put_request(key, out_request);
}

int authority_request_again(struct bytes key, struct buffer *out_request)
{
    scope(pkey_free) EVP_PKEY *read_key = pem_private_key(key);

    if (!is_p256(read_key))
        return AUTHORITY_MALFORMED;
    put_request(read_key, out_request);
    return 0;
}

/* Return the public key of a request that is signed with its private key, or NULL if it is invalid.
 * Borrowed from the request. */
static EVP_PKEY *proven_key(X509_REQ *request)
{
    EVP_PKEY *key = request ? X509_REQ_get0_pubkey(request) : NULL;

    if (!is_p256(key) || X509_REQ_verify(request, key) != 1)
        key = NULL;
    ERR_clear_error();
    return key;
}

int authority_request_key(struct bytes request, char out[IDENTITY_KEY_CHARS + 1])
{
    scope(x509_req_free) X509_REQ *read_request = pem_request(request);
    EVP_PKEY *key = proven_key(read_request);

    return key && identity_key_digest(X509_REQ_get_X509_PUBKEY(read_request), out) == 0
               ? 0
               : AUTHORITY_MALFORMED;
}

static void set_subject(X509 *certificate, const struct authority_grant *grant)
{
    X509_NAME *name = X509_get_subject_name(certificate);
    char id[IDENTITY_WORKER_CHARS + 1];

    if (grant->role == IDENTITY_WORKER)
        snprintf(id, sizeof id, "%s", grant->worker_id);
    else
        snprintf(id, sizeof id, "%016llx", (unsigned long long)grant->id);
    add_to_name(name, NID_organizationName, grant->cluster);
    add_to_name(name, NID_organizationalUnitName, identity_role_name(grant->role));
    add_to_name(name, NID_commonName, id);
}

int64_t authority_span(int64_t life_s)
{
    return life_s + (life_s / 10 < AUTHORITY_BACKDATE_S ? life_s / 10 : AUTHORITY_BACKDATE_S);
}

static void set_validity(X509 *certificate, const struct authority_grant *grant)
{
    int64_t life = grant->life_s ? grant->life_s : AUTHORITY_LIFE_S;
    int64_t to = grant->now_s + life;
    int64_t from = to - authority_span(life);

    must(life > 0);
    set_times(certificate, grant->from_s != 0 && grant->from_s < from ? grant->from_s : from,
              grant->until_s > to ? grant->until_s : to);
}

/* Set extensions for other TLS clients: a manager is a server with a DNS name; a worker is not a
 * server. */
static void set_role(X509 *certificate, X509 *issuer, enum identity_role role)
{
    bool serves = role == IDENTITY_MANAGER;

    add_extension(certificate, issuer, NID_ext_key_usage,
                  serves ? "serverAuth,clientAuth" : "clientAuth");
    if (serves)
        add_extension(certificate, issuer, NID_subject_alt_name, "DNS:" AUTHORITY_MANAGER_NAME);
}

static void set_extensions(X509 *certificate, X509 *issuer)
{
    add_extension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE");
    add_extension(certificate, issuer, NID_key_usage,
                  EVP_PKEY_is_a(X509_get0_pubkey(certificate), "RSA")
                      ? "critical,digitalSignature,keyEncipherment"
                      : "critical,digitalSignature");
    add_extension(certificate, issuer, NID_subject_key_identifier, "hash");
    add_extension(certificate, issuer, NID_authority_key_identifier, "keyid:always");
}

int authority_issue(const struct authority *authority, const struct authority_grant *grant,
                    struct bytes request, struct buffer *out)
{
    scope(x509_req_free) X509_REQ *read_request = pem_request(request);
    EVP_PKEY *key = proven_key(read_request);
    scope(x509_free) X509 *certificate = NULL;

    must(identity_cluster_is_valid(grant->cluster));
    must(grant->role == IDENTITY_WORKER ? grant->worker_id != NULL : grant->id != 0);
    if (!key)
        return AUTHORITY_MALFORMED;
    certificate = new_certificate(key);
    set_subject(certificate, grant);
    must_do(X509_set_issuer_name(certificate, X509_get_subject_name(authority->certificate)) == 1);
    set_validity(certificate, grant);
    set_extensions(certificate, authority->certificate);
    set_role(certificate, authority->certificate, grant->role);
    must_do(X509_sign(certificate, authority->key, EVP_sha256()) > 0);
    pem_put_certificate(out, certificate);
    return 0;
}

/* ---- certificates for HTTPS servers and databases */

static bool is_address(const char *name)
{
    uint8_t address[sizeof(struct in6_addr)];

    return inet_pton(AF_INET, name, address) == 1 || inet_pton(AF_INET6, name, address) == 1;
}

static bool is_host(const char *name)
{
    return strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._*") ==
           strlen(name);
}

/* Call each(context, name) for the names until it returns false. */
static bool each_name(const char *names, bool (*each)(void *context, const char *name),
                      void *context)
{
    scope(text_free) char *copy = mem_string(names);
    char *rest = copy;
    bool good = true;

    while (good && rest)
        good = each(context, strsep(&rest, ","));
    return good;
}

static bool name_is_valid(void *context, const char *name)
{
    (void)context;
    return *name && (is_address(name) || is_host(name));
}

bool authority_names_are_valid(const char *names)
{
    return each_name(names, name_is_valid, NULL);
}

static bool add_name(void *context, const char *name)
{
    struct buffer *out = context;

    buffer_append_format(out, "%s%s:%s", out->len ? "," : "", is_address(name) ? "IP" : "DNS",
                         name);
    return true;
}

/* Create an unsigned certificate without times. Its subject cannot be a node's: it has no OU. */
static X509 *new_server_certificate(const struct authority *authority, EVP_PKEY *key,
                                    const char *title, const char *names)
{
    X509_NAME *issuer = X509_get_subject_name(authority->certificate);
    X509 *certificate = new_certificate(key);
    scope(buffer_fini) struct buffer all = {0};

    must(authority_names_are_valid(names));
    each_name(names, add_name, &all);
    add_to_name(X509_get_subject_name(certificate), NID_commonName, title);
    must_do(X509_set_issuer_name(certificate, issuer) == 1);
    set_extensions(certificate, authority->certificate);
    add_extension(certificate, authority->certificate, NID_ext_key_usage, "serverAuth");
    add_extension(certificate, authority->certificate, NID_subject_alt_name, buffer_text(&all));
    return certificate;
}

void authority_issue_https(const struct authority *authority, const char *names, int64_t now_s,
                           int64_t life_s, struct buffer *out_certificate, struct buffer *out_key)
{
    scope(pkey_free) EVP_PKEY *key = new_key();
    scope(x509_free) X509 *certificate = new_server_certificate(authority, key, "Cais API", names);

    set_validity(certificate, &(struct authority_grant){.now_s = now_s, .life_s = life_s});
    must_do(X509_sign(certificate, authority->key, EVP_sha256()) > 0);
    pem_put_certificate(out_certificate, certificate);
    pem_put_private_key(out_key, key);
}

void authority_issue_database(const struct authority *authority, const char *names,
                              struct buffer *out_certificate, struct buffer *out_key)
{
    scope(pkey_free) EVP_PKEY *key = new_key();
    scope(x509_free) X509 *certificate =
        new_server_certificate(authority, key, "Cais database", names);

    must_do(X509_set1_notBefore(certificate, X509_get0_notBefore(authority->certificate)) == 1);
    must_do(X509_set1_notAfter(certificate, X509_get0_notAfter(authority->certificate)) == 1);
    must_do(X509_sign(certificate, authority->key, EVP_sha256()) > 0);
    pem_put_certificate(out_certificate, certificate);
    pem_put_private_key(out_key, key);
}

void authority_sign(const struct authority *authority, struct bytes text, struct buffer *out)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t signature[SIGNATURE_BYTES];
    size_t len = sizeof signature;

    must(context);
    must_do(EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, authority->key) == 1);
    must_do(EVP_DigestSign(context, signature, &len, text.base, text.len) == 1);
    EVP_MD_CTX_free(context);
    buffer_append(out, signature, len);
}

/* ---- certificates for users' sites */

void authority_create_for_sites(const char *cluster, int64_t now_s, struct buffer *out_certificate,
                                struct buffer *out_key)
{
    create_root(cluster, "Cais private authority", now_s, out_certificate, out_key);
}

/* Create an unsigned certificate with the site's key and names. */
static X509 *new_site_certificate(const struct authority_site *site, EVP_PKEY *key)
{
    X509 *certificate = new_certificate(key);
    scope(buffer_fini) struct buffer names = {0};

    for (size_t i = 0; i < site->name_count; i++)
        add_name(&names, site->names[i]);
    add_to_name(X509_get_subject_name(certificate), NID_commonName, site->names[0]);
    add_extension(certificate, NULL, NID_subject_alt_name, buffer_text(&names));
    return certificate;
}

void authority_issue_site(const struct authority *authority, const struct authority_site *site,
                          int64_t now_s, int64_t life_s, struct buffer *out)
{
    scope(pkey_free) EVP_PKEY *key = pem_private_key(site->key);
    scope(x509_free) X509 *certificate = new_site_certificate(site, key);

    must_do(X509_set_issuer_name(certificate, X509_get_subject_name(authority->certificate)) == 1);
    set_validity(certificate, &(struct authority_grant){.now_s = now_s, .life_s = life_s});
    set_extensions(certificate, authority->certificate);
    add_extension(certificate, authority->certificate, NID_ext_key_usage, "serverAuth");
    must_do(X509_sign(certificate, authority->key, EVP_sha256()) > 0);
    pem_put_certificate(out, certificate);
}

void authority_request_site(const struct authority_site *site, struct buffer *out)
{
    scope(pkey_free) EVP_PKEY *key = pem_private_key(site->key);
    scope(x509_free) X509 *wanted = new_site_certificate(site, key);
    scope(x509_req_free) X509_REQ *request = X509_to_X509_REQ(wanted, NULL, NULL);

    must(request);
    must_do(X509_REQ_add_extensions(request, X509_get0_extensions(wanted)) == 1);
    must_do(X509_REQ_sign(request, key, EVP_sha256()) > 0);
    pem_put_request(out, request);
}
