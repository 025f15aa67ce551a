#include "storage/env/env_checksum.h"

#include <errno.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/err.h"

static uint32_t checksum_of(size_t db, struct bytes key, struct bytes value)
{
    uint8_t number = (uint8_t)db;
    uint32_t crc = crc32c(crc32c(0, &number, 1), key.base, key.len);

    return value.len > 0 ? crc32c(crc, value.base, value.len) : crc;
}

void env_checksum_put(uint8_t *to, size_t db, struct bytes key, struct bytes value)
{
    if (value.len > 0)
        memcpy(to, value.base, value.len);
    be32_put(to + value.len, checksum_of(db, key, value));
}

void env_checksum_append(uint8_t *value, size_t len, size_t db, struct bytes key)
{
    be32_put(value + len, checksum_of(db, key, (struct bytes){value, len}));
}

int env_checksum_verify(size_t db, struct bytes key, struct bytes stored, struct bytes *out)
{
    struct bytes value = {stored.base, stored.len - ENV_CHECKSUM_BYTES};

    if (stored.len < ENV_CHECKSUM_BYTES ||
        be32_get((const uint8_t *)stored.base + value.len) != checksum_of(db, key, value))
        return err_new(-EUCLEAN);
    *out = value;
    return 0;
}
