#include "server/api/sts/jwt.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/text.h"

enum {
    RSA_BITS_MIN = 2048,
    CLOCK_SKEW_S = 60, /* How far the issuer's clock may be ahead. */
};

SCOPED(BIGNUM *, BN_free);
SCOPED(ECDSA_SIG *, ECDSA_SIG_free);
SCOPED(EVP_MD_CTX *, EVP_MD_CTX_free);
SCOPED(EVP_PKEY *, EVP_PKEY_free);
SCOPED(EVP_PKEY_CTX *, EVP_PKEY_CTX_free);
SCOPED(OSSL_PARAM *, OSSL_PARAM_free);
SCOPED(OSSL_PARAM_BLD *, OSSL_PARAM_BLD_free);

static const struct algorithm {
    const char *name, *digest;
    const char *curve; /* NULL for RSA. */
    int number_bytes;  /* Of each half of an ECDSA signature. */
} algorithms[] = {
    {"RS256", "SHA256", NULL, 0},     {"RS384", "SHA384", NULL, 0},
    {"RS512", "SHA512", NULL, 0},     {"ES256", "SHA256", "P-256", 32},
    {"ES384", "SHA384", "P-384", 48}, {"ES512", "SHA512", "P-521", 66},
};

/* ---- decoding */

static const char *member(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static const struct algorithm *algorithm_of(const struct jwt *jwt)
{
    for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms; i++)
        if (text_equals(member(jwt->header, "alg"), algorithms[i].name))
            return &algorithms[i];
    return NULL;
}

/* Append the bytes of unpadded base64url. */
static bool decode(const char *text, size_t len, struct buffer *out)
{
    scope(text_free) char *padded = mem_format("%.*s%.*s", (int)len, text, (int)(-len % 4), "===");

    for (char *at = padded; (at = strpbrk(at, "-_"));)
        *at = *at == '-' ? '+' : '/';
    return len > 0 && base64_read(padded, out);
}

static json_t *decode_json(const char *text, const char *end)
{
    scope(buffer_fini) struct buffer json = {0};

    return decode(text, (size_t)(end - text), &json)
               ? json_loadb((const char *)json.base, json.len, JSON_REJECT_DUPLICATES, NULL)
               : NULL;
}

/* SDKs send a token file as it is, with its final line break. */
bool jwt_decode(const char *token, struct jwt *out)
{
    const char *first = strchr(token, '.'), *second = first ? strchr(first + 1, '.') : NULL;

    *out = (struct jwt){0};
    if (!second)
        return false;
    out->header = decode_json(token, first);
    out->claims = decode_json(first + 1, second);
    out->signed_part = (struct bytes){token, (size_t)(second - token)};
    return decode(second + 1, strcspn(second + 1, "\r\n"), &out->signature) && algorithm_of(out) &&
           !json_object_get(out->header, "crit") && member(out->claims, "iss") &&
           json_string_length(json_object_get(out->claims, "sub")) > 0 &&
           jwt_claim(out, "aud", 0) && json_is_number(json_object_get(out->claims, "exp"));
}

void jwt_fini(struct jwt *jwt)
{
    json_decref(jwt->header);
    json_decref(jwt->claims);
    buffer_fini(&jwt->signature);
}

const char *jwt_claim(const struct jwt *jwt, const char *name, size_t index)
{
    const json_t *claim = json_object_get(jwt->claims, name);

    return json_string_value(json_is_array(claim) || index > 0 ? json_array_get(claim, index)
                                                               : claim);
}

/* ---- keys; each function returns NULL for one that is not usable */

static bool decode_member(const json_t *key, const char *name, struct buffer *out)
{
    const char *text = member(key, name);

    return text && decode(text, strlen(text), out);
}

static BIGNUM *number_of(const json_t *key, const char *name)
{
    scope(buffer_fini) struct buffer bytes = {0};

    return decode_member(key, name, &bytes) ? BN_bin2bn(bytes.base, (int)bytes.len, NULL) : NULL;
}

static EVP_PKEY *build_key(const char *type, OSSL_PARAM_BLD *builder)
{
    scope(OSSL_PARAM_free) OSSL_PARAM *parameters = OSSL_PARAM_BLD_to_param(builder);
    scope(EVP_PKEY_CTX_free) EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    EVP_PKEY *key = NULL;

    if (parameters && context && EVP_PKEY_fromdata_init(context) == 1)
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters);
    return key;
}

