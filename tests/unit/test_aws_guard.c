/* Tests how a lab's relay recognizes connections to AWS. */
#include <check.h>
#include <openssl/ssl.h>
#include <string.h>

#include "server/lab/network/processes/aws_guard.h"
#include "tests/unit/cases.h"

/* Return after how many bytes the guard refuses, if it gets `step` at a time; or 0. */
static size_t refused_after(struct bytes bytes, size_t step)
{
    struct aws_guard guard = {0};
    size_t at = 0;
    bool is_refused = false;

    while (at < bytes.len && !is_refused) {
        const size_t len = step < bytes.len - at ? step : bytes.len - at;

        is_refused = aws_guard_inspect(&guard, (struct bytes){(const char *)bytes.base + at, len});
        at += len;
    }
    aws_guard_fini(&guard);
    return is_refused ? at : 0;
}

static const struct {
    const char *reason, *text;
    bool is_refused;
} requests[] = {
    {"an API", "POST / HTTP/1.1\r\nA: b\r\nhost:sqs.us-east-1.amazonaws.com:80\r\n\r\n", true},
    {"through a proxy", "CONNECT sts.amazonaws.com:443 HTTP/1.0\r\n\r\n", true},
    {"a longer name", "GET / HTTP/1.1\r\nHost: s3.amazonaws.com.example\r\n\r\n", false},
    {"a download", "GET / HTTP/1.1\r\nHost: checkip.amazonaws.com\r\n\r\n", false},
    {"a body", "PUT / HTTP/1.1\r\nHost: a\r\n\r\n\nHost: s3.amazonaws.com\r\n", false},
    {"another protocol", "SET a\r\nHost: s3.amazonaws.com\r\n", false},
    {"a broken ClientHello", "\x16\x03\x01\xff\xff\x01\xff\xff\xff", false},
};

TEST(a_request_is_refused_by_its_host, .rows = ROWS(requests))
{
    const struct bytes bytes = {requests[_i].text, strlen(requests[_i].text)};

    ck_assert_int_eq(refused_after(bytes, 1) > 0, requests[_i].is_refused);
    ck_assert_int_eq(refused_after(bytes, bytes.len) > 0, requests[_i].is_refused);
}

static const struct {
    const char *reason, *name;
    bool is_refused;
} hellos[] = {
    {"an API", "ecs.eu-west-1.api.aws", true},
    {"a longer name", "s3.amazonaws.com.example", false},
    {"no name", NULL, false},
};

TEST(a_handshake_is_refused_by_its_server_name, .rows = ROWS(hellos))
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *client = SSL_new(context);
    BIO *sent = BIO_new(BIO_s_mem());
    struct bytes hello;
    char *base;

    SSL_set_bio(client, BIO_new(BIO_s_mem()), sent);
    SSL_set_tlsext_host_name(client, hellos[_i].name);
    SSL_connect(client);
    hello.len = (size_t)BIO_get_mem_data(sent, &base);
    hello.base = base;
    ck_assert_uint_gt(hello.len, 100);
    ck_assert_int_eq(refused_after(hello, 1) > 0, hellos[_i].is_refused);
    ck_assert_int_eq(refused_after(hello, hello.len) > 0, hellos[_i].is_refused);
    SSL_free(client);
    SSL_CTX_free(context);
}
