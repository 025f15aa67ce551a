/*
 * The leader's copy of the network map, from which it sends each worker its part without reading a
 * table. It reads the table `network_change`, and retains older changes than that table. A new
 * leader builds it from the tables, and can continue from any version that `network_change` has.
 */
#pragma once

#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_cohorts.h"

/* A packed Map that has only the layout or one peer, and the change that last affected it. */
struct map_piece {
    struct buffer packed;
    uint64_t number;
    bool is_gone; /* A peer that is in `peers_gone`. */
};

/* Initialize to all zeroes. */
struct map_index {
    uint64_t number;    /* The last change that it includes. */
    uint64_t *times_ms; /* The times of the changes up to that one. */
    size_t time_count;
    struct map_piece layout, *peers;
    uint64_t *peer_seqs; /* Sorted. */
    size_t peer_count;
    uint64_t peers_number; /* The last change of any peer. */
    struct cohorts cohorts;
    uint64_t loaded_seq; /* The members up to this one have been read. */
    bool is_loaded;
};

enum { MAP_INDEX_LOADING = 1 };

/* Catch up with the tables. A new index reads `step_count`
 * members in each call, and returns MAP_INDEX_LOADING until it has all. A failure empties the
 * index. */
int map_index_update(struct map_index *index, struct txn *txn, size_t step_count);

/* Empty the index. It may be used again. */
void map_index_fini(struct map_index *index);

/* ---- parts of a loaded index (map_part.c) */

enum {
    MAP_PART_MEMBERS_MAX = 250000, /* A response widens a scope by at most so many tasks. */
};

/* A worker's request. The scopes are borrowed, and must be valid. */
struct map_part {
    uint64_t worker_seq;
    const Network__Version *known; /* May be NULL. */
    const Network__Scope *wanted;
};

enum map_news {
    MAP_NEWS_NONE,
    MAP_NEWS_PEERS, /* Only other workers' peers have changed. */
    MAP_NEWS_MEMBERS,
    MAP_NEWS_URGENT, /* Rules, the worker's own peer, or a wider scope. */
};

enum map_news map_part_news(struct map_index *index, const struct map_part *part);

/* Return whether the response would be a delta. */
bool map_part_is_known(const struct map_index *index, const struct map_part *part);

/* Append the packed response. Returns false if a wanted key selects too many tasks ever to be
 * sent. */
bool map_part_pack(struct map_index *index, const struct map_part *part, struct buffer *out);

/* Append a packed map. Concatenated maps unpack as one. */
void map_pack(const Network__Map *map, struct buffer *out);
