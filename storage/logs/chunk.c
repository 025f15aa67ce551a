#include "storage/logs/chunk.h"

#include <errno.h>
#include <string.h>
#include <zstd.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/logs/words.h"

static const char magic[8] = "CAISLOG1";

enum { LEVEL_FAST = 1, LEVEL_FINAL = 3 }; /* zstd compression levels. */

static void append_filter(const struct log_batch *lines, struct buffer *out)
{
    size_t len = word_filter_len(lines->text.len, lines->stream_count);
    uint8_t *filter = buffer_extend(out, len);

    memset(filter, 0, len);
    for (size_t i = 0; i < lines->count; i++)
        word_filter_add(filter, len, log_batch_text(lines, i));
    for (size_t i = 0; i < lines->stream_count; i++)
        word_filter_add_name(filter, len, lines->streams[i].name);
}

/* The header's 32-bit numbers, as stored from NUMBERS_AT on. */
enum { NUMBERS = 8, NUMBERS_AT = 32, SUM_AT = CHUNK_HEAD_BYTES - 4 };

#define HAS_DELETIONS 1u
#define SEALED        2u
#define DELTA_ENCODED 4u
#define HAS_TRIGRAMS  8u

static void put_head(const struct chunk_head *head, uint8_t *to)
{
    const uint32_t flags =
        (head->has_deletions ? HAS_DELETIONS : 0u) | (head->is_sealed ? SEALED : 0u) |
        (head->is_delta_encoded ? DELTA_ENCODED : 0u) | (head->has_trigrams ? HAS_TRIGRAMS : 0u);
    const uint32_t numbers[NUMBERS] = {
        head->lines,     head->filter_len,  head->streams_len, head->streams_plain,
        head->lines_len, head->lines_plain, head->crc,         flags};

    memset(to, 0, CHUNK_HEAD_BYTES);
    memcpy(to, magic, sizeof magic);
    be64_put(to + 8, head->group);
    be64_put(to + 16, head->oldest_ms);
    be64_put(to + 24, head->newest_ms);
    for (size_t i = 0; i < NUMBERS; i++)
        be32_put(to + NUMBERS_AT + 4 * i, numbers[i]);
    be32_put(to + SUM_AT, crc32c(0, to, SUM_AT));
}

int chunk_read_head(const uint8_t *from, struct chunk_head *out)
{
    uint32_t numbers[NUMBERS];

    if (memcmp(from, magic, sizeof magic) != 0 ||
        be32_get(from + SUM_AT) != crc32c(0, from, SUM_AT))
        return err_new(-EUCLEAN);
    for (size_t i = 0; i < NUMBERS; i++) {
        numbers[i] = be32_get(from + NUMBERS_AT + 4 * i);
        if (i > 0 && i < 6 && numbers[i] > CHUNK_MAX_BYTES)
            return err_new(-EUCLEAN);
    }
    *out = (struct chunk_head){be64_get(from + 8),
                               be64_get(from + 16),
                               be64_get(from + 24),
                               numbers[0],
                               numbers[1],
                               numbers[2],
                               numbers[3],
                               numbers[4],
                               numbers[5],
                               numbers[6],
                               (numbers[7] & HAS_DELETIONS) != 0,
                               (numbers[7] & SEALED) != 0,
                               (numbers[7] & DELTA_ENCODED) != 0,
                               (numbers[7] & HAS_TRIGRAMS) != 0};
    return 0;
}

/* ---- parts */

enum part { FILTER, STREAMS, LINES };

struct aad {
    uint8_t bytes[9];
};

static struct aad aad_of(uint64_t group, enum part part)
{
    struct aad aad;

    be64_put(aad.bytes, group);
    aad.bytes[8] = (uint8_t)part;
    return aad;
}

/* Seal what was appended from `at` on, and return its length. */
static uint32_t end_part(uint64_t group, enum part part, size_t at, struct keyring *keys,
                         struct buffer *out)
{
    const struct aad aad = aad_of(group, part);
    scope(buffer_fini) struct buffer text = {0};
    struct sealer *sealer;

    if (keys && out->len > at) {
        buffer_append(&text, out->base + at, out->len - at);
        out->len = at;
        sealer = keyring_borrow_sealer(keys);
        sealer_seal_to(sealer, (struct bytes){&aad, sizeof aad},
                       (struct bytes){text.base, text.len}, out);
        keyring_return_sealer(sealer);
    }
    return (uint32_t)(out->len - at);
}

static int read_part(const struct chunk_head *head, enum part part, struct bytes text,
                     struct keyring *keys, struct buffer *out)
{
    const struct aad aad = aad_of(head->group, part);
    struct sealer *sealer;
    int r;

    if (!head->is_sealed || text.len == 0) {
        buffer_append(out, text.base, text.len);
        return 0;
    }
    if (!keys)
        return err_new(-ENOKEY);
    sealer = keyring_borrow_sealer(keys);
    r = text.len < SEAL_BYTES
            ? err_new(-EUCLEAN)
            : sealer_unseal_to(sealer, (struct bytes){&aad, sizeof aad}, text, out);
    keyring_return_sealer(sealer);
    return err_up(r);
}

