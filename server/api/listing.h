/*
 * Pages of ARNs, for listings that walk records by their sequence numbers.
 */
#pragma once

#include "server/api/render.h"

/* A page of ARNs that is being filled. */
struct listing {
    struct render *render;
    char name[64];    /* Names the listing in its tokens. */
    uint64_t after;   /* Where it begins. */
    size_t max;       /* Entries a page. */
    size_t looked_at; /* Records so far, fitting or not. */
    uint64_t last;    /* Sequence number of the last of them. */
    bool more;        /* The walk stopped before the end. */
    char **arns;      /* Room for max; the response's from the start. */
    size_t *n_arns;
};

/* Begin a page of operation `action` within a cluster (seq 0: of everything). */
int listing_begin(struct listing *listing, struct render *render, const char *action,
                  uint64_t cluster_seq, const char *next_token, int32_t max);
/* May another record be looked at? No: the walk must stop before it. A page may also end before
 * it is full, so that a filter that fits little does not make a long transaction. */
bool listing_goes_on(struct listing *listing);
/* The record was looked at; arn (takes) is NULL if it does not fit what was asked for. */
void listing_add(struct listing *listing, uint64_t seq, char *arn);
/* nextToken, or NULL on the last page. Gives. */
char *listing_token(const struct listing *listing);
