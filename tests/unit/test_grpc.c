#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/rpc.h"
#include "server/base/endian.h"
#include "server/net/grpc/grpc.h"
#include "tests/unit/cases.h"

static struct bytes text(const char *s)
{
    return (struct bytes){s, strlen(s)};
}

static const struct {
    const char *text;
    bool is_valid;
    uint64_t ms;
} timeouts[] = {
    {"1S", true, 1000},
    {"250m", true, 250},
    {"2M", true, 120000},
    {"1H", true, 3600000},
    {"99999999H", true, 99999999ull * 3600000},
    {"1u", true, 1}, /* Rounded up, so that a call gets at least the time it requested. */
    {"1001u", true, 2},
    {"1000000n", true, 1},
    {"0m", true, 0},
    {"", false, 0},
    {"m", false, 0},
    {"1", false, 0},
    {"-1m", false, 0},
    {"1.5S", false, 0},
    {"100000000m", false, 0}, /* Nine digits. */
    {"1s", false, 0},
};

TEST(a_timeout_is_read_or_refused, .rows = ROWS(timeouts))
{
    uint64_t ms = 0;
    bool is_valid = grpc_timeout_parse(text(timeouts[_i].text), &ms);

    ck_assert_msg(is_valid == timeouts[_i].is_valid, "%s", timeouts[_i].text);
    ck_assert_uint_eq(ms, timeouts[_i].ms);
}

TEST(a_sent_timeout_is_never_shorter_than_requested)
{
    const uint64_t requested[] = {1, 999, 1000, 99999999, 100000000, 123456789, 3000000000};
    char sent[GRPC_TIMEOUT_TEXT];
    uint64_t ms;

    for (size_t i = 0; i < sizeof requested / sizeof *requested; i++) {
        grpc_timeout_format(requested[i], sent);
        ck_assert(grpc_timeout_parse(text(sent), &ms));
        ck_assert_uint_ge(ms, requested[i]);
        ck_assert_uint_le(ms, requested[i] + 1000);
    }
    grpc_timeout_format(UINT64_MAX, sent);
    ck_assert_str_eq(sent, "99999999S");
}

static const struct {
    const char *plain;
    const char *wire;
} texts[] = {
    {"", ""},
    {"plain, with spaces", "plain, with spaces"},
    {"100%", "100%25"},
    {"two\nlines", "two%0Alines"},
    {"caf\xc3\xa9", "caf%C3%A9"},
};

TEST(a_text_survives_the_wire, .rows = ROWS(texts))
{
    scope(buffer_fini) struct buffer wire = {0}, plain = {0};

    grpc_text_encode(&wire, texts[_i].plain);
    ck_assert_str_eq(buffer_text(&wire), texts[_i].wire);
    grpc_text_decode(&plain, text(texts[_i].wire));
    ck_assert_str_eq(buffer_text(&plain), texts[_i].plain);
}

TEST(a_malformed_message_is_kept_undecoded_and_truncated)
{
    scope(buffer_fini) struct buffer plain = {0}, large = {0};
    static char wire[3 * GRPC_TEXT_MAX];

    grpc_text_decode(&plain, text("%zz %4 % a%00b %e9"));
    ck_assert_str_eq(buffer_text(&plain), "%zz %4 % a?b \xe9");
    memset(wire, 'x', sizeof wire);
    grpc_text_decode(&large, (struct bytes){wire, sizeof wire});
    ck_assert_uint_eq(large.len, GRPC_TEXT_MAX);
}

TEST(content_types)
{
    ck_assert(grpc_content_type_is_supported(text("application/grpc")));
    ck_assert(grpc_content_type_is_supported(text("application/grpc+proto")));
    ck_assert(grpc_content_type_is_supported(text("application/grpc;x=y")));
    ck_assert(!grpc_content_type_is_supported(text("application/grpc+json")));
    ck_assert(!grpc_content_type_is_supported(text("application/grpc-web")));
    ck_assert(!grpc_content_type_is_supported(text("application/json")));
    ck_assert(!grpc_content_type_is_supported(text("")));
}

TEST(statuses)
{
    ck_assert_str_eq(grpc_status_name(GRPC_UNAVAILABLE), "UNAVAILABLE");
    ck_assert_str_eq(grpc_status_name(99), "UNKNOWN");
    ck_assert_int_eq(grpc_status_parse(text("0")), GRPC_OK);
    ck_assert_int_eq(grpc_status_parse(text("16")), GRPC_UNAUTHENTICATED);
    ck_assert_int_eq(grpc_status_parse(text("17")), GRPC_UNKNOWN);
    ck_assert_int_eq(grpc_status_parse(text("")), GRPC_UNKNOWN);
    ck_assert_int_eq(grpc_status_parse(text("0x")), GRPC_UNKNOWN);
    ck_assert_int_eq(grpc_status_from_http(503), GRPC_UNAVAILABLE);
    ck_assert_int_eq(grpc_status_from_http(404), GRPC_UNIMPLEMENTED);
    ck_assert_int_eq(grpc_status_from_http(0), GRPC_UNKNOWN);
}

TEST(a_message_may_be_cut_anywhere)
{
    scope(buffer_fini) struct buffer sent = {0};

    grpc_message_append(&sent, text("hello"));
    for (size_t cut = 0; cut <= sent.len; cut++) {
        scope(grpc_message_fini) struct grpc_message message = {0};
        struct bytes got;

        ck_assert_int_eq(grpc_message_feed(&message, (struct bytes){sent.base, cut}), 0);
        ck_assert(grpc_message_is_complete(&message, &got) == (cut == sent.len));
        ck_assert_int_eq(
            grpc_message_feed(&message, (struct bytes){sent.base + cut, sent.len - cut}), 0);
        ck_assert(grpc_message_is_complete(&message, &got));
        ck_assert_uint_eq(got.len, 5);
        ck_assert_mem_eq(got.base, "hello", 5);
    }
}

TEST(compressed_oversized_and_second_messages_are_distinguished)
{
    scope(grpc_message_fini) struct grpc_message compressed = {0}, large = {0}, twice = {0};
    uint8_t head[GRPC_HEAD] = {0};
    struct bytes got;

    ck_assert_int_eq(grpc_message_feed(&compressed, text("\1")), GRPC_MESSAGE_COMPRESSED);
    be32_put(head + 1, LIMIT_RPC_BYTES + 1);
    ck_assert_int_eq(grpc_message_feed(&large, (struct bytes){head, sizeof head}),
                     GRPC_MESSAGE_TOO_LARGE);
    be32_put(head + 1, 0);
    ck_assert_int_eq(grpc_message_feed(&twice, (struct bytes){head, sizeof head}), 0);
    ck_assert(grpc_message_is_complete(&twice, &got));
    ck_assert_int_eq(grpc_message_feed(&twice, (struct bytes){head, 1}), GRPC_MESSAGE_SECOND);
    ck_assert(!grpc_message_is_complete(&twice, &got));
}
