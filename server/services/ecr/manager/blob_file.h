/*
 * The open file of a blob, which is read and written at any offset of its plain content.
 *
 * An encrypted file consists of blocks of 48 KiB, of which only the last may be shorter. Each is
 * sealed (storage/env/seal.h) with the blob's name and its own number as associated data.
 */
#pragma once

#include "storage/env/seal.h"

/* A name is a hash of the repository's name, a hyphen, and the digits of the blob's digest. */
enum { BLOB_NAME_CHARS = 32 + 1 + 64, BLOB_BLOCK_BYTES = 48 << 10 };

struct blob_name {
    char text[BLOB_NAME_CHARS + 1];
};

struct blob_file {
    int fd;               /* -1 if it is not open. */
    struct keyring *keys; /* Borrowed. NULL if the file is plain. */
    struct blob_name name;
};

#define BLOB_FILE_CLOSED ((struct blob_file){.fd = -1})

uint64_t blob_file_size(const struct blob_file *file);

/* Append `len` bytes from `offset`, or fewer if the content ends first. -EUCLEAN: it is damaged. */
int blob_file_read(const struct blob_file *file, uint64_t offset, size_t len, struct buffer *out);

/* Write at an offset that is not beyond the end. If `is_last`, the content then ends there. */
int blob_file_write(const struct blob_file *file, uint64_t offset, struct bytes data, bool is_last);

void blob_file_close(struct blob_file *file);

static inline void blob_file_close_scoped(struct blob_file *file)
{
    blob_file_close(file);
}
