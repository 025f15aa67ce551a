#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/text.h"
#include "server/net/response_parser.h"
#include "tests/unit/cases.h"

static const struct {
    const char *description;
    const char *bytes;
    int result; /* 0, RESPONSE_PARTIAL or -EPROTO, after all bytes were parsed. */
    int status;
    bool keeps_alive;
} cases[] = {
    {"whole", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}", 0, 200, true},
    {"any case, any blanks", "HTTP/1.1 400 Bad\r\ncontent-length:  2\r\n\r\n{}", 0, 400, true},
    {"says close", "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}", 0, 200,
     false},
    {"old", "HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n{}", 0, 200, false},
    {"body not there yet", "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n{}", RESPONSE_PARTIAL, 200,
     true},
    {"head not there yet", "HTTP/1.1 200 OK\r\nContent-Le", RESPONSE_PARTIAL, 0, false},
    {"no length", "HTTP/1.1 200 OK\r\n\r\n{}", RESPONSE_PARTIAL, 200, false},
    {"more than its length", "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n{}", -EPROTO, 200, true},
    {"not HTTP", "SSH-2.0-OpenSSH\r\n\r\n", -EPROTO, 0, false},
    {"chunked", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", -EPROTO, 200, false},
    {"negative length", "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n", -EPROTO, 200, true},
    {"huge length", "HTTP/1.1 200 OK\r\nContent-Length: 99999999999999999999\r\n\r\n", -EPROTO, 200,
     true},
    {"no number", "HTTP/1.1 abc OK\r\n\r\n", -EPROTO, 0, false},
    {"an interim answer", "HTTP/1.1 100 Continue\r\n\r\n", RESPONSE_PARTIAL, 100, false},
    {"behind interim answers",
     "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nConnection: close\r\n\r\n"
     "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}",
     0, 200, true},
    {"another protocol", "HTTP/1.1 101 Switching Protocols\r\n\r\n", -EPROTO, 101, false},
    {"no content", "HTTP/1.1 204 No Content\r\n\r\n", 0, 204, true},
    {"not modified", "HTTP/1.1 304 Not Modified\r\nContent-Length: 2\r\n\r\n", 0, 304, true},
};

TEST(a_response_is_parsed_or_refused, .rows = ROWS(cases))
{
    scope(response_parser_fini) struct response_parser answer = {0};
    const char *bytes = cases[_i].bytes;

    ck_assert_msg(response_parser_feed(&answer, bytes, strlen(bytes)) == cases[_i].result, "%s",
                  cases[_i].description);
    if (cases[_i].result == 0) {
        ck_assert_int_eq(answer.status, cases[_i].status);
        ck_assert_msg(answer.keeps_alive == cases[_i].keeps_alive, "%s", cases[_i].description);
    }
}

#define CHUNKED "HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n"

static const struct {
    const char *bytes;
    int result;
    const char *body;
} chunked[] = {
    {CHUNKED "0\r\n\r\n", 0, ""},
    {"HTTP/1.1 103 Early Hints\r\n\r\n" CHUNKED "1\r\na\r\n0\r\n\r\n", 0, "a"},
    {CHUNKED "2\r\na\r\r\nA;x=y\r\n\r\n23456789\r\n0\r\nLast: word\r\n\r\n", 0, "a\r\r\n23456789"},
    {CHUNKED "2\r\nab\r\n0\r\n", RESPONSE_PARTIAL, "ab"},
    {CHUNKED "2\r\nabc\r\n", -EPROTO, "ab"},
    {CHUNKED "-2\r\n", -EPROTO, ""},
    {CHUNKED "fffffffffffffffff\r\n", -EPROTO, ""},
};

TEST(chunks_are_joined_for_a_caller_that_accepts_them, .rows = ROWS(chunked))
{
    const char *bytes = chunked[_i].bytes;
    const size_t steps[] = {1, strlen(bytes)};

    for (int i = 0; i < ROWS(steps); i++) {
        scope(response_parser_fini) struct response_parser answer = {.accepts_chunks = true};
        int r = RESPONSE_PARTIAL;

        for (size_t at = 0; at < strlen(bytes); at += steps[i]) {
            ck_assert_int_eq(r, RESPONSE_PARTIAL);
            r = response_parser_feed(&answer, bytes + at, steps[i]);
        }
        ck_assert_int_eq(r, chunked[_i].result);
        ck_assert_uint_eq(answer.body_len, strlen(chunked[_i].body));
        ck_assert_mem_eq(answer.bytes.base + answer.head_len, chunked[_i].body, answer.body_len);
    }
}

static void assert_body_of(const struct response_parser *answer, const char *response)
{
    const char *expected = strstr(response, "\r\n\r\n") + 4;
    struct bytes body = response_parser_body(answer);

    ck_assert_uint_eq(body.len, strlen(expected));
    ck_assert_mem_eq(body.base, expected, body.len);
}

TEST(it_does_not_matter_how_the_bytes_are_cut)
{
    scope(response_parser_fini) struct response_parser answer = {0};
    const char *bytes = cases[0].bytes;

    for (size_t i = 0; i < strlen(bytes); i++)
        ck_assert_int_eq(response_parser_feed(&answer, bytes + i, 1),
                         i + 1 < strlen(bytes) ? RESPONSE_PARTIAL : 0);
    assert_body_of(&answer, bytes);
}

TEST(the_end_completes_what_has_no_length_only)
{
    scope(response_parser_fini) struct response_parser open = {0};
    scope(response_parser_fini) struct response_parser counted = {0};
    scope(response_parser_fini) struct response_parser nothing = {0};

    response_parser_feed(&open, cases[6].bytes, strlen(cases[6].bytes));
    ck_assert_int_eq(response_parser_end(&open), 0);
    assert_body_of(&open, cases[6].bytes);
    response_parser_feed(&counted, cases[4].bytes, strlen(cases[4].bytes));
    ck_assert_int_eq(response_parser_end(&counted), -EPROTO);
    ck_assert_int_eq(response_parser_end(&nothing), -EPROTO);
}

TEST(an_endless_head_is_refused)
{
    scope(response_parser_fini) struct response_parser answer = {0};
    int r = RESPONSE_PARTIAL;
    size_t taken = 0;

    for (; r == RESPONSE_PARTIAL && taken < 2 * RESPONSE_PARSER_HEAD_MAX; taken += 10)
        r = response_parser_feed(&answer, "X-Y: abcd\n", 10);
    ck_assert_int_eq(r, -EPROTO);
    ck_assert_uint_le(taken, RESPONSE_PARSER_HEAD_MAX + 10);
}

TEST(endless_interim_responses_are_refused)
{
    static const char interim[] = "HTTP/1.1 102 Processing\r\n\r\n";
    scope(response_parser_fini) struct response_parser answer = {0};
    int r = RESPONSE_PARTIAL;

    for (size_t taken = 0; r == RESPONSE_PARTIAL && taken < RESPONSE_PARSER_HEAD_MAX * 2UL;
         taken += strlen(interim))
        r = response_parser_feed(&answer, interim, strlen(interim));
    ck_assert_int_eq(r, -EPROTO);
}

static const struct {
    const char *start;
    int status;
} status_lines[] = {
    {"HTTP/1.1 200 OK\r\n", 200},
    {"HTTP/1.0 404\n", 404},
    {"HTTP/1.1 503", 503},
    {"HTTP/2.0  204 From a careless server, with a long reason\r\n", 204},
    {"HTTP/1.1 20", 0},
    {"HTTP/1.1 2000 OK\r\n", 0},
    {"HTTP/1.1 -200 OK\r\n", 0},
    {"HTTP/1.1\r\n200", 0},
    {"SSH-2.0-OpenSSH\r\n", 0},
    {"", 0},
};

TEST(a_status_line_has_a_version_and_three_digits, .rows = ROWS(status_lines))
{
    ck_assert_int_eq(response_status(text_bytes(status_lines[_i].start)), status_lines[_i].status);
}

TEST(trailers_are_kept_apart_from_headers_and_body)
{
    static const char text[] = CHUNKED "6\r\n\r\nc: 3\r\n0\r\nA: 1\r\nb:2\r\n\r\n";
    scope(response_parser_fini) struct response_parser parser = {.accepts_chunks = true};

    ck_assert_int_eq(response_parser_feed(&parser, text, strlen(text)), 0);
    ck_assert_pstr_eq(response_parser_trailer(&parser, "a"), "1\r\nb:2\r\n");
    ck_assert_pstr_eq(response_parser_trailer(&parser, "b"), "2\r\n");
    ck_assert_ptr_null(response_parser_trailer(&parser, "c"));
    ck_assert_ptr_null(response_parser_header(&parser, "a"));
}

TEST(endless_trailers_are_refused)
{
    static const char start[] = CHUNKED "0\r\n", trailer[] = "a: 1\r\n";
    scope(response_parser_fini) struct response_parser parser = {.accepts_chunks = true};
    int r = response_parser_feed(&parser, start, strlen(start));

    for (size_t i = 0; i < RESPONSE_PARSER_HEAD_MAX && r == RESPONSE_PARTIAL; i++)
        r = response_parser_feed(&parser, trailer, strlen(trailer));
    ck_assert_int_eq(r, -EPROTO);
}
