/* Test S3 request bodies: plain, chunked, signed and with checksums, arriving in pieces of any
 * size. */
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/services/s3/manager/s3_body.h"
#include "server/services/s3/manager/s3_checksum.h"
#include "tests/unit/cases.h"

/* AWS's examples, "Signature Calculations for the Authorization Header: Transferring Payload in
 * Multiple Chunks" and "... with trailing headers" in the S3 API Reference. */
#define SECRET "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
#define DATE   "20130524T000000Z"
#define SCOPE  "20130524/us-east-1/s3/aws4_request"
#define SEED   "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9"
#define SEED_2 "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e"

#define CHUNKS "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
#define PLAIN  "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
#define HELLO  "2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824"

enum { HEADERS = 5, PIECES = 3, SENT_CHARS = 70000 };

static const size_t pieces[PIECES] = {1, 7, SENT_CHARS};

struct row {
    const char *headers[HEADERS][2];
    const char *seed;
    const char *sent;
    const char *body; /* The body that the store receives. */
    const char *code; /* The error code, if the body is refused. */
};

static const char *header_of(const void *context, const char *name, size_t index)
{
    const struct row *row = context;

    for (size_t i = 0; i < HEADERS && row->headers[i][0] && index == 0; i++)
        if (strcasecmp(row->headers[i][0], name) == 0)
            return row->headers[i][1];
    return NULL;
}

static struct s3_signing signing_of(const char *seed)
{
    const struct sigv4 parts = {
        .date = {DATE, 8}, .region = {"us-east-1", 9}, .service = {"s3", 2}};
    struct s3_signing signing = {.is_known = seed != NULL};

    if (!seed)
        return signing;
    signature_key(&parts, SECRET, signing.key);
    snprintf(signing.signature, sizeof signing.signature, "%s", seed);
    signing.date = mem_string(DATE);
    signing.scope = mem_string(SCOPE);
    return signing;
}

/* Feed `sent` in pieces and append the forwarded bytes to `out`. Return the error code of a
 * refusal, or NULL. */
static const char *feed_body(const struct row *row, const char *sent, size_t piece,
                             struct buffer *out)
{
    const struct http_request http = {.header = header_of, .context = row};
    const struct s3_signing signing = signing_of(row->seed);
    struct s3_refusal refusal = {0};
    struct s3_body *body = NULL;
    size_t len = strlen(sent);
    struct bytes got;
    int r = s3_body_open(&http, &signing, &body, &refusal);

    for (size_t at = 0; r == 0 && at < len; at += piece) {
        struct bytes input = {sent + at, len - at < piece ? len - at : piece};

        while (input.len > 0 && r == 0) {
            r = s3_body_feed(body, &input, &got, &refusal);
            buffer_append(out, got.base, r == 0 ? got.len : 0);
        }
    }
    if (r == 0) {
        /* The whole body is never forwarded before the end. */
        ck_assert(out->len == 0 || (int64_t)out->len < s3_body_length(body));
        r = s3_body_end(body, &got, &refusal);
        buffer_append(out, got.base, r == 0 ? got.len : 0);
        s3_body_free(body);
    } else if (body) {
        s3_body_free(body);
    }
    s3_refusal_fini(&refusal);
    return r == 0 ? NULL : refusal.code;
}

