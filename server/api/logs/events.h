/*
 * Log event queries: how each manager evaluates them, and how the managers' results are merged.
 * Pure.
 *
 * Events are ordered by time, then by id. A page starts after the last event of the previous page,
 * whatever has arrived since, and the token identifies that event.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/logs.pb-c.h"
#include "server/api/render.h"
#include "storage/logs/lines.h"

enum {
    EVENTS_PAGE = 10000,
    EVENTS_PAGE_BYTES = 1 << 20, /* Limit for one manager's reply. */
    EVENT_TOKEN_TEXT = 52,
};

/* A GetLogEvents or FilterLogEvents query. Borrows from the request. */
struct events_query {
    const char *stream; /* A single stream, or NULL to use `prefix` and `names`. */
    /* Streams with this prefix, or with one of `names`. All streams if neither is set. */
    const char *prefix;
    char *const *names;
    size_t name_count;
    uint64_t from_ms, until_ms; /* Both inclusive. */
    bool backward;              /* Return the last matching events rather than the first. */
    bool has_position;          /* Only events after `position`, or before it if `backward`. */
    struct log_line position;
    size_t limit;
};

/* Build a query from a request. Return false if its token is invalid. */
bool events_query_from_get(const Logs__GetLogEventsRequest *request, struct events_query *out);
bool events_query_from_filter(const Logs__FilterLogEventsRequest *request,
                              struct events_query *out);

/* The range of a PutLogEvents batch, which is in time order, that gets stored. It excludes events
 * older than two weeks or than the group's retention, and events in the future. */
struct events_span {
    size_t from, until; /* Indexes; `until` is exclusive. */
    Logs__RejectedLogEventsInfo rejected;
};

/* Compute the range to store. Return false if any events are rejected. */
bool events_to_store(const Logs__PutLogEventsRequest *request, uint64_t now_ms,
                     uint32_t retention_days, struct events_span *out);

bool events_match_stream(const struct events_query *query, const char *name);
bool events_match_position(const struct events_query *query, const struct log_line *line);

/* Format a token: "f/" for the events after `line`, or "b/" for those before it. */
void event_token(char direction, const struct log_line *line, char out[EVENT_TOKEN_TEXT]);

/* The managers' results, merged into one page. */
struct events_found {
    const Logs__FoundLine **lines; /* Borrowed from the findings. */
    size_t count;
    bool more;
    struct log_line end; /* If `more`, where the page ends, which may be after its last line. */
    bool gave_up;        /* A manager gave up with lines still unread. */
    bool known;          /* At least one manager knows the stream. */
    size_t answered;     /* The number of managers that replied. */
};

void events_merge(const struct render *render, const struct events_query *query,
                  struct events_found *out);
void events_found_fini(struct events_found *found);

struct log_line event_position(const Logs__FoundLine *line);