static EVP_PKEY *rsa_key(const json_t *key)
{
    scope(OSSL_PARAM_BLD_free) OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    scope(BN_free) BIGNUM *modulus = number_of(key, "n"), *exponent = number_of(key, "e");

    mem_must_have(builder);
    if (!modulus || !exponent || BN_num_bits(modulus) < RSA_BITS_MIN || BN_is_one(exponent) ||
        !OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus) ||
        !OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent))
        return NULL;
    return build_key("RSA", builder);
}

static EVP_PKEY *ec_key(const json_t *key, const char *curve)
{
    scope(OSSL_PARAM_BLD_free) OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    scope(buffer_fini) struct buffer point = {0};

    mem_must_have(builder);
    buffer_append(&point, &(uint8_t){POINT_CONVERSION_UNCOMPRESSED}, 1);
    if (!text_equals(member(key, "crv"), curve) || !decode_member(key, "x", &point) ||
        !decode_member(key, "y", &point) ||
        !OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0) ||
        !OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.base, point.len))
        return NULL;
    return build_key("EC", builder);
}

/* ---- verification */

/* A token has ECDSA's two numbers side by side, and OpenSSL expects DER. */
static bool ecdsa_to_der(const struct buffer *raw, int half, struct buffer *out)
{
    scope(ECDSA_SIG_free) ECDSA_SIG *signature = ECDSA_SIG_new();
    uint8_t *at;

    mem_must_have(signature);
    if (raw->len != 2 * (size_t)half || !ECDSA_SIG_set0(signature, BN_bin2bn(raw->base, half, NULL),
                                                        BN_bin2bn(raw->base + half, half, NULL)))
        return false;
    at = buffer_extend(out, (size_t)i2d_ECDSA_SIG(signature, NULL));
    return i2d_ECDSA_SIG(signature, &at) > 0;
}

static bool is_signed_by(const struct jwt *jwt, const struct algorithm *algorithm,
                         const json_t *json)
{
    scope(EVP_PKEY_free) EVP_PKEY *key =
        algorithm->curve ? ec_key(json, algorithm->curve) : rsa_key(json);
    scope(EVP_MD_CTX_free) EVP_MD_CTX *context = EVP_MD_CTX_new();
    scope(buffer_fini) struct buffer der = {0};
    const struct buffer *signature = algorithm->curve ? &der : &jwt->signature;

    mem_must_have(context);
    if (!key || (algorithm->curve && !ecdsa_to_der(&jwt->signature, algorithm->number_bytes, &der)))
        return false;
    return EVP_DigestVerifyInit_ex(context, NULL, algorithm->digest, NULL, NULL, key, NULL) == 1 &&
           EVP_DigestVerify(context, signature->base, signature->len, jwt->signed_part.base,
                            jwt->signed_part.len) == 1;
}

static bool is_absent_or(const json_t *object, const char *name, const char *expected)
{
    return !json_object_get(object, name) ||
           (expected && text_equals(member(object, name), expected));
}

static int check_signature(const struct jwt *jwt, const json_t *keys)
{
    const struct algorithm *algorithm = algorithm_of(jwt);
    int outcome = JWT_UNKNOWN_KEY;

    for (size_t i = 0; algorithm && i < json_array_size(keys) && outcome != 0; i++) {
        const json_t *key = json_array_get(keys, i);

        if (is_absent_or(jwt->header, "kid", member(key, "kid")) &&
            is_absent_or(key, "use", "sig") && is_absent_or(key, "alg", algorithm->name))
            outcome = is_signed_by(jwt, algorithm, key) ? 0 : JWT_BAD_SIGNATURE;
    }
    ERR_clear_error();
    return outcome;
}

int jwt_verify(const struct jwt *jwt, const json_t *keys, uint64_t now_ms)
{
    const json_t *start = json_object_get(jwt->claims, "nbf");
    double now_s = (double)now_ms / 1000;
    int outcome = check_signature(jwt, keys);

    if (outcome != 0)
        return outcome;
    if (start && (!json_is_number(start) || json_number_value(start) > now_s + CLOCK_SKEW_S))
        return JWT_NOT_YET_VALID;
    return json_number_value(json_object_get(jwt->claims, "exp")) > now_s ? 0 : JWT_EXPIRED;
}