static const struct row rows[] = {
    {{{"Content-Length", "5"}}, NULL, "hello", "hello", NULL},
    {{{0}}, NULL, "", "", NULL},
    {{{"Content-Length", "5"}, {"x-amz-content-sha256", HELLO}}, NULL, "hello", "hello", NULL},
    {{{"Content-Length", "5"}, {"x-amz-content-sha256", HELLO}},
     NULL,
     "hallo",
     NULL,
     "XAmzContentSHA256Mismatch"},
    {{{"Content-Length", "5"}, {"x-amz-content-sha256", "x"}},
     NULL,
     "hello",
     NULL,
     "InvalidArgument"},
    {{{"Transfer-Encoding", "chunked"}}, NULL, "hello", NULL, "MissingContentLength"},
    {{{"x-amz-content-sha256", PLAIN}}, NULL, "", NULL, "MissingContentLength"},
    {{{"Content-Length", "5x"}}, NULL, "hello", NULL, "InvalidArgument"},
    /* Checksums, in a header and in a trailer. */
    {{{"Content-Length", "9"}, {"x-amz-checksum-crc32", "y/Q5Jg=="}},
     NULL,
     "123456789",
     "123456789",
     NULL},
    {{{"Content-Length", "9"}, {"x-amz-checksum-crc32", "y/Q5JA=="}},
     NULL,
     "123456789",
     NULL,
     "BadDigest"},
    {{{"x-amz-content-sha256", PLAIN},
      {"x-amz-decoded-content-length", "9"},
      {"x-amz-trailer", "x-amz-checksum-crc64nvme"}},
     NULL,
     "4\r\n1234\r\n5\r\n56789\r\n0\r\nx-amz-checksum-crc64nvme:rosUhgp5mIg=\r\n\r\n",
     "123456789",
     NULL},
    {{{"x-amz-content-sha256", PLAIN},
      {"x-amz-decoded-content-length", "9"},
      {"x-amz-trailer", "x-amz-checksum-crc32"}},
     NULL,
     "9\r\n123456789\r\n0\r\n\r\n",
     NULL,
     "BadDigest"},
    {{{"x-amz-content-sha256", PLAIN},
      {"x-amz-decoded-content-length", "1"},
      {"x-amz-trailer", "x-amz-checksum-new"}},
     NULL,
     "",
     NULL,
     "NotImplemented"},
    {{{"Content-Length", "5"}, {"x-amz-checksum-sha512", "AA"}},
     NULL,
     "hello",
     "",
     "NotImplemented"},
    {{{"x-amz-content-sha256", PLAIN}, {"x-amz-decoded-content-length", "9"}},
     NULL,
     "9\r\n123456789\r\n0\r\nx-amz-meta-a:b\r\n\r\n",
     NULL,
     "MalformedTrailerError"},
    /* Malformed chunks, and too little or too much data. */
    {{{"x-amz-content-sha256", PLAIN}, {"x-amz-decoded-content-length", "3"}},
     NULL,
     "hello",
     NULL,
     "IncompleteBody"},
    {{{"x-amz-content-sha256", PLAIN}, {"x-amz-decoded-content-length", "3"}},
     NULL,
     "3\r\nabcd\r\n0\r\n\r\n",
     NULL,
     "IncompleteBody"},
    {{{"x-amz-content-sha256", PLAIN}, {"x-amz-decoded-content-length", "3"}},
     NULL,
     "4\r\nabcd\r\n0\r\n\r\n",
     NULL,
     "IncompleteBody"},
    {{{"x-amz-content-sha256", PLAIN}, {"x-amz-decoded-content-length", "3"}},
     NULL,
     "3\r\nabc\r\n0\r\n\r\nmore",
     NULL,
     "IncompleteBody"},
    {{{"x-amz-content-sha256", PLAIN}, {"x-amz-decoded-content-length", "3"}},
     NULL,
     "ffffffffffffffff\r\nabc",
     NULL,
     "IncompleteBody"},
    /* If any key is accepted, so is any signature; otherwise the signature is verified. */
    {{{"x-amz-content-sha256", CHUNKS}, {"x-amz-decoded-content-length", "3"}},
     NULL,
     "3;chunk-signature=" SEED "\r\nabc\r\n0;chunk-signature=" SEED "\r\n\r\n",
     "abc",
     NULL},
    {{{"x-amz-content-sha256", CHUNKS}, {"x-amz-decoded-content-length", "3"}},
     SEED,
     "3;chunk-signature=" SEED "\r\nabc\r\n0;chunk-signature=" SEED "\r\n\r\n",
     NULL,
     "SignatureDoesNotMatch"},
    {{{"x-amz-content-sha256", CHUNKS}, {"x-amz-decoded-content-length", "3"}},
     SEED,
     "3\r\nabc\r\n0\r\n\r\n",
     NULL,
     "IncompleteBody"},
};

