/*
 * Queries all managers for data that each stores locally instead of in the tables, such as its part
 * of the audit trail. Also broadcasts data that each should store. The request is usually that of
 * an operation marked OPERATION_READS_LOCAL or OPERATION_WRITES_LOCAL (server/api/operation.h).
 * This manager responds like any other.
 *
 * A manager that is not connected, is too old to support inquiries, or takes longer than INQUIRY_MS
 * is still listed, as not having answered. A broadcast is done as soon as a majority has stored it;
 * the others may still receive it. At most INQUIRIES_AT_ONCE run at a time. The rest wait in a fair
 * queue, which sheds clients' inquiries if they wait too long, there are too many, or the store
 * that they write to is not keeping up.
 *
 * Runs on the core's loop. Responses are computed on libuv's thread pool.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/limits/consensus.h"
#include "proto/peer.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/fair_queue.h"
#include "server/base/list.h"
#include "server/consensus/members/member.h"
#include "server/consensus/members/peer_query.h"

struct inquiries;

enum {
    INQUIRY_MS = 5000,
    INQUIRIES_AT_ONCE = 4,
    INQUIRY_WAIT_MS = 30000,
    INQUIRIES_WAITING_BYTES = 64 << 20,
    FINDING_BYTES = 2 << 20, /* Max size of a response. */
};

struct inquiry_part {
    uint64_t manager;
    char name[LIMIT_NAME_CHARS + 1];
    bool has_answered;
    bool is_awaited;        /* Private to inquiries.c. */
    struct buffer response; /* Packed. */
};

struct inquiry {
    struct peer_query query; /* Its pointers are borrowed until done(). */
    bool is_broadcast;       /* All managers should store it, and a majority is enough. */
    /* One of a long series, which must not wait for a machine that is off. A manager that has
     * missed a deadline, and has not responded since, is queried but not waited for. */
    bool skips_silent;
    /* If not 0, only one other manager is queried: the n-th after this one, counted round and round
     * the others. */
    size_t successor;
    void (*done)(struct inquiry *inquiry); /* Called once, on the loop's thread. */
    uint64_t caller;                       /* As in fair_item. */

    /* Results for done(). Release them with inquiry_fini(). */
    struct inquiry_part parts[LIMIT_MANAGERS]; /* One for each queried manager. */
    size_t part_count;
    bool was_shed; /* No manager was queried. */

    struct list link; /* This and the fields below are private to inquiries.c. */
    struct fair_item share;
    uint64_t number;
    uint64_t until_ms;
};

void inquiry_fini(struct inquiry *inquiry);

struct inquiries_config {
    uint64_t self;              /* This manager's id. */
    peer_query_handler *answer; /* Computes this manager's response; called with `context` below. */
    /* Optional: whether a client's broadcast may start now. It must not block. */
    bool (*admits)(void *context, const struct peer_query *query);
    void (*send)(void *context, uint64_t to, struct bytes peer_frame); /* Borrows the frame. */
    void *context;
};

/* The caller closes the result. */
struct inquiries *inquiries_open(uv_loop_t *loop, const struct inquiries_config *config);

/* Takes ownership of `inquiries`. Call this once no thread submits any more. Running inquiries
 * complete with the responses received so far. The loop must run until it is freed. Accepts
 * NULL. */
void inquiries_close(struct inquiries *inquiries);

/* Submit an inquiry from any thread. Borrows `inquiry` until it is done. Return false if this
 * manager is stopping or too many are waiting. */
bool inquiries_submit(struct inquiries *inquiries, struct inquiry *inquiry);

/* Set the managers to query, including this one. Copies `members`. */
void inquiries_set_members(struct inquiries *inquiries, const struct member *members, size_t count);

/* See the callbacks in peers_config. */
void inquiries_on_hello(struct inquiries *inquiries, uint64_t peer, const Peer__Hello *hello);
void inquiries_on_lost(struct inquiries *inquiries, uint64_t peer);

/* Handle an Inquiry or Finding frame; return false for any other. Borrows `frame`. */
bool inquiries_receive(struct inquiries *inquiries, const Peer__PeerFrame *frame);
