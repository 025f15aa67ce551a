#include "server/services/s3/manager/s3_body.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/services/s3/manager/s3_checksum.h"

#define EMPTY_HASH "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define UNSIGNED   "UNSIGNED-PAYLOAD"
#define CHECKSUM   "x-amz-checksum-"

enum { LINE_CHARS = 1024, TRAILERS_MAX = 4 };

enum form { FORM_PLAIN, FORM_CHUNKS, FORM_SIGNED_CHUNKS };

enum position {
    AT_CHUNK_HEADER, /* In a chunk header: length and signature. */
    AT_DATA,         /* In chunk data, or in a plain body. */
    AT_DATA_END,     /* At the line break after a chunk. */
    AT_TRAILERS,     /* After the last chunk. */
    AT_END,
};

struct s3_body {
    enum form form;
    bool has_trailer;
    char *payload; /* x-amz-content-sha256, or UNSIGNED. */
    int64_t length, seen;
    uint8_t last; /* The last byte, which is held back. */
    struct s3_signing signing;
    struct s3_checksum checksum;
    char *expected; /* The checksum, or NULL until it arrives. */
    char *trailer;  /* Name of the trailer that carries the checksum, or NULL. */

    enum position position;
    uint64_t left;    /* Bytes left in the chunk. */
    EVP_MD_CTX *hash; /* Hash of the current chunk, or of a plain body. */
    char chunk_signature[SIGNATURE_CHARS + 1];
    struct buffer line;
    struct buffer trailers; /* In the form in which they are signed. */
    size_t trailer_count;
    bool has_trailer_signature; /* The trailer signature has arrived. */
};

static int refuse(struct s3_refusal *out, const char *code, unsigned status, const char *text)
{
    *out = (struct s3_refusal){code, status, mem_string(text)};
    return S3_REFUSED;
}

static int malformed(struct s3_refusal *out)
{
    return refuse(
        out, "IncompleteBody", 400,
        "The body does not have the chunked encoding that x-amz-content-sha256 specifies.");
}

static int signature_mismatch(struct s3_refusal *out)
{
    return refuse(out, "SignatureDoesNotMatch", 403,
                  "The signature of a body chunk does not match its content.");
}

/* ---- request headers */

static const char *header(const struct http_request *http, const char *name)
{
    return http->header(http->context, name, 0);
}

static int read_form(struct s3_body *body, struct s3_refusal *out)
{
    static const struct {
        const char *payload;
        enum form form;
        bool has_trailer;
    } rows[] = {
        {UNSIGNED, FORM_PLAIN, false},
        {"STREAMING-UNSIGNED-PAYLOAD-TRAILER", FORM_CHUNKS, true},
        {"STREAMING-AWS4-HMAC-SHA256-PAYLOAD", FORM_SIGNED_CHUNKS, false},
        {"STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", FORM_SIGNED_CHUNKS, true},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strcmp(body->payload, rows[i].payload) == 0) {
            body->form = rows[i].form;
            body->has_trailer = rows[i].has_trailer;
            return 0;
        }
    if (strlen(body->payload) == SIGNATURE_CHARS &&
        strspn(body->payload, "0123456789abcdef") == SIGNATURE_CHARS)
        return 0;
    return refuse(out, "InvalidArgument", 400,
                  "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, a SHA-256 in hex, or one of "
                  "STREAMING-UNSIGNED-PAYLOAD-TRAILER, STREAMING-AWS4-HMAC-SHA256-PAYLOAD and "
                  "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER.");
}

static int read_length(struct s3_body *body, const struct http_request *http,
                       struct s3_refusal *out)
{
    bool is_plain = body->form == FORM_PLAIN;
    const char *length = header(http, is_plain ? "Content-Length" : "x-amz-decoded-content-length");
    uint64_t bytes;

