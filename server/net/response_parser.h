/*
 * Incremental HTTP/1.1 response parser without I/O: bytes in, status and body out.
 *
 * It supports what managers and the proxies in front of them send: a body ends at its
 * Content-Length or when the connection closes. Chunked bodies are refused unless the caller
 * enables them. Interim responses, such as 100 and 103, are skipped.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/bytes.h"

enum {
    RESPONSE_PARSER_HEAD_MAX = 16 << 10,
    RESPONSE_PARSER_BODY_MAX = 32 << 20, /* A page of a hundred tasks is far smaller. */
};

enum response_parser_outcome {
    RESPONSE_PARTIAL = 1, /* More bytes are needed. */
};

/* What comes next in a chunked body. */
enum response_chunk_state { CHUNKS_NONE, CHUNKS_SIZE, CHUNKS_DATA, CHUNKS_TRAILER };

/* Initialize with zeroes. */
struct response_parser {
    bool
        accepts_chunks; /* Set by the caller to accept a chunked body, which is decoded in place. */
    bool drops_body;    /* Set by the caller to discard the body, which may then have any length. */
    struct buffer bytes;
    size_t interim_len; /* Total length of the interim responses, which are not kept in `bytes`. */
    size_t head_len;    /* 0 while the head is incomplete. */
    size_t body_len;
    bool until_close; /* There is no Content-Length, so the body ends when the connection closes. */
    bool keeps_alive; /* The connection can be reused. */
    int status;
    enum response_chunk_state chunks;
    size_t chunk_left;
    struct buffer trailers;
};

/* Return the code of a response that starts like "HTTP/1.1 200", or else 0. What follows the code
 * is not checked, so this also suits servers whose responses the parser would refuse. */
int response_status(struct bytes start);

/* Return whether another response follows one with this code. After 101, another protocol does. */
bool response_is_interim(int status);

/* Feed received bytes. Return 0 when the response is complete, RESPONSE_PARTIAL, or -EPROTO. */
int response_parser_feed(struct response_parser *parser, const void *base, size_t len);

/* Signal that the connection has closed. Return 0 if the response is complete, otherwise
 * -EPROTO. */
int response_parser_end(struct response_parser *parser);

/* Return a header's value, terminated by "\r", or NULL if it is absent. The head must be complete.
 * The result points into the parser's buffer. */
const char *response_parser_header(const struct response_parser *parser, const char *name);

/* The same for a trailer of a chunked body. The response must be complete. */
const char *response_parser_trailer(struct response_parser *parser, const char *name);

/* Return the body of a complete response. It points into the parser's buffer. */
struct bytes response_parser_body(const struct response_parser *parser);

void response_parser_fini(struct response_parser *parser);

static inline void response_parser_fini_scoped(struct response_parser *parser)
{
    response_parser_fini(parser);
}
