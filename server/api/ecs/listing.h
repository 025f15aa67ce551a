/*
 * Builds pages of ARNs, for listings that iterate over records by sequence number.
 */
#pragma once

#include "server/api/render.h"

/* A page of ARNs that is being filled. */
struct listing {
    struct render *render;
    char name[64];  /* Identifies the listing in its tokens. */
    uint64_t after; /* The page starts after this seq. */
    size_t max;     /* Entries per page. */
    size_t scanned; /* Records scanned so far, matching or not. */
    uint64_t last;  /* Seq of the last scanned record. */
    bool more;      /* The scan stopped before the end. */
    char **arns;    /* Capacity for `max` entries; owned by the response from the start. */
    size_t *n_arns;
};

/* Start a page of operation `action` within a cluster (seq 0: all clusters). */
int listing_begin(struct listing *listing, struct render *render, const char *action,
                  uint64_t cluster_seq, const char *next_token, int32_t max);
/* Return whether another record may be scanned; if not, the scan must stop before it. A page may
 * end before it is full, so that a selective filter does not cause a long transaction. */
bool listing_can_continue(struct listing *listing);
/* Record that a record was scanned. `arn` is NULL if it does not match the request. Takes ownership
 * of `arn`. */
void listing_add(struct listing *listing, uint64_t seq, char *arn);
/* Return nextToken, or NULL on the last page. The caller frees the result. */
char *listing_token(const struct listing *listing);