    if (!length && (!is_plain || header(http, "Transfer-Encoding")))
        return refuse(out, "MissingContentLength", 411,
                      "You must provide the Content-Length HTTP header, and "
                      "x-amz-decoded-content-length for a chunked payload.");
    if (!length)
        return 0;
    if (!number_parse(length, 0, INT64_MAX - 1, &bytes))
        return refuse(out, "InvalidArgument", 400, "The length of the body is not a number.");
    body->length = (int64_t)bytes;
    return 0;
}

static int begin_checksum(struct s3_body *body, const char *name, struct s3_refusal *out)
{
    if (s3_checksum_begin(&body->checksum, name))
        return 0;
    *out = (struct s3_refusal){"NotImplemented", 501,
                               mem_format("Cais does not support the checksum %s%.50s. Use crc32, "
                                          "crc32c, crc64nvme, sha1 or sha256.",
                                          CHECKSUM, name)};
    return S3_REFUSED;
}

/* The checksum is in a header, or in the trailer that x-amz-trailer names. */
static int read_checksum(struct s3_body *body, const struct http_request *http,
                         struct s3_refusal *out)
{
    const char *trailer = body->has_trailer ? header(http, "x-amz-trailer") : NULL;

    if (trailer && strncasecmp(trailer, CHECKSUM, strlen(CHECKSUM)) != 0)
        return refuse(out, "InvalidRequest", 400, "x-amz-trailer must name a checksum.");
    if (trailer) {
        body->trailer = mem_string(trailer);
        return begin_checksum(body, trailer + strlen(CHECKSUM), out);
    }
    for (size_t i = 0; i < S3_CHECKSUM_HEADERS; i++) {
        const char *value = header(http, s3_checksum_headers[i]);

        if (value && !body->expected) {
            body->expected = mem_string(value);
            return begin_checksum(body, s3_checksum_headers[i] + strlen(CHECKSUM), out);
        }
    }
    return 0;
}

static void begin_hash(struct s3_body *body)
{
    must_do(EVP_DigestInit_ex(body->hash, EVP_sha256(), NULL) == 1);
}

int s3_body_open(const struct http_request *http, const struct s3_signing *signing,
                 struct s3_body **out, struct s3_refusal *out_refusal)
{
    struct s3_body *body = mem_new(struct s3_body);
    const char *payload = header(http, "x-amz-content-sha256");
    int r;

    body->signing = *signing;
    body->payload = mem_string(payload ? payload : UNSIGNED);
    body->hash = EVP_MD_CTX_new();
    mem_must_have(body->hash);
    begin_hash(body);
    r = read_form(body, out_refusal);
    if (r == 0)
        r = read_length(body, http, out_refusal);
    if (r == 0)
        r = read_checksum(body, http, out_refusal);
    body->position = body->form == FORM_PLAIN ? AT_DATA : AT_CHUNK_HEADER;
    if (r != 0)
        s3_body_free(body);
    else
        *out = body;
    return r;
}

void s3_body_free(struct s3_body *body)
{
    if (!body)
        return;
    OPENSSL_cleanse(body->signing.key, sizeof body->signing.key);
    free(body->signing.date);
    free(body->signing.scope);
    free(body->payload);
    free(body->expected);
    free(body->trailer);
    s3_checksum_fini(&body->checksum);
    EVP_MD_CTX_free(body->hash);
    buffer_fini(&body->line);
    buffer_fini(&body->trailers);
    free(body);
}

int64_t s3_body_length(const struct s3_body *body)
{
    return body->length;
}

const char *s3_body_payload(const struct s3_body *body)
{
    return body->form == FORM_PLAIN ? body->payload : UNSIGNED;
}

/* ---- chunk signatures: each covers the previous one */

static void finish_hash(struct s3_body *body, char out[SIGNATURE_CHARS + 1])
{
    uint8_t hash[EVP_MAX_MD_SIZE];
    unsigned len = 0;

    must_do(EVP_DigestFinal_ex(body->hash, hash, &len) == 1);
    hex_put(hash, len, out);
    begin_hash(body);
}

