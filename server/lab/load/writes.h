/*
 * Compares the writes that a sample store acknowledged with the keys that it holds. Pure.
 */
#pragma once

#include "server/base/bytes.h"
#include "server/lab/load/load_stats.h"

struct writes_check {
    size_t acknowledged;
    size_t missing;
    uint64_t first_us, last_us; /* When the earliest and the latest missing write were due. */
};

/* `stats` comes from a load with this first_key (load.h). `keys` has one key per line. */
struct writes_check writes_check(const struct load_stats *stats, uint64_t first_key,
                                 struct bytes keys);
