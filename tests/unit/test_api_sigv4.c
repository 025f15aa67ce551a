#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/sigv4/sigv4.h"
#include "tests/unit/cases.h"

#define HEX   "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define SCOPE "AKIDEXAMPLE/20260801/us-east-1/ecs/aws4_request"
#define GOOD                                                                                       \
    "AWS4-HMAC-SHA256 Credential=" SCOPE                                                           \
    ", SignedHeaders=content-type;host;x-amz-date;x-amz-target, Signature=" HEX

static void check_part(struct bytes part, const char *text)
{
    ck_assert_uint_eq(part.len, strlen(text));
    ck_assert_mem_eq(part.base, text, part.len);
}

TEST(a_header_of_the_sdk_comes_apart)
{
    char error[SIGV4_WHY_CHARS];
    struct sigv4 parts;

    ck_assert_int_eq(sigv4_parse(GOOD, "20260801T000000Z", &parts, error), 0);
    check_part(parts.access_key, "AKIDEXAMPLE");
    check_part(parts.date, "20260801");
    check_part(parts.region, "us-east-1");
    check_part(parts.service, "ecs");
    check_part(parts.signed_headers, "content-type;host;x-amz-date;x-amz-target");
    check_part(parts.signature, HEX);
}

TEST(a_missing_header_is_distinguished_from_a_bad_one)
{
    char error[SIGV4_WHY_CHARS];
    struct sigv4 parts;

    ck_assert_int_eq(sigv4_parse(NULL, "20260801T000000Z", &parts, error), SIGV4_MISSING);
    ck_assert_int_eq(sigv4_parse("", "20260801T000000Z", &parts, error), SIGV4_INCOMPLETE);
}

/* Invalid headers, each with a substring of the expected error message. */
static const struct {
    const char *header;
    const char *date;
    const char *error;
} bad[] = {
    {"Basic dXNlcjpwYXNz", "d", "Unsupported AWS 'algorithm': 'Basic'"},
    {"AWS4-HMAC-SHA256", "d", "requires 'Credential' parameter"},
    {"AWS4-HMAC-SHA256 Credential=" SCOPE, "d", "requires 'Signature' parameter"},
    {"AWS4-HMAC-SHA256 Credential=" SCOPE ",Signature=" HEX, "d", "requires 'SignedHeaders'"},
    {"AWS4-HMAC-SHA256 ,,=,==,Credential", "d", "requires 'Credential' parameter"},
    {GOOD, NULL, "either a 'X-Amz-Date' or a 'Date' header"},
    {"AWS4-HMAC-SHA256 Credential=AKID, SignedHeaders=host, Signature=" HEX, "d", "got 'AKID'"},
    {"AWS4-HMAC-SHA256 Credential=a/20260801/r/ecs/aws4_request/x, SignedHeaders=h, Signature=" HEX,
     "d", "exactly 5"},
    {"AWS4-HMAC-SHA256 Credential=a/2026/r/ecs/aws4_request, SignedHeaders=h, Signature=" HEX, "d",
     "exactly 5"},
    {"AWS4-HMAC-SHA256 Credential=a//r/ecs/aws4_request, SignedHeaders=h, Signature=" HEX, "d",
     "exactly 5"},
    {"AWS4-HMAC-SHA256 Credential=" SCOPE ", SignedHeaders=h, Signature=abc", "d",
     "64 hexadecimal digits"},
};

TEST(an_incomplete_authorization_header_is_refused_with_the_reason, .rows = ROWS(bad))
{
    char error[SIGV4_WHY_CHARS] = "";
    struct sigv4 parts;

    ck_assert_int_eq(sigv4_parse(bad[_i].header, bad[_i].date, &parts, error), SIGV4_INCOMPLETE);
    ck_assert_msg(strstr(error, bad[_i].error) != NULL, "'%s' lacks '%s'", error, bad[_i].error);
}
