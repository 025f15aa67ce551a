#include "server/manager/features/acm/attempt.h"

#include <openssl/core_names.h>
#include <openssl/rand.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include "proto/limits/certificates.h"
#include "server/api/acm/certificate.h"
#include "server/api/acm/order.h"
#include "server/api/acm/pem.h"
#include "server/base/base64.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/pem.h"

enum { RSA_BITS = 2048, PRIVATE_LIFE_S = 90 * 24 * 3600 };

static struct bytes field_bytes(ProtobufCBinaryData field)
{
    return (struct bytes){field.data, field.len};
}

static struct bytes content(const struct buffer *buffer)
{
    return (struct bytes){buffer->base, buffer->len};
}

static ProtobufCBinaryData field_copy(struct bytes bytes)
{
    return (ProtobufCBinaryData){bytes.len, bytes.len ? mem_copy(bytes.base, bytes.len) : NULL};
}

/* ---- keys */

/* `algorithm` is a KeyAlgorithm that RequestCertificate accepts. */
static EVP_PKEY *generate_key(const char *algorithm)
{
    const char *curve = text_equals(algorithm, "EC_secp384r1") ? "P-384" : "P-256";
    EVP_PKEY *key = text_starts_with(algorithm, "EC_") ? EVP_PKEY_Q_keygen(NULL, NULL, "EC", curve)
                                                       : EVP_RSA_gen(RSA_BITS);

    must(key);
    return key;
}

static char *base64url(struct bytes bytes)
{
    scope(buffer_fini) struct buffer padded = {0};
    char *text;

    base64_append(bytes, &padded);
    text = mem_string(buffer_text(&padded));
    text[strcspn(text, "=")] = '\0';
    for (char *c = text; (c = strpbrk(c, "+/"));)
        *c = *c == '+' ? '-' : '_';
    return text;
}

static char *rsa_parameter(const EVP_PKEY *key, const char *name)
{
    uint8_t bytes[RSA_BITS / 8];
    BIGNUM *number = NULL;
    int len;

    must_do(EVP_PKEY_get_bn_param(key, name, &number) == 1);
    len = BN_bn2bin(number, bytes);
    BN_free(number);
    return base64url((struct bytes){bytes, (size_t)len});
}

/* RFC 7638. */
static char *rsa_thumbprint(const EVP_PKEY *key)
{
    scope(text_free) char *e = rsa_parameter(key, OSSL_PKEY_PARAM_RSA_E);
    scope(text_free) char *n = rsa_parameter(key, OSSL_PKEY_PARAM_RSA_N);
    scope(text_free) char *jwk = mem_format("{\"e\":\"%s\",\"kty\":\"RSA\",\"n\":\"%s\"}", e, n);
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256((const uint8_t *)jwk, strlen(jwk), digest);
    return base64url((struct bytes){digest, sizeof digest});
}

State__IssuerKeys *issuer_keys_new(const char *cluster, uint64_t now_ms)
{
    scope(pkey_free) EVP_PKEY *account = generate_key("RSA_2048"); /* acme-tiny needs RSA. */
    scope(pem_wipe) struct buffer certificate = {0}, key = {0}, account_key = {0};
    State__IssuerKeys *keys = mem_new(State__IssuerKeys);

    authority_create_for_sites(cluster, (int64_t)now_ms / 1000, &certificate, &key);
    pem_put_private_key(&account_key, account);
    state__issuer_keys__init(keys);
    must_do(RAND_bytes((uint8_t *)&keys->id, sizeof keys->id) == 1);
    keys->id |= 1; /* 0 means that there are no keys. */
    keys->authority_certificate = field_copy(content(&certificate));
    keys->authority_key = field_copy(content(&key));
    keys->account_key = field_copy(content(&account_key));
    keys->account_thumbprint = rsa_thumbprint(account);
    return keys;
}

/* ---- what an issuer has returned */

static char *check_names(const State__CertificateOrder *order, struct bytes pem)
{
    scope(x509_free) X509 *certificate = pem_certificate(pem);

    for (size_t i = 0; i < order->n_names; i++)
        if (!certificate || X509_check_host(certificate, order->names[i], 0,
                                            X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) != 1)
            return mem_format("the issuer's certificate is not valid for %s", order->names[i]);
    return NULL;
}

/* One that is already due would be renewed in a tight loop. */
static bool is_current(const State__CertificateTerms *terms, uint64_t now_ms)
{
    return terms->not_before_ms <= (int64_t)now_ms + ORDER_CLOCK_SKEW_MS &&
           order_renewal_ms(terms->not_before_ms, terms->not_after_ms) > now_ms;
}

