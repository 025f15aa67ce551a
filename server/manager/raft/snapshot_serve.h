/*
 * Serves snapshots of our state to other managers (snapshot_fetch.h): chunk by chunk, each snapshot
 * from a picture (a read transaction) of its own, for as long as it is asked for. Part of the core.
 */
#pragma once

#include "proto/limits/consensus.h"
#include "proto/peer.pb-c.h"

struct core;
struct snapshot_reader;

/* A snapshot that a peer is fetching. */
struct served {
    uint64_t peer;  /* 0: none. */
    uint64_t image; /* A random id: chunks of two snapshots must not be mixed. */
    struct snapshot_reader *reader;
    uint64_t used_ms;
};

/* One for each manager there can be. */
struct snapshot_serve {
    struct served to[LIMIT_MANAGERS];
};

/* In the turn: a peer asks for its next chunk, or the first of a new snapshot. */
void snapshot_serve_answer(struct core *core, uint64_t from, const Peer__ImageGet *get);

/* Let Raft's node keep the entries behind the oldest snapshot that is being fetched, which would be
 * of no use without them. Call it again when the node was reopened. */
void snapshot_serve_hold_log(struct core *core);

/* End snapshots that nobody has asked for in a while: an open picture makes the file grow. */
void snapshot_serve_end_idle(struct core *core);
uint64_t snapshot_serve_deadline(const struct core *core);

void snapshot_serve_fini(struct snapshot_serve *serve);
