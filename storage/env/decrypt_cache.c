#include "storage/env/decrypt_cache.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/mem.h"
#include "storage/env/seal.h"

enum {
    SLOTS = 1024,
    PLAINTEXT_MAX = 2048,
    HEAD_BYTES = 16,
    TAG_BYTES = SEAL_BYTES - HEAD_BYTES,
};

struct slot {
    uint8_t head[HEAD_BYTES];
    uint8_t tag[TAG_BYTES];
    uint32_t aad_len, plaintext_len;
    uint32_t capacity;
    uint8_t *data; /* The associated data followed by the plaintext; NULL: empty slot. */
};

struct decrypt_cache {
    struct slot slots[SLOTS];
};

struct decrypt_cache *decrypt_cache_new(void)
{
    return mem_new(struct decrypt_cache);
}

void decrypt_cache_free(struct decrypt_cache *decrypt_cache)
{
    if (!decrypt_cache)
        return;
    for (size_t i = 0; i < SLOTS; i++)
        free(decrypt_cache->slots[i].data);
    free(decrypt_cache);
}

/* Index by the value's counter, the last part of the header, so that recent values do not
 * collide. */
static size_t slot_of(struct bytes sealed)
{
    return be32_get((const uint8_t *)sealed.base + HEAD_BYTES - 4) % SLOTS;
}

static const uint8_t *tag_of(struct bytes sealed)
{
    return (const uint8_t *)sealed.base + sealed.len - TAG_BYTES;
}

void decrypt_cache_put(struct decrypt_cache *decrypt_cache, struct bytes aad, struct bytes sealed,
                       struct bytes plaintext)
{
    struct slot *slot = &decrypt_cache->slots[slot_of(sealed)];
    size_t len = aad.len + plaintext.len;

    if (plaintext.len > PLAINTEXT_MAX)
        return;
    if (len > slot->capacity) {
        slot->data = mem_resize(slot->data, len, 1);
        slot->capacity = (uint32_t)len;
    }
    memcpy(slot->head, sealed.base, HEAD_BYTES);
    memcpy(slot->tag, tag_of(sealed), TAG_BYTES);
    memcpy(slot->data, aad.base, aad.len);
    memcpy(slot->data + aad.len, plaintext.base, plaintext.len);
    slot->aad_len = (uint32_t)aad.len;
    slot->plaintext_len = (uint32_t)plaintext.len;
}

bool decrypt_cache_find(const struct decrypt_cache *decrypt_cache, struct bytes aad,
                        struct bytes sealed, struct buffer *out)
{
    const struct slot *slot = &decrypt_cache->slots[slot_of(sealed)];

    if (!slot->data || memcmp(slot->head, sealed.base, HEAD_BYTES) != 0 ||
        memcmp(slot->tag, tag_of(sealed), TAG_BYTES) != 0 || slot->aad_len != aad.len ||
        memcmp(slot->data, aad.base, aad.len) != 0 ||
        slot->plaintext_len != sealed.len - SEAL_BYTES)
        return false;
    buffer_append(out, slot->data + aad.len, slot->plaintext_len);
    return true;
}