char *attempt_accept(const State__CertificateOrder *order, struct bytes issued, struct bytes key,
                     uint64_t now_ms, Command__CertificateAttempt *out)
{
    scope(pem_blocks_fini) struct pem_blocks blocks = {.count = 0};
    scope(buffer_fini) struct buffer leaf = {0}, chain = {0};
    char refusal[CERTIFICATE_PROBLEM_CHARS], *problem;
    struct certificate_files files;
    State__CertificateTerms *terms;

    if (issued.len > LIMIT_CERTIFICATE_BYTES || pem_blocks_read(issued, &blocks))
        return mem_format("the issuer's response is not PEM of at most %u bytes",
                          LIMIT_CERTIFICATE_BYTES);
    for (size_t i = 0; i < blocks.count; i++)
        pem_block_print(&blocks.at[i], i == 0 ? &leaf : &chain);
    files = (struct certificate_files){content(&leaf), key, content(&chain)};
    if (certificate_check(&files, refusal) != 0)
        return mem_format("the issuer's certificate is unusable: %s", refusal);
    problem = check_names(order, files.certificate);
    if (problem)
        return problem;
    terms = certificate_terms(files.certificate);
    if (!terms || !is_current(terms, now_ms)) {
        state__certificate_terms__free_unpacked(terms, NULL);
        return mem_string("the issuer's certificate is not valid yet, or already due for renewal: "
                          "check the clocks of this manager and of the issuer");
    }
    out->certificate = field_copy(files.certificate);
    out->chain = field_copy(files.chain);
    out->private_key = field_copy(key);
    out->terms = terms;
    return NULL;
}

/* ---- attempts. Errors are as for attempt_accept(). */

static bool is_valid_between(struct bytes certificate, int64_t from_s, int64_t to_s)
{
    State__CertificateTerms *terms = certificate_terms(certificate);
    bool is_valid =
        terms && terms->not_before_ms / 1000 <= from_s && to_s <= terms->not_after_ms / 1000;

    state__certificate_terms__free_unpacked(terms, NULL);
    return is_valid;
}

static char *issue_privately(const struct authority_site *site, const State__IssuerKeys *keys,
                             uint64_t now_ms, struct buffer *out)
{
    scope(authority_free) struct authority *authority = NULL;
    struct bytes root = field_bytes(keys->authority_certificate);
    int64_t now_s = (int64_t)now_ms / 1000;

    if (authority_open(root, field_bytes(keys->authority_key), &authority) != 0)
        return mem_string("the private authority's certificate or key is damaged");
    if (!is_valid_between(root, now_s, now_s + PRIVATE_LIFE_S))
        return mem_string("the private authority is not valid yet, or expires soon: check this "
                          "manager's clock, or restore a backup with --new-authority");
    authority_issue_site(authority, site, now_s, PRIVATE_LIFE_S, out);
    buffer_append(out, root.base, root.len);
    return NULL;
}

static State__AcmeWait *wait_new(const char *server, uint64_t until_ms)
{
    State__AcmeWait *wait = mem_new(State__AcmeWait);

    state__acme_wait__init(wait);
    wait->server = mem_string(server);
    wait->until_ms = until_ms;
    return wait;
}

static char *issue(const State__CertificateOrder *order, const State__IssuerKeys *keys,
                   const struct acme_client *acme, uint64_t now_ms,
                   Command__CertificateAttempt *attempt)
{
    scope(pkey_free) EVP_PKEY *new_key = generate_key(order->key_algorithm);
    scope(pem_wipe) struct buffer key = {0}, request = {0}, issued = {0};
    struct authority_site site;
    uint64_t wait_ms = 0;
    char *problem;

    pem_put_private_key(&key, new_key);
    site = (struct authority_site){content(&key), order->names, order->n_names};
    if (attempt->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_ACME) {
        authority_request_site(&site, &request);
        problem =
            acme_issue(acme, field_bytes(keys->account_key), content(&request), &issued, &wait_ms);
        if (wait_ms > 0)
            attempt->wait = wait_new(acme->options->server, now_ms + wait_ms);
    } else {
        problem = issue_privately(&site, keys, now_ms, &issued);
    }
    return problem ? problem : attempt_accept(order, content(&issued), site.key, now_ms, attempt);
}

static char *check_no_wildcard(const State__CertificateOrder *order)
{
    for (size_t i = 0; i < order->n_names; i++)
        if (order->names[i][0] == '*')
            return mem_format("ACME cannot validate the wildcard %s over HTTP: list the names, or "
                              "use the private authority",
                              order->names[i]);
    return NULL;
}

Command__CertificateAttempt *attempt_run(const State__CertificateOrder *order,
                                         const State__IssuerKeys *keys,
                                         const struct acme_client *acme, uint64_t now_ms,
                                         char **out_problem)
{
    Command__CertificateAttempt *attempt = mem_new(Command__CertificateAttempt);
    bool is_decided = order->issuer != STATE__CERTIFICATE_ISSUER__ISSUER_UNDECIDED;
    bool is_acme = is_decided ? order->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_ACME
                              : acme->options->server != NULL;

    command__certificate_attempt__init(attempt);
    attempt->id = mem_string(order->id);
    attempt->revision = order->revision;
    attempt->keys_id = keys->id;
    attempt->issuer = is_acme ? STATE__CERTIFICATE_ISSUER__ISSUER_ACME
                              : STATE__CERTIFICATE_ISSUER__ISSUER_PRIVATE;
    *out_problem = is_acme ? check_no_wildcard(order) : NULL;
    if (*out_problem) {
        attempt->failure_reason = mem_string(ORDER_FINAL_FAILURE);
    } else if (is_decided || !is_acme) {
        *out_problem = issue(order, keys, acme, now_ms, attempt);
        if (*out_problem)
            attempt->failure_reason = mem_string(acme_failure_reason(*out_problem));
    }
    return attempt;
}
