/*
 * struct core, and the functions by which the files of this directory call each other. Dispatch,
 * planning and members run within the turn too, but see only turn.h. All other code uses core.h.
 */
#pragma once

#include <pthread.h>

#include "proto/limits/consensus.h"
#include "proto/limits/names.h"
#include "scheduler/view/view.h"
#include "server/api/state/apply.h"
#include "server/base/list.h"
#include "server/base/rng.h"
#include "server/consensus/core/calls.h"
#include "server/consensus/core/core.h"
#include "server/consensus/core/core_clock.h"
#include "server/consensus/core/core_fatal.h"
#include "server/consensus/core/core_level.h"
#include "server/consensus/core/core_space.h"
#include "server/consensus/core/forward.h"
#include "server/consensus/core/inbox.h"
#include "server/consensus/core/lead_timers.h"
#include "server/consensus/core/outbox.h"
#include "server/consensus/core/polls.h"
#include "server/consensus/core/proposals.h"
#include "server/consensus/core/turn.h"
#include "server/consensus/members/membership.h"
#include "server/consensus/raft/raft_node.h"
#include "server/consensus/raft/snapshot_serve.h"
#include "server/manager/certificates/manager_certificates.h"
#include "server/manager/dispatch/dispatch.h"
#include "server/manager/planning/planning.h"
#include "server/manager/planning/view_feed.h"

struct snapshot_fetch;

struct core {
    struct core_config config;
    struct snapshot_fetch *snapshot_fetch; /* State for fetching a snapshot from another manager. */
    struct snapshot_serve serving;         /* State for serving snapshots to other managers. */
    struct rng rng;
    bool stopped;

    struct inbox inbox;   /* Calls from other threads. */
    struct outbox outbox; /* Frames to send after the commit. */

    /* Input from other managers (core_frames.c). */
    struct list frames;                  /* Received frames, in order. */
    uint64_t lost_peers[LIMIT_MANAGERS]; /* Peers whose connection broke, without duplicates. */
    size_t lost_count;
    /* Sender and term of the last frame that was logged as refused. */
    uint64_t refused_from, refused_term;

    /* The turn. */
    struct turn turn;
    /* Last index that is applied and committed, and so visible to read transactions. */
    uint64_t visible_index;
    uint64_t uncommitted_since_ms; /* Since when `txn` has had uncommitted changes. */
    size_t uncommitted_changes;    /* Number of records changed in `txn`. */
    uint64_t map_check_at_ms;      /* When to next check how full the map is. */
    bool commit_wanted; /* What was applied must be durable before anything more is applied. */
    bool reader_waits;  /* Other threads must see the contents of `txn` when this turn responds. */
    struct list answered; /* Calls to complete after the commit. */
    struct list answered_rpcs;
    struct changes changes;
    /* When to retry loading, while a full disk keeps `raft` and `view` NULL. */
    uint64_t reload_at_ms;
    unsigned reload_ms; /* The delay before that retry; 0 once a commit has succeeded. */
    /* Calls are being finished because the disk is full, and their responses must say so. */
    bool shutting;
    char full_name[LIMIT_NAME_CHARS + 1]; /* This manager's name, for those responses. */
    bool behind; /* There may be more to apply, so the next turn is due immediately. */

    struct core_level level;
    struct core_space space;
    struct core_clock clock;
    struct core_fatal fatal;
    struct core_quarantine quarantine;
    struct proposals proposals;
    struct calls calls;
    struct forwarding forwarding;
    struct polls polls;
    struct lead_timers timers;
    struct dispatch dispatch;
    struct planning planning;
    struct membership membership;
    struct certify certify;

    /* Leader state. */
    bool leads; /* As of the last turn, to detect changes. */
    bool settings_proposed;
    uint64_t expire_at_ms;
    /* The last worker that Expire scanned; 0 to start with the first. */
    uint64_t expired_worker_seq;

    /* For core_status(), guarded by `status_lock`. */
    pthread_mutex_t status_lock;
    struct core_status status;
    /* The members last passed to members_changed(), and whether each has responded recently. */
    struct member published_members[LIMIT_MANAGERS];
    bool published_reachable[LIMIT_MANAGERS];
    size_t published_count;
};

/* ---- core_send.c: output that is held until the commit */
/* core_hold() for the Raft node (raft_node_config.send). Adds the core's own fields to Appends and
 * their results. */
void core_hold_for_raft(void *context, uint64_t to, const Peer__PeerFrame *frame);
/* Send the AppendEntries that may leave before the local sync (Raft 10.2.1). */
void core_send_appends(struct core *core);
void core_send_held(struct core *core);
/* After the commit, call `done` for each answered worker call. */
void core_complete_rpcs(struct core *core);

/* ---- core_frames.c: input from other managers */
/* Handle the received frames in order, or drop them. */
int core_handle_frames(struct core *core);
void core_drop_frames(struct core *core);
/* Call after core_handle_frames(), because the frames arrived first. */
void core_handle_lost_peers(struct core *core);

/* ---- core_status.c: status published after the commit */
/* Call config.members_changed if the members have changed. */
void core_publish_members(struct core *core);
void core_publish_status(struct core *core);

/* ---- core_commit.c: the transaction and its commit */
/* Begin the turn's transaction, or continue the one that is still open. */
int core_begin(struct core *core);
/* Return whether this turn's writes must be made durable before anything is sent, or visible to a
 * reader. */
bool core_must_flush(const struct core *core);
/* Return whether the writes that this turn has applied may be answered before that. */
bool core_may_answer_early(const struct core *core);
int core_flush(struct core *core); /* Flush them, through the journal or a commit. */
int core_commit(struct core *core);
/* If no flush is needed: leave the transaction open if it has changes. */
void core_keep_open(struct core *core);
/* Return when the open transaction must be committed. */
uint64_t core_commit_deadline(const struct core *core);
/* Between turns, grow the map before it is full. Commits the open transaction to do so. */
int core_grow_map(struct core *core);
void core_final_commit(struct core *core); /* On a clean shutdown, commit what was applied. */

/* ---- core_reload.c: a full disk */
/* Open `raft` and `view` from the durable state. If the disk is still full, returns 0 and leaves
 * them NULL. */
int core_try_load(struct core *core);
int core_reopen(struct core *core); /* Roll back the turn, then call core_try_load(). */
/* Handle the turn's result `r`. -ENOSPC shuts the core down temporarily, and 0 is returned. */
int core_handle_result(struct core *core, int r);
/* Run a turn of a shut core, reopening it when that is due. */
int core_turn_while_full(struct core *core);

/* ---- lead.c: work that only a ready leader does */
int lead_turn(struct core *core);
void lead_on_leadership_lost(struct core *core);
uint64_t lead_deadline(const struct core *core);

/* ---- lead_bootstrap.c: a new cluster's first commands */
int lead_bootstrap(struct core *core);

/* ---- view_feed.h: tables -> view */

static inline struct feed_time core_feed_time(const struct core *core)
{
    return (struct feed_time){core->turn.wall_ms, core->config.healthy_after_ms};
}
