/*
 * Parses an HTTP/1.1 response piece by piece, without I/O: bytes in, status and body out.
 *
 * Enough for our own managers and proxies in front of them: the body ends by its length or with the
 * connection. Chunked bodies are refused unless the caller asks for them. Interim answers, such as
 * 100 and 103, are passed over.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "proto/base/bytes.h"

enum {
    ANSWER_HEAD_MAX = 16 << 10,
    ANSWER_BODY_MAX = 32 << 20, /* A page of a hundred tasks is far smaller. */
};

enum answer_outcome {
    ANSWER_PARTIAL = 1, /* More bytes are needed. */
};

/* What a chunked body goes on with. */
enum answer_chunks { CHUNKS_NONE, CHUNKS_SIZE, CHUNKS_DATA, CHUNKS_TRAILER };

/* All zeroes is an empty answer. */
struct answer {
    bool takes_chunks; /* Set by the caller. The body is decoded in place. */
    bool drops_body;   /* Set by the caller. The body is not kept, and may have any length. */
    struct buffer bytes;
    size_t interim_len; /* Of the interim answers, which are not among the bytes. */
    size_t head_len;    /* 0: the head is incomplete. */
    size_t body_len;
    bool until_end;   /* There is no length: the body ends with the connection. */
    bool keeps_alive; /* The connection can be used again. */
    int status;
    enum answer_chunks chunks;
    size_t chunk_left;
};

/* Add received bytes. Returns 0 when the answer is complete, ANSWER_PARTIAL, or -EPROTO. */
int answer_take(struct answer *answer, const void *base, size_t len);

/* The connection has ended. Returns 0 if the answer is complete, else -EPROTO. */
int answer_end(struct answer *answer);

/* The value of a header of a complete head. It ends with "\r"; NULL: there is none. Borrowed. */
const char *answer_header(const struct answer *answer, const char *name);

/* Parse the body of a complete answer as JSON; -EPROTO if it is invalid. Gives. */
int answer_json(const struct answer *answer, json_t **out);

void answer_fini(struct answer *answer);

static inline void answer_fini_scoped(struct answer *answer)
{
    answer_fini(answer);
}