TEST(a_body_is_decoded_and_checked, .rows = ROWS(rows))
{
    for (size_t i = 0; i < PIECES; i++) {
        scope(buffer_fini) struct buffer got = {0};
        const char *code = feed_body(&rows[_i], rows[_i].sent, pieces[i], &got);

        ck_assert_pstr_eq(code, rows[_i].code);
        if (!code)
            ck_assert_str_eq(buffer_text(&got), rows[_i].body);
    }
}

/* ---- AWS's examples: 65 KiB of 'a', in two chunks */

static const struct {
    struct row row;
    const char *signatures[3];
    const char *trailers;
} examples[] = {
    {{{{"x-amz-content-sha256", CHUNKS}, {"x-amz-decoded-content-length", "66560"}},
      SEED,
      NULL,
      NULL,
      NULL},
     {"ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
      "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
      "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9"},
     ""},
    {{{{"x-amz-content-sha256", CHUNKS "-TRAILER"},
       {"x-amz-decoded-content-length", "66560"},
       {"x-amz-trailer", "x-amz-checksum-crc32c"}},
      SEED_2,
      NULL,
      NULL,
      NULL},
     {"b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
      "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
      "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992"},
     "x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:"
     "d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n"},
};

static char *example_of(const char *const signatures[3], const char *trailers)
{
    scope(text_free) char *first = mem_zeroed(1, 65537), *second = mem_zeroed(1, 1025);

    memset(first, 'a', 65536);
    memset(second, 'a', 1024);
    return mem_format("10000;chunk-signature=%s\r\n%s\r\n400;chunk-signature=%s\r\n%s\r\n"
                      "0;chunk-signature=%s\r\n%s\r\n",
                      signatures[0], first, signatures[1], second, signatures[2], trailers);
}

TEST(the_examples_of_aws_are_right, .rows = ROWS(examples))
{
    scope(text_free) char *sent = example_of(examples[_i].signatures, examples[_i].trailers);

    for (size_t i = 0; i < PIECES; i++) {
        scope(buffer_fini) struct buffer got = {0};

        ck_assert_pstr_eq(feed_body(&examples[_i].row, sent, pieces[i], &got), NULL);
        ck_assert_uint_eq(got.len, 66560);
        ck_assert_uint_eq(strspn(buffer_text(&got), "a"), 66560);
    }
}

/* Change one byte in the data, then in the last signature. */
TEST(a_changed_byte_is_found, .rows = ROWS(examples))
{
    scope(text_free) char *sent = example_of(examples[_i].signatures, examples[_i].trailers);
    const size_t places[] = {100, 65536 + 200, strlen(sent) - 6};

    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        scope(buffer_fini) struct buffer got = {0};

        sent[places[i]]++;
        ck_assert_pstr_eq(feed_body(&examples[_i].row, sent, SENT_CHARS, &got),
                          "SignatureDoesNotMatch");
        ck_assert_uint_lt(got.len, 66560);
        sent[places[i]]--;
    }
}

/* Checksums of "123456789", the check input in CRC catalogs. */
static const char *const sums[][2] = {
    {"crc32", "y/Q5Jg=="},
    {"CRC32C", "4waSgw=="},
    {"crc64nvme", "rosUhgp5mIg="},
    {"sha1", "98O8HYCOBHMq32eZZczDTKeuNEE="},
    {"sha256", "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU="},
};

TEST(checksums_are_those_of_everybody, .rows = ROWS(sums))
{
    struct s3_checksum checksum = {0};

    ck_assert(s3_checksum_begin(&checksum, sums[_i][0]));
    s3_checksum_add(&checksum, (struct bytes){"1234", 4});
    s3_checksum_add(&checksum, (struct bytes){"56789", 5});
    ck_assert(s3_checksum_matches(&checksum, sums[_i][1]));
    s3_checksum_fini(&checksum);
}