/* ---- writing */

/* Append the compressed data, and return its uncompressed length. */
static uint32_t compress(const struct buffer *plain, int level, struct buffer *out)
{
    size_t bound = ZSTD_compressBound(plain->len);
    size_t len = ZSTD_compress(buffer_extend(out, bound), bound, plain->base, plain->len, level);

    must(!ZSTD_isError(len));
    out->len -= bound - len;
    return (uint32_t)plain->len;
}

void chunk_append(uint64_t group, const struct log_batch *lines, bool is_final,
                  struct keyring *keys, struct buffer *out)
{
    scope(buffer_fini) struct buffer streams = {0}, plain = {0};
    struct chunk_head head = {.group = group,
                              .oldest_ms = lines->oldest_ms,
                              .newest_ms = lines->newest_ms,
                              .lines = (uint32_t)lines->count,
                              .is_sealed = keys != NULL,
                              .is_delta_encoded = true,
                              .has_trigrams = is_final};
    size_t at = out->len, body;
    int level = is_final ? LEVEL_FINAL : LEVEL_FAST;

    buffer_extend(out, CHUNK_HEAD_BYTES);
    body = out->len;
    if (is_final)
        append_filter(lines, out);
    head.filter_len = end_part(group, FILTER, body, keys, out);
    log_batch_pack_streams(lines, &streams);
    log_batch_pack(lines, &plain);
    head.streams_plain = compress(&streams, level, out);
    head.streams_len = end_part(group, STREAMS, body + head.filter_len, keys, out);
    head.lines_plain = compress(&plain, level, out);
    head.lines_len = end_part(group, LINES, body + head.filter_len + head.streams_len, keys, out);
    head.crc = crc32c(0, out->base + body, out->len - body);
    for (size_t i = 0; i < lines->stream_count; i++)
        head.has_deletions |= lines->streams[i].deleted_ms > 0;
    put_head(&head, out->base + at);
}

/* ---- reading */

/* Append the streams or the lines, decrypted and decompressed. */
static int decompress(const struct chunk_head *head, enum part part, struct bytes packed,
                      struct keyring *keys, struct buffer *out)
{
    scope(buffer_fini) struct buffer unsealed = {0};
    uint32_t len = part == STREAMS ? head->streams_plain : head->lines_plain;

    if (head->is_sealed) {
        int r = read_part(head, part, packed, keys, &unsealed);

        if (r < 0)
            return err_up(r);
        packed = (struct bytes){unsealed.base, unsealed.len};
    }
    return ZSTD_decompress(buffer_extend(out, len), len, packed.base, packed.len) == len
               ? 0
               : err_new(-EUCLEAN);
}

int chunk_read_filter(const struct chunk_head *head, struct bytes body, struct keyring *keys,
                      struct buffer *out)
{
    if (body.len < head->filter_len)
        return err_new(-EUCLEAN);
    return err_up(read_part(head, FILTER, (struct bytes){body.base, head->filter_len}, keys, out));
}

int chunk_read_streams(const struct chunk_head *head, struct bytes body, struct keyring *keys,
                       struct log_batch *out)
{
    scope(buffer_fini) struct buffer plain = {0};
    const struct bytes part = {(const char *)body.base + head->filter_len, head->streams_len};
    int r = body.len < (size_t)head->filter_len + head->streams_len ? err_new(-EUCLEAN) : 0;

    if (r == 0)
        r = decompress(head, STREAMS, part, keys, &plain);
    return r < 0 ? err_up(r)
                 : err_up(log_batch_unpack_streams((struct bytes){plain.base, plain.len}, out));
}

static void clear_lines(struct chunk_lines *lines)
{
    lines->lines.items = NULL;
    lines->lines.text = (struct buffer){0};
    log_batch_fini(&lines->lines);
    buffer_clear(&lines->plain);
}

void chunk_lines_fini(struct chunk_lines *lines)
{
    clear_lines(lines);
    buffer_fini(&lines->plain);
}

int chunk_read_lines(const struct chunk_head *head, struct bytes body, struct keyring *keys,
                     struct chunk_lines *out)
{
    const struct bytes part = {(const char *)body.base + head->filter_len + head->streams_len,
                               head->lines_len};
    int r;

    clear_lines(out);
    if (body.len != chunk_body_len(head) || crc32c(0, body.base, body.len) != head->crc)
        return err_new(-EUCLEAN);
    r = chunk_read_streams(head, body, keys, &out->lines);
    if (r == 0)
        r = decompress(head, LINES, part, keys, &out->plain);
    out->lines.oldest_ms = head->oldest_ms;
    out->lines.newest_ms = head->newest_ms;
    return r < 0 ? err_up(r)
                 : err_up(log_batch_view(&out->plain, head->is_delta_encoded, &out->lines));
}
