#include "server/net/response_parser.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "server/base/err.h"
#include "server/base/number.h"
#include "server/base/text.h"

int response_status(struct bytes start)
{
    char line[32] = "", code[5];

    if (start.len > 0)
        memcpy(line, start.base, MIN(start.len, sizeof line - 1));
    return sscanf(line, "HTTP/%*1[0-9].%*1[0-9]%*[ \t]%4[0-9]", code) == 1 && strlen(code) == 3
               ? (int)number_prefix(code)
               : 0;
}

bool response_is_interim(int status)
{
    return status >= 100 && status < 200 && status != 101;
}

/* Return a header's value, which runs to the end of its line, or NULL if it is absent. */
static const char *header(const char *head, const char *name)
{
    size_t len = strlen(name);

    for (const char *line = strstr(head, "\r\n"); line; line = strstr(line, "\r\n")) {
        line += 2;
        if (strncasecmp(line, name, len) == 0 && line[len] == ':')
            return line + len + 1 + strspn(line + len + 1, " \t");
    }
    return NULL;
}

static bool starts_with_nocase(const char *value, const char *word)
{
    return value && strncasecmp(value, word, strlen(word)) == 0;
}

static size_t body_max(const struct response_parser *parser)
{
    return parser->drops_body ? SIZE_MAX / 2 : RESPONSE_PARSER_BODY_MAX;
}

static int read_length(struct response_parser *parser, const char *text)
{
    const char *end = number_scan(text, 0, body_max(parser), &parser->body_len);

    return end && *end == '\r' ? 0 : err_new(-EPROTO);
}

static int read_head(struct response_parser *parser, const char *head)
{
    const char *length = header(head, "Content-Length");
    const char *coding = header(head, "Transfer-Encoding");

    parser->status = response_status(text_bytes(head));
    if (response_is_interim(parser->status))
        return 0;
    if (parser->status < 200 || parser->status > 599)
        return err_new(-EPROTO);
    parser->keeps_alive =
        head[7] == '1' && !starts_with_nocase(header(head, "Connection"), "close");
    if (parser->status == 204 || parser->status == 304)
        return 0; /* These have no body, whatever their headers say (RFC 9112, 6.3). */
    if (coding && !(parser->accepts_chunks && starts_with_nocase(coding, "chunked\r")))
        return err_new(-EPROTO);
    if (coding) {
        parser->chunks = CHUNKS_SIZE;
        return 0;
    }
    if (length)
        return err_up(read_length(parser, length));
    parser->until_close = true;
    parser->keeps_alive = false;
    return 0;
}

static int find_head(struct response_parser *parser)
{
    char *end =
        parser->bytes.len > 0 ? memmem(parser->bytes.base, parser->bytes.len, "\r\n\r\n", 4) : NULL;
    int r;

    if (!end)
        return parser->bytes.len > RESPONSE_PARSER_HEAD_MAX ? err_new(-EPROTO) : RESPONSE_PARTIAL;
    if (memchr(parser->bytes.base, '\0', (size_t)(end - (char *)parser->bytes.base)))
        return err_new(-EPROTO);
    end[2] = '\0'; /* NUL-terminate the head. Its lines keep their "\r\n". */
    r = read_head(parser, (const char *)parser->bytes.base);
    if (r < 0)
        return err_up(r);
    parser->head_len = (size_t)(end + 4 - (char *)parser->bytes.base);
    return 0;
}

static int find_final_head(struct response_parser *parser)
{
    int r;

    while ((r = find_head(parser)) == 0 && response_is_interim(parser->status)) {
        parser->interim_len += parser->head_len;
        parser->bytes.len -= parser->head_len;
        memmove(parser->bytes.base, parser->bytes.base + parser->head_len, parser->bytes.len);
        parser->head_len = 0;
        if (parser->interim_len > RESPONSE_PARSER_HEAD_MAX)
            return err_new(-EPROTO);
    }
    return r < 0 ? err_up(r) : r;
}

/* Store a trailer, or the empty line after the last, in the form that header() reads. */
static int read_trailer(struct response_parser *parser, const char *line, size_t len)
{
    if (parser->trailers.len + len > RESPONSE_PARSER_HEAD_MAX)
        return err_new(-EPROTO);
    buffer_append_format(&parser->trailers, "\r\n%.*s", (int)len, line);
    return len == 0 ? 0 : RESPONSE_PARTIAL;
}

