#include "server/manager/features/audit/audit_lines.h"

#include <string.h>
#include <zstd.h>

#include "server/base/mem.h"
#include "server/base/must.h"

enum { GROUP_BYTES = 64 << 10, ZSTD_LEVEL = -1, ESCAPE = '\\', FLIP = 0x40 };

static const struct bytes aad = {"audit", 5};

/* Return the first such byte, or `end`. */
static const uint8_t *find(const uint8_t *at, const uint8_t *end, int byte)
{
    const uint8_t *found = memchr(at, byte, (size_t)(end - at));

    return found ? found : end;
}

/* ---- sealing */

static void append_escaped(struct bytes bytes, struct buffer *out)
{
    const uint8_t *at = bytes.base, *end = at + bytes.len;

    while (at < end) {
        const uint8_t *stop = find(at, find(at, end, '\n'), ESCAPE);

        buffer_append(out, at, (size_t)(stop - at));
        if (stop == end)
            break;
        buffer_append(out, (const uint8_t[]){ESCAPE, *stop ^ FLIP}, 2);
        at = stop + 1;
    }
}

static void compress_group(ZSTD_CCtx *zstd, struct bytes lines, struct buffer *out)
{
    const size_t bound = ZSTD_compressBound(lines.len);

    buffer_clear(out);
    out->len = ZSTD_compressCCtx(zstd, buffer_extend(out, bound), bound, lines.base, lines.len,
                                 ZSTD_LEVEL);
    must(!ZSTD_isError(out->len));
}

void audit_lines_seal(struct keyring *keys, struct bytes lines, struct buffer *out)
{
    const uint8_t *at = lines.base, *end = at + lines.len;
    struct sealer *sealer = keyring_borrow_sealer(keys);
    ZSTD_CCtx *zstd = ZSTD_createCCtx();
    scope(buffer_fini) struct buffer packed = {0}, sealed = {0};

    mem_must_have(zstd);
    while (at < end) {
        const uint8_t *last =
            end - at > GROUP_BYTES ? find(at + GROUP_BYTES, end - 1, '\n') : end - 1;

        compress_group(zstd, (struct bytes){at, (size_t)(last + 1 - at)}, &packed);
        buffer_clear(&sealed);
        sealer_seal_to(sealer, aad, buffer_bytes(&packed), &sealed);
        *buffer_extend(out, 1) = AUDIT_SEALED_MARK;
        append_escaped(buffer_bytes(&sealed), out);
        *buffer_extend(out, 1) = '\n';
        at = last + 1;
    }
    ZSTD_freeCCtx(zstd);
    keyring_return_sealer(sealer);
}

/* ---- opening */

static bool decompress_group(struct bytes packed, struct buffer *out)
{
    const unsigned long long len = ZSTD_getFrameContentSize(packed.base, packed.len);

    if (len >= ZSTD_CONTENTSIZE_ERROR)
        return false;
    if (ZSTD_decompress(buffer_extend(out, len), len, packed.base, packed.len) == len)
        return true;
    out->len -= len;
    return false;
}

static bool unseal(struct keyring *keys, const uint8_t *at, const uint8_t *end, struct buffer *out)
{
    struct sealer *sealer = keyring_borrow_sealer(keys);
    scope(buffer_fini) struct buffer sealed = {0}, packed = {0};
    int r;

    while (at < end) {
        const uint8_t *stop = find(at, end, ESCAPE);

        buffer_append(&sealed, at, (size_t)(stop - at));
        if (end - stop < 2)
            break;
        *buffer_extend(&sealed, 1) = stop[1] ^ FLIP;
        at = stop + 2;
    }
    r = sealer_unseal_to(sealer, aad, buffer_bytes(&sealed), &packed);
    keyring_return_sealer(sealer);
    return r == 0 && decompress_group(buffer_bytes(&packed), out);
}

size_t audit_lines_open(struct keyring *keys, struct bytes *stored, size_t enough_bytes,
                        struct buffer *out)
{
    const uint8_t *at = stored->base, *end = at + stored->len, *stop;
    size_t omitted = 0;

    for (; at < end && out->len < enough_bytes && (stop = find(at, end, '\n')) < end; at = stop + 1)
        if (*at == AUDIT_SEALED_MARK)
            omitted += !keys || !unseal(keys, at + 1, stop, out);
        else
            buffer_append(out, at, (size_t)(stop + 1 - at));
    *stored = (struct bytes){at, (size_t)(end - at)};
    return omitted;
}
