/*
 * A checksum after every value, because LMDB has none over its pages: the big-endian CRC-32C of the
 * database's number, the key and the value. A read detects a record that was changed or is under
 * the wrong key, but not a key that has been lost.
 */
#pragma once

#include "server/base/bytes.h"

enum { ENV_CHECKSUM_BYTES = 4 };

/* Write the value and its checksum to the space that LMDB has reserved. */
void env_checksum_put(uint8_t *to, size_t db, struct bytes key, struct bytes value);

/* Append the checksum to a value of `len` bytes that is already in place. */
void env_checksum_append(uint8_t *value, size_t len, size_t db, struct bytes key);

/* Verify and strip the checksum of a stored value. -EUCLEAN: it does not match. */
int env_checksum_verify(size_t db, struct bytes key, struct bytes stored, struct bytes *out);
