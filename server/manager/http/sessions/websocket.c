#include "server/manager/http/sessions/websocket.h"

#include <openssl/sha.h>
#include <string.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum opcode { CONTINUATION = 0, TEXT = 1, BINARY = 2, PING = 9, PONG = 10 };
enum { FINAL = 0x80, MASKED = 0x80, LENGTH_16 = 126, MASK_BYTES = 4 };

struct frame {
    unsigned opcode; /* With the reserved bits. */
    bool is_final;
    struct bytes payload;
};

void websocket_accept(const char *key, struct buffer *out)
{
    scope(text_free) char *text = mem_format("%s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
    uint8_t digest[SHA_DIGEST_LENGTH];

    SHA1((const uint8_t *)text, strlen(text), digest);
    base64_append((struct bytes){digest, sizeof digest}, out);
}

static void append_frame(enum opcode opcode, struct bytes payload, struct buffer *out)
{
    bool is_short = payload.len < LENGTH_16;
    const uint8_t head[] = {(uint8_t)(FINAL | opcode), is_short ? (uint8_t)payload.len : LENGTH_16,
                            (uint8_t)(payload.len >> 8), (uint8_t)payload.len};

    must(payload.len <= WEBSOCKET_MAX_BYTES);
    buffer_append(out, head, is_short ? 2 : 4);
    buffer_append(out, payload.base, payload.len);
}

void websocket_append(struct bytes message, struct buffer *out)
{
    append_frame(BINARY, message, out);
}

static int next_frame(struct websocket *websocket, struct frame *out)
{
    size_t left = websocket->in.len - websocket->at, head = 2 + MASK_BYTES, len;
    uint8_t *at;

    if (left < head)
        return WEBSOCKET_PARTIAL;
    at = websocket->in.base + websocket->at;
    len = at[1] & 0x7fU;
    if (!(at[1] & MASKED) || len > LENGTH_16)
        return WEBSOCKET_CLOSED;
    if (len == LENGTH_16) {
        len = (size_t)at[2] << 8 | at[3];
        head += 2;
    }
    if (left < head + len)
        return WEBSOCKET_PARTIAL;
    for (size_t i = 0; i < len; i++)
        at[head + i] ^= at[head - MASK_BYTES + i % MASK_BYTES];
    websocket->at += head + len;
    *out = (struct frame){at[0] & 0x7fU, at[0] & FINAL, {at + head, len}};
    return 0;
}

static bool add_fragment(struct websocket *websocket, const struct frame *frame)
{
    if (frame->opcode > BINARY || (frame->opcode == CONTINUATION) != websocket->is_fragmented)
        return false;
    if (!websocket->is_fragmented)
        buffer_clear(&websocket->message);
    buffer_append(&websocket->message, frame->payload.base, frame->payload.len);
    websocket->is_fragmented = !frame->is_final;
    return websocket->message.len <= WEBSOCKET_MAX_BYTES;
}

int websocket_next(struct websocket *websocket, struct buffer *replies, struct bytes *out)
{
    struct frame frame;
    int r;

    while ((r = next_frame(websocket, &frame)) == 0) {
        if (frame.opcode == PING)
            append_frame(PONG, frame.payload, replies);
        if (frame.opcode == PING || frame.opcode == PONG)
            continue;
        if (!add_fragment(websocket, &frame))
            return WEBSOCKET_CLOSED;
        if (frame.is_final) {
            *out = (struct bytes){websocket->message.base, websocket->message.len};
            return 0;
        }
    }
    if (websocket->at > 0)
        buffer_consume(&websocket->in, websocket->at);
    websocket->at = 0;
    return r;
}

void websocket_fini(struct websocket *websocket)
{
    buffer_fini(&websocket->in);
    buffer_fini(&websocket->message);
}
