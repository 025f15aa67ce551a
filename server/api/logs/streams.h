/*
 * Log stream listings: how each manager evaluates them, and how the managers' results are merged.
 * Pure.
 */
#pragma once

#include <stdbool.h>

#include "proto/logs.pb-c.h"
#include "storage/logs/lines.h"

enum { STREAMS_PAGE = 50 };

struct streams_query {
    const char *prefix; /* Borrowed. "" matches all streams. */
    bool by_time;       /* Sort by last event time rather than by name. */
    bool descending;
    bool has_position; /* Only streams after `position`. */
    uint64_t position_ms;
    char position[LOG_STREAM_CHARS + 1];
    size_t limit;
};

/* Build a query from a request. Return false if its token is invalid. */
bool streams_query_of(const Logs__DescribeLogStreamsRequest *request, struct streams_query *out);

/* Return the token that continues after `last`. The caller frees it. */
char *streams_token(const struct streams_query *query, const struct log_stream_entry *last);

/* Return whether the stream was created or written to since it was last deleted. */
bool log_stream_is_live(const struct log_stream_entry *stream);

/* Select and sort the matching streams of `known`. *out is an array of pointers into it, which the
 * caller frees. Return the count, at most limit + 1. */
size_t streams_select(const struct streams_query *query, const struct log_batch *known,
                      const struct log_stream_entry ***out);
