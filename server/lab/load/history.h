/*
 * Clients that write and read one value through the API, and the history of their operations.
 *
 * The value is a tag of the cluster `default`. Each client is a thread that sends each call to a
 * random manager, so calls also reach a deposed leader that does not know it yet.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/lab/layout.h"

struct history;

/* Start the clients. Borrows `layout` until history_free(). `start_ms` is time 0 on
 * CLOCK_MONOTONIC. The caller frees the result. */
struct history *history_new(const struct layout *layout, int64_t start_ms, uint64_t seed);

/* Stop the clients and remove the tag. */
void history_free(struct history *history);

/* Return whether the history so far is linearizable, and append the findings to `out`. A history
 * without both an acknowledged write and a read counts as not linearizable. */
bool history_is_linearizable(struct history *history, struct buffer *out);

/* Get the longest interval without an acknowledged write, from the start until now. Returns false
 * if no write was acknowledged. */
bool history_longest_gap(struct history *history, uint64_t *out_us);
