/*
 * Packs the sets of one metric column by column, for storage and for transfer between managers.
 *
 * Numbers with few decimals are stored as integers: a common base, and then just enough bits for
 * the difference from the previous or the smallest number. Others are stored as the bytes that
 * differ from the previous number. A constant column takes a few bytes, however long it is. So a
 * steady metric sampled every ten seconds takes one to two bytes per sample.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "storage/metrics/set.h"

enum {
    COLUMN_SETS_MAX = 1 << 17, /* Further sets are not packed. */
    SET_BUCKETS_MAX = 1 << 16, /* Limit per set when reading. */
};

void columns_append(const struct metric_sets *sets, struct buffer *out);

/* Append the unpacked sets. Returns false if the data is not from columns_append(); earlier
 * contents of `out` stay. Safe for any input. */
bool columns_read(struct bytes packed, struct metric_sets *out);

/* ---- encodings shared with other modules */

/* A read cursor over packed data. */
struct packed {
    const uint8_t *at, *end;
    bool is_bad; /* The data was truncated or invalid. */
};

/* Return a cursor at the start of the bytes, whose base may be NULL if there are none. */
static inline struct packed packed_of(struct bytes bytes)
{
    const uint8_t *at = bytes.base ? bytes.base : "";

    return (struct packed){.at = at, .end = at + bytes.len};
}

void pack_number(uint64_t number, struct buffer *out); /* A varint of 1 to 10 bytes. */
uint64_t unpack_number(struct packed *packed);
/* Zigzag encoding, for signed numbers near 0. */
void pack_signed(int64_t number, struct buffer *out);
int64_t unpack_signed(struct packed *packed);
/* Any double; one with few decimals takes few bytes. Unpacking never yields NaN or infinity. */
void pack_real(double number, struct buffer *out);
double unpack_real(struct packed *packed);
/* The buckets of a set. */
void pack_buckets(const struct metric_set *set, struct buffer *out);
void unpack_buckets(struct packed *packed, struct metric_set *out);
