/*
 * Searches one manager's audit records for events.
 *
 * A record is one line: a JSON object in CloudTrail's format that starts with its eventID. The id
 * is a version 7 UUID (RFC 9562), which contains the time in milliseconds. So ids sort by time, and
 * most lines are skipped without being parsed.
 *
 *     lookup_begin(&lookup, request);
 *     for each file that lookup_wants(), for each of its lines:
 *         lookup_add_line(&lookup, line);
 *     lookup_end(&lookup, response);
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cloudtrail.pb-c.h"
#include "server/api/kit/merged_page.h"
#include "server/base/bytes.h"

enum {
    LOOKUP_EVENTS_MAX = 50,   /* Maximum events per response, as in AWS. */
    LOOKUP_BYTES = 512 << 10, /* Approximate limit on the records in one manager's response. */
    LOOKUP_ATTRIBUTES = 8,    /* Maximum per request; equals the number of attribute keys. */
    EVENT_ID_CHARS = 36,
};

/* The prefix of every record. */
#define RECORD_HEAD "{\"eventID\":\""

/* Generate the id for an event at time `ms`. `random` is a lower-case version 4 UUID that supplies
 * the remaining digits. */
void event_id_generate(uint64_t ms, const char *random, char out[EVENT_ID_CHARS + 1]);

bool event_id_is_valid(const char *text); /* Returns false for NULL. */

/* Get a record's time, in milliseconds since 1970. Return false if the line is not a record. */
bool record_time(struct bytes line, uint64_t *out_ms);

struct lookup {
    const Cloudtrail__LookupEventsRequest *request;
    uint64_t from_ms, to_ms;
    struct merged_page page; /* Of events, by id, newest first. */
};

/* Borrows `request`, which must have been validated, until lookup_end(). */
void lookup_begin(struct lookup *lookup, const Cloudtrail__LookupEventsRequest *request);

/* Return whether records in this time range could be part of the result. */
bool lookup_wants(const struct lookup *lookup, uint64_t oldest_ms, uint64_t newest_ms);

/* Process one line. Lines may come in any order; those that are not records are skipped. */
void lookup_add_line(struct lookup *lookup, struct bytes line);

/* Fill a response that has no events yet. Sets next_token if there are more. */
void lookup_end(struct lookup *lookup, Cloudtrail__LookupEventsResponse *response);

/* Start the page that a validated request asks for. */
void lookup_page_open(struct merged_page *page, const Cloudtrail__LookupEventsRequest *request);
bool lookup_token_is_valid(const char *token);
