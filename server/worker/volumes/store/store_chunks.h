/*
 * The chunks of a btrfs file system on one device: the ranges that it has given to data or to
 * metadata. btrfs reports the positions of files as logical addresses, which a chunk maps to the
 * device.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct store_chunk {
    uint64_t logical, physical, bytes;
    bool is_data;
};

typedef int store_chunk_visitor(void *context, const struct store_chunk *chunk);

/* Call `each` for the chunks of the file system of `fd`, until it fails. Needs root. Returns 0 or
 * -errno. */
int store_chunks_each(int fd, store_chunk_visitor *each, void *context);
