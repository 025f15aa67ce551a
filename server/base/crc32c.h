/*
 * CRC-32C (Castagnoli, RFC 3720 B.4), to detect bytes changed by a disk or on the wire.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Compute the checksum of len bytes. Start with crc 0, and pass the previous result to continue
 * with more bytes. */
uint32_t crc32c(uint32_t crc, const void *base, size_t len);
