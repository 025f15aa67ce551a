/*
 * Copies a manager's audit records to the other managers, so that they survive its loss.
 *
 * The copier follows the trail's files, and broadcasts their lines (inquiries.h). It goes on once
 * another manager has written them, so records wait on disk for as long as none does. Its position
 * is saved but not synced: after a crash some lines are sent again, and lookups drop duplicates.
 *
 * Runs on the core's loop, and reads on libuv's thread pool.
 */
#pragma once

#include "server/consensus/members/inquiries.h"
#include "server/manager/features/audit/audit_trail.h"

struct audit_copier;

enum { AUDIT_COPIES_LEVEL = 5 }; /* Below it, some managers may not know the broadcast. */

struct audit_copier_config {
    struct audit_trail *trail;   /* Borrowed until the loop has ended. */
    struct inquiries *inquiries; /* Borrowed until audit_copier_close(). */
    const char *position_file;   /* Copied. */
    uint64_t self;               /* This manager's id. */
};

/* The caller closes the result, which starts disabled. */
struct audit_copier *audit_copier_open(uv_loop_t *loop, const struct audit_copier_config *config);

/* The loop must run until the copier is freed. Accepts NULL. */
void audit_copier_close(struct audit_copier *copier);

/* Set whether there are other managers that store copies. */
void audit_copier_enable(struct audit_copier *copier, bool is_enabled);

/* The context of audit_copies_store(). */
struct audit_copies {
    struct audit_trail *trail; /* The other managers' records; NULL if none are stored. */
    uint64_t self;
};

peer_query_handler audit_copies_store;