/* Handle a "\r\n"-terminated line between chunks. Returns the same as response_parser_feed(). */
static int read_chunk_line(struct response_parser *parser, const char *line, size_t len)
{
    unsigned long long size;

    if (parser->chunks == CHUNKS_TRAILER)
        return read_trailer(parser, line, len);
    if (parser->chunks == CHUNKS_DATA) {
        parser->chunks = CHUNKS_SIZE;
        return len == 0 ? RESPONSE_PARTIAL : err_new(-EPROTO);
    }
    size = isxdigit((unsigned char)*line) ? strtoull(line, NULL, 16) : UINT64_MAX;
    if (size > body_max(parser) - parser->body_len)
        return err_new(-EPROTO);
    parser->chunk_left = (size_t)size;
    parser->chunks = size > 0 ? CHUNKS_DATA : CHUNKS_TRAILER;
    return RESPONSE_PARTIAL;
}

/* Append the received chunk data to the body, and keep any incomplete line after it. */
static int decode_chunks(struct response_parser *parser)
{
    char *body = (char *)parser->bytes.base + parser->head_len;
    char *at = body + parser->body_len, *end = (char *)parser->bytes.base + parser->bytes.len;
    int r = RESPONSE_PARTIAL;

    while (r == RESPONSE_PARTIAL) {
        size_t len =
            parser->chunk_left < (size_t)(end - at) ? parser->chunk_left : (size_t)(end - at);
        char *line_end;

        memmove(body + parser->body_len, at, len);
        parser->body_len += len;
        parser->chunk_left -= len;
        at += len;
        line_end = memmem(at, (size_t)(end - at), "\r\n", 2);
        if (!line_end)
            break;
        r = read_chunk_line(parser, at, (size_t)(line_end - at));
        at = line_end + 2;
    }
    memmove(body + parser->body_len, at, (size_t)(end - at));
    parser->bytes.len = parser->head_len + parser->body_len + (size_t)(end - at);
    return r == RESPONSE_PARTIAL && end - at > RESPONSE_PARSER_HEAD_MAX ? err_new(-EPROTO) : r;
}

/* Discard the part of the body received so far, as if the body started now. */
static void drop_body(struct response_parser *parser)
{
    char *body = (char *)parser->bytes.base + parser->head_len;
    size_t after_head = parser->bytes.len - parser->head_len;
    size_t len = parser->chunks != CHUNKS_NONE ? parser->body_len : after_head;

    memmove(body, body + len, after_head - len);
    parser->bytes.len -= len;
    if (!parser->until_close)
        parser->body_len -= len;
}

int response_parser_feed(struct response_parser *parser, const void *base, size_t len)
{
    if (parser->drops_body && parser->head_len > 0)
        drop_body(parser);
    buffer_append(&parser->bytes, base, len);
    if (parser->head_len == 0) {
        int r = find_final_head(parser);

        if (r != 0)
            return r < 0 ? err_up(r) : RESPONSE_PARTIAL;
    }
    if (parser->chunks != CHUNKS_NONE)
        return decode_chunks(parser);
    len = parser->bytes.len - parser->head_len;
    if (parser->until_close)
        return len > RESPONSE_PARSER_BODY_MAX ? err_new(-EPROTO) : RESPONSE_PARTIAL;
    if (len > parser->body_len)
        return err_new(-EPROTO);
    return len < parser->body_len ? RESPONSE_PARTIAL : 0;
}

int response_parser_end(struct response_parser *parser)
{
    if (parser->head_len == 0 || !parser->until_close)
        return err_new(-EPROTO);
    parser->body_len = parser->bytes.len - parser->head_len;
    return 0;
}

const char *response_parser_header(const struct response_parser *parser, const char *name)
{
    return header((const char *)parser->bytes.base, name);
}

const char *response_parser_trailer(struct response_parser *parser, const char *name)
{
    return header(buffer_text(&parser->trailers), name);
}

struct bytes response_parser_body(const struct response_parser *parser)
{
    return (struct bytes){parser->bytes.base + parser->head_len, parser->body_len};
}

void response_parser_fini(struct response_parser *parser)
{
    buffer_fini(&parser->bytes);
    buffer_fini(&parser->trailers);
    *parser = (struct response_parser){0};
}
