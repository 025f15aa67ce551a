#include "server/manager/http/unzip.h"

#include <zlib.h>

#include "server/base/mem.h"

enum { PIECE = 16384, GZIP_ONLY = 16, WINDOW_BITS = 15 };

/* Decompress up to the limit plus one byte, which reveals that the limit is exceeded. */
static int inflate_piece(z_stream *stream, size_t max_bytes, struct buffer *out)
{
    size_t space = max_bytes + 1 - out->len < PIECE ? max_bytes + 1 - out->len : PIECE;
    int r;

    stream->next_out = buffer_extend(out, space);
    stream->avail_out = (uInt)space;
    r = inflate(stream, Z_NO_FLUSH);
    out->len -= stream->avail_out;
    return r;
}

static int inflate_all(z_stream *stream, size_t max_bytes, struct buffer *out)
{
    int r = Z_OK;

    while (r == Z_OK && out->len <= max_bytes)
        r = inflate_piece(stream, max_bytes, out);
    if (out->len > max_bytes)
        return UNZIP_TOO_LARGE;
    return r == Z_STREAM_END && stream->avail_in == 0 ? 0 : UNZIP_MALFORMED;
}

int unzip(struct bytes zipped, size_t max_bytes, struct buffer *out)
{
    scope(buffer_fini) struct buffer output = {0};
    z_stream stream = {.next_in = (uint8_t *)(uintptr_t)zipped.base, .avail_in = (uInt)zipped.len};
    int r;

    if (inflateInit2(&stream, WINDOW_BITS + GZIP_ONLY) != Z_OK)
        mem_must_have(NULL); /* It only fails when out of memory. */
    r = inflate_all(&stream, max_bytes, &output);
    inflateEnd(&stream);
    if (r == 0)
        buffer_append(out, output.base, output.len);
    return r;
}
