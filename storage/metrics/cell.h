/*
 * A cell is a framed record in a file. Its `u32` header holds the length, whose highest bit means
 * encrypted. The payload follows, either with a CRC-32C or sealed. Reads detect damage.
 */
#pragma once

#include "server/base/bytes.h"
#include "storage/env/seal.h"

enum {
    CELL_HEAD_BYTES = 4,
    CELL_MAX_BYTES = 256 << 20, /* A longer cell is treated as damaged. */
};

/* Return the total length of a cell with this header, including the header. */
size_t cell_length(const uint8_t head[CELL_HEAD_BYTES]);

/* Append a cell, encrypted unless `keys` is NULL. `aad` identifies what it belongs to, such as its
 * file's name, and must be the same when reading. */
void cell_append(struct keyring *keys, const char *aad, struct bytes payload, struct buffer *out);

/* Append a cell's payload to `out`. -EUCLEAN: it is damaged, or `aad` differs. -ENOKEY: its key is
 * missing. */
int cell_read(struct keyring *keys, const char *aad, struct bytes cell, struct buffer *out);
