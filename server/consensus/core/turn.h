/*
 * The core as dispatch, planning and members see it. They run on its thread, read the state of the
 * turn, and act by proposing commands (proposals.h) and by the functions below.
 */
#pragma once

#include "server/consensus/core/core.h"
#include "server/consensus/core/proposals.h"
#include "server/consensus/raft/raft_node.h"

struct view;

/* Only the core changes these fields. */
struct turn {
    uint64_t now_ms;  /* Monotonic. */
    uint64_t wall_ms; /* Since the epoch. */
    struct txn *txn;  /* Between turns: the applied but uncommitted changes, or NULL. */
    /* A full disk makes both NULL, and they are then replaced, so do not store them. */
    struct raft_node *raft;
    struct view *view;
    /* Raft's term, and whether this manager is a ready leader, as the core last checked them. */
    uint64_t term;
    bool ready;
    bool upgrading; /* It would be ready, but the cluster's level must rise first (core_level.h). */
};

/* Hold a frame until the turn's commit. Copies `frame`. */
void core_hold(struct core *core, uint64_t to, const Peer__PeerFrame *frame);
/* Respond to a worker's call after the commit. Takes ownership of `response`. */
void core_answer_rpc(struct core *core, struct rpc *rpc, ProtobufCMessage *response);
