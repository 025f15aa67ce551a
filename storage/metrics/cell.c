#include "storage/metrics/cell.h"

#include <errno.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/err.h"

enum { CRC_BYTES = 4 };

#define IS_SEALED 0x80000000u

size_t cell_length(const uint8_t head[CELL_HEAD_BYTES])
{
    return CELL_HEAD_BYTES + (size_t)(be32_get(head) & ~IS_SEALED);
}

void cell_append(struct keyring *keys, const char *aad, struct bytes payload, struct buffer *out)
{
    const struct bytes aad_bytes = {aad, strlen(aad)};
    struct sealer *sealer;

    be32_put(buffer_extend(out, CELL_HEAD_BYTES),
             (uint32_t)(payload.len + (keys ? SEAL_BYTES : CRC_BYTES)) | (keys ? IS_SEALED : 0));
    if (keys) {
        sealer = keyring_borrow_sealer(keys);
        sealer_seal_to(sealer, aad_bytes, payload, out);
        keyring_return_sealer(sealer);
    } else {
        buffer_append(out, payload.base, payload.len);
        be32_put(buffer_extend(out, CRC_BYTES),
                 crc32c(crc32c(0, aad_bytes.base, aad_bytes.len), payload.base, payload.len));
    }
}

static int unseal(struct keyring *keys, struct bytes aad_bytes, struct bytes sealed,
                  struct buffer *out)
{
    struct sealer *sealer;
    int r;

    if (!keys)
        return err_new(-ENOKEY);
    if (sealed.len < SEAL_BYTES)
        return err_new(-EUCLEAN);
    sealer = keyring_borrow_sealer(keys);
    r = sealer_unseal_to(sealer, aad_bytes, sealed, out);
    keyring_return_sealer(sealer);
    return err_up(r);
}

int cell_read(struct keyring *keys, const char *aad, struct bytes cell, struct buffer *out)
{
    const struct bytes aad_bytes = {aad, strlen(aad)};
    const uint8_t *from = (const uint8_t *)cell.base + CELL_HEAD_BYTES;
    size_t len;

    if (cell.len < CELL_HEAD_BYTES + CRC_BYTES || cell_length(cell.base) != cell.len)
        return err_new(-EUCLEAN);
    len = cell.len - CELL_HEAD_BYTES;
    if (be32_get(cell.base) & IS_SEALED)
        return err_up(unseal(keys, aad_bytes, (struct bytes){from, len}, out));
    len -= CRC_BYTES;
    if (crc32c(crc32c(0, aad_bytes.base, aad_bytes.len), from, len) != be32_get(from + len))
        return err_new(-EUCLEAN);
    buffer_append(out, from, len);
    return 0;
}
