/*
 * Encrypts the lines of an audit trail. Several records are compressed with zstd, which costs less
 * than writing them, and sealed (storage/env/seal.h) into one line that starts with "!". So a torn
 * write costs only that line, and a file may have lines of both kinds. Within it, a newline or
 * backslash is written as a backslash and that byte XOR 0x40. Thread-safe.
 */
#pragma once

#include "storage/env/seal.h"

#define AUDIT_SEALED_MARK '!'

/* Append the encrypted form of complete lines. */
void audit_lines_seal(struct keyring *keys, struct bytes lines, struct buffer *out);

/* Append complete lines from the start of `stored` in plain text, until `out` has `enough_bytes`,
 * and advance `stored`. `keys` may be NULL. Returns the number of lines that were omitted, because
 * they could not be decrypted. */
size_t audit_lines_open(struct keyring *keys, struct bytes *stored, size_t enough_bytes,
                        struct buffer *out);
