/*
 * A lenient parser that splits PEM files into their blocks.
 *
 * It accepts any line ending, a byte-order mark, indented lines, a missing final newline, and any
 * text around the blocks. The contents of a block are not checked.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

enum { PEM_BLOCKS_MAX = 20 };

struct pem_block {
    char *label; /* The text after BEGIN, such as "CERTIFICATE". */
    unsigned char *der;
    size_t len;
    bool is_encrypted;
};

struct pem_blocks {
    struct pem_block at[PEM_BLOCKS_MAX];
    size_t count;
};

/* Return NULL, or a static error message without a subject that suggests a fix: "is not PEM ...".
 * Release `out` with pem_blocks_fini(), even on failure. */
const char *pem_blocks_read(struct bytes text, struct pem_blocks *out);

/* Wipe and free the blocks, which may contain a private key. */
void pem_blocks_fini(struct pem_blocks *blocks);

/* Append the block as PEM, without surrounding text. */
void pem_block_print(const struct pem_block *block, struct buffer *out);

static inline void pem_blocks_fini_scoped(struct pem_blocks *blocks)
{
    pem_blocks_fini(blocks);
}
