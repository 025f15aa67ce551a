#include "server/sigv4/signature.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"

bool signature_covers(const struct sigv4 *parts, const char *name)
{
    struct bytes list = parts->signed_headers;
    bool found = false;
    char *next;

    while (!found && (next = canonical_next_name(&list))) {
        found = strcmp(next, name) == 0;
        free(next);
    }
    return found;
}

/* ---- the signature */

static void append_string_to_sign(struct buffer *out, const struct sigv4 *parts,
                                  const struct http_request *request, const char *date)
{
    scope(buffer_fini) struct buffer canonical = {0};
    const struct bytes scopes[] = {parts->date, parts->region, parts->service};

    canonical_request(parts, request, &canonical);
    buffer_append_format(out, "AWS4-HMAC-SHA256\n%s\n", date);
    for (size_t i = 0; i < sizeof scopes / sizeof *scopes; i++) {
        buffer_append(out, scopes[i].base, scopes[i].len);
        buffer_append(out, "/", 1);
    }
    buffer_append_text(out, "aws4_request\n");
    canonical_hash(out, (struct bytes){canonical.base, canonical.len});
}

SCOPED(EVP_MAC_CTX *, EVP_MAC_CTX_free);

/* Setting up a context costs OpenSSL more than a short HMAC does, so one serves all five of a
 * signature. The caller frees the result, which also erases its key. */
static EVP_MAC_CTX *hmac_new(void)
{
    const OSSL_PARAM digest[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, (char *)"SHA256", 0),
        OSSL_PARAM_END};
    EVP_MAC *algorithm = EVP_MAC_fetch(NULL, "HMAC", NULL);
    EVP_MAC_CTX *context;

    must(algorithm);
    context = EVP_MAC_CTX_new(algorithm);
    EVP_MAC_free(algorithm);
    mem_must_have(context);
    must_do(EVP_MAC_CTX_set_params(context, digest) == 1);
    return context;
}

/* `out` may be the key. */
static void hmac(EVP_MAC_CTX *context, struct bytes key, struct bytes data,
                 uint8_t out[SIGNATURE_KEY_BYTES])
{
    size_t len;

    must_do(EVP_MAC_init(context, key.base, key.len, NULL) == 1);
    must_do(EVP_MAC_update(context, data.base, data.len) == 1);
    must_do(EVP_MAC_final(context, out, &len, SIGNATURE_KEY_BYTES) == 1);
}

static void derive_key(EVP_MAC_CTX *context, const struct sigv4 *parts, const char *secret,
                       uint8_t out[SIGNATURE_KEY_BYTES])
{
    const struct bytes steps[] = {parts->region, parts->service, text_bytes("aws4_request")};
    scope(text_free) char *first = mem_format("AWS4%s", secret);

    hmac(context, text_bytes(first), parts->date, out);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        hmac(context, (struct bytes){out, SIGNATURE_KEY_BYTES}, steps[i], out);
    explicit_bzero(first, strlen(first));
}

static void sign_text(EVP_MAC_CTX *context, const uint8_t key[SIGNATURE_KEY_BYTES],
                      const char *subject, char out[SIGNATURE_CHARS + 1])
{
    uint8_t signature[SHA256_DIGEST_LENGTH];

    hmac(context, (struct bytes){key, SIGNATURE_KEY_BYTES}, text_bytes(subject), signature);
    hex_put(signature, sizeof signature, out);
}

void signature_key(const struct sigv4 *parts, const char *secret, uint8_t out[SIGNATURE_KEY_BYTES])
{
    scope(EVP_MAC_CTX_free) EVP_MAC_CTX *context = hmac_new();

    derive_key(context, parts, secret, out);
}

void signature_of_text(const uint8_t key[SIGNATURE_KEY_BYTES], const char *subject,
                       char out[SIGNATURE_CHARS + 1])
{
    scope(EVP_MAC_CTX_free) EVP_MAC_CTX *context = hmac_new();

    sign_text(context, key, subject, out);
}

void signature_make(const struct sigv4 *parts, const struct http_request *request, const char *date,
                    const char *secret, char out[SIGNATURE_CHARS + 1])
{
    scope(EVP_MAC_CTX_free) EVP_MAC_CTX *context = hmac_new();
    scope(buffer_fini) struct buffer subject = {0};
    uint8_t key[SIGNATURE_KEY_BYTES];

    derive_key(context, parts, secret, key);
    append_string_to_sign(&subject, parts, request, date);
    sign_text(context, key, buffer_text(&subject), out);
    OPENSSL_cleanse(key, sizeof key);
}