/* `kind` is "PAYLOAD" or "TRAILER"; `before_hash` precedes the hash in the string to sign. */
static bool is_signed(struct s3_body *body, const char *kind, const char *before_hash,
                      const char *signature)
{
    struct s3_signing *signing = &body->signing;
    scope(text_free) char *subject = NULL;
    char hash[SIGNATURE_CHARS + 1], expected[SIGNATURE_CHARS + 1];

    finish_hash(body, hash);
    if (!signing->is_known)
        return true;
    subject = mem_format("AWS4-HMAC-SHA256-%s\n%s\n%s\n%s\n%s%s", kind, signing->date,
                         signing->scope, signing->signature, before_hash, hash);
    signature_of_text(signing->key, subject, expected);
    memcpy(signing->signature, expected, sizeof expected);
    return strlen(signature) == SIGNATURE_CHARS &&
           CRYPTO_memcmp(signature, expected, SIGNATURE_CHARS) == 0;
}

static int end_chunk(struct s3_body *body, struct s3_refusal *out)
{
    if (body->form == FORM_SIGNED_CHUNKS &&
        !is_signed(body, "PAYLOAD", EMPTY_HASH "\n", body->chunk_signature))
        return signature_mismatch(out);
    return 0;
}

/* ---- lines between the chunks */

/* "10000;chunk-signature=..." */
static int read_chunk_header(struct s3_body *body, const char *line, struct s3_refusal *out)
{
    static const char signature[] = ";chunk-signature=";
    size_t digits = strspn(line, "0123456789abcdefABCDEF");
    const char *rest = line + digits;
    bool has_signature = text_starts_with(rest, signature);

    if (digits == 0 || digits > 15 || (*rest && *rest != ';') ||
        (body->form == FORM_SIGNED_CHUNKS &&
         (!has_signature || strlen(rest + strlen(signature)) != SIGNATURE_CHARS)))
        return malformed(out);
    if (body->form == FORM_SIGNED_CHUNKS)
        memcpy(body->chunk_signature, rest + strlen(signature), SIGNATURE_CHARS + 1);
    body->left = strtoull(line, NULL, 16);
    body->position = body->left > 0 ? AT_DATA : AT_TRAILERS;
    return body->left > 0 ? 0 : end_chunk(body, out);
}

static int end_trailers(struct s3_body *body, const char *signature, struct s3_refusal *out)
{
    must_do(EVP_DigestUpdate(body->hash, body->trailers.base, body->trailers.len) == 1);
    return is_signed(body, "TRAILER", "", signature) ? 0 : signature_mismatch(out);
}

/* Parse a "name:value" trailer, or the empty line after the trailers. */
static int read_trailer(struct s3_body *body, char *line, struct s3_refusal *out)
{
    char *colon = strchr(line, ':');
    const char *value = colon ? colon + 1 + strspn(colon + 1, " \t") : "";

    if (!*line) {
        body->position = AT_END;
        return 0;
    }
    if (!colon || ++body->trailer_count > TRAILERS_MAX)
        return malformed(out);
    *colon = '\0';
    if (strcasecmp(line, "x-amz-trailer-signature") == 0 && body->form == FORM_SIGNED_CHUNKS) {
        body->has_trailer_signature = true;
        return end_trailers(body, value, out);
    }
    if (!body->trailer || strcasecmp(line, body->trailer) != 0 || body->expected)
        return refuse(out, "MalformedTrailerError", 400,
                      "The request contained trailing data that was not well-formed or did not "
                      "conform to our published schema.");
    body->expected = mem_string(value);
    buffer_append_format(&body->trailers, "%s:%s\n", line, value);
    return 0;
}

static int read_line(struct s3_body *body, struct s3_refusal *out)
{
    scope(text_free) char *line = mem_string(buffer_text(&body->line));

    buffer_clear(&body->line);
    if (body->position == AT_CHUNK_HEADER)
        return read_chunk_header(body, line, out);
    if (body->position == AT_TRAILERS)
        return read_trailer(body, line, out);
    body->position = AT_CHUNK_HEADER;
    return *line ? malformed(out) : 0;
}

/* Buffer a line, and parse it when it is complete. */
static int consume_line(struct s3_body *body, struct bytes *piece, struct s3_refusal *out)
{
    const char *base = piece->base, *end = memchr(base, '\n', piece->len);
    size_t len = end ? (size_t)(end - base) : piece->len;

    if (body->line.len + len > LINE_CHARS)
        return malformed(out);
    buffer_append(&body->line, base, len);
    len += end != NULL;
    *piece = (struct bytes){base + len, piece->len - len};
    if (!end)
        return 0;
    if (body->line.len == 0 || body->line.base[body->line.len - 1] != '\r' ||
        memchr(body->line.base, '\0', body->line.len))
        return malformed(out);
    body->line.len--;
    return read_line(body, out);
}

/* ---- payload */

/* Consume payload bytes, holding back the body's last byte. */
static int consume_data(struct s3_body *body, struct bytes *piece, struct bytes *out,
                        struct s3_refusal *out_refusal)
{
    size_t len = piece->len;

    if (body->form != FORM_PLAIN && len > body->left)
        len = (size_t)body->left;
    if ((uint64_t)len > (uint64_t)(body->length - body->seen))
        return refuse(out_refusal, "IncompleteBody", 400,
                      "The body is longer than its declared length.");
    *out = (struct bytes){piece->base, len};
    *piece = (struct bytes){(const char *)piece->base + len, piece->len - len};
    body->seen += (int64_t)len;
    s3_checksum_add(&body->checksum, *out);
    if (body->form != FORM_CHUNKS && strcmp(body->payload, UNSIGNED) != 0)
        must_do(EVP_DigestUpdate(body->hash, out->base, out->len) == 1);
    if (len > 0 && body->seen == body->length)
        body->last = ((const uint8_t *)out->base)[--out->len];
    if (body->form == FORM_PLAIN || (body->left -= len) > 0)
        return 0;
    body->position = AT_DATA_END;
    return end_chunk(body, out_refusal);
}

int s3_body_feed(struct s3_body *body, struct bytes *piece, struct bytes *out,
                 struct s3_refusal *out_refusal)
{
    *out = (struct bytes){0};
    if (body->position == AT_DATA)
        return consume_data(body, piece, out, out_refusal);
    return body->position == AT_END ? malformed(out_refusal)
                                    : consume_line(body, piece, out_refusal);
}

/* ---- end of the body */

/* Return whether the whole body has arrived, with every required signature. */
static bool is_complete(const struct s3_body *body)
{
    bool is_signature_missing =
        body->form == FORM_SIGNED_CHUNKS && body->trailer_count > 0 && !body->has_trailer_signature;

    return body->seen == body->length && !is_signature_missing &&
           (body->form == FORM_PLAIN || body->position == AT_END);
}

int s3_body_end(struct s3_body *body, struct bytes *out, struct s3_refusal *out_refusal)
{
    char hash[SIGNATURE_CHARS + 1];

    if (!is_complete(body))
        return refuse(out_refusal, "IncompleteBody", 400,
                      "You did not provide the number of bytes specified by the Content-Length "
                      "HTTP header.");
    if (body->form == FORM_PLAIN && strcmp(body->payload, UNSIGNED) != 0) {
        finish_hash(body, hash);
        if (strcmp(hash, body->payload) != 0)
            return refuse(out_refusal, "XAmzContentSHA256Mismatch", 400,
                          "The provided 'x-amz-content-sha256' header does not match what was "
                          "computed.");
    }
    if (body->checksum.algorithm &&
        (!body->expected || !s3_checksum_matches(&body->checksum, body->expected)))
        return refuse(out_refusal, "BadDigest", 400,
                      "The checksum that you specified did not match the calculated checksum.");
    *out = (struct bytes){&body->last, body->length > 0};
    return 0;
}
