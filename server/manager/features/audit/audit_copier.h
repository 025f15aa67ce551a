/*
 * Copies a manager's audit records to another manager, so that they survive its loss.
 *
 * The copier follows the trail's files, and sends their lines to the next manager (inquiries.h). If
 * that one does not write them, it turns to the one after, so records wait on disk for as long as
 * none does. Its position is saved but not synced: after a crash some lines are sent again, and
 * lookups drop duplicates.
 *
 * Runs on the core's loop, and reads on libuv's thread pool.
 */
#pragma once

#include "server/consensus/members/inquiries.h"
#include "server/manager/features/audit/audit_trail.h"

struct audit_copier;

enum { AUDIT_COPIES_LEVEL = 5 }; /* Below it, some managers may not know the request. */

struct audit_copier_config {
    struct audit_trail *trail;   /* Borrowed until the loop has ended. */
    struct inquiries *inquiries; /* Borrowed until audit_copier_close(). */
    const char *position_file;   /* Copied. */
};

/* The caller closes the result, which starts disabled. */
struct audit_copier *audit_copier_open(uv_loop_t *loop, const struct audit_copier_config *config);

/* The loop must run until the copier is freed. Accepts NULL. */
void audit_copier_close(struct audit_copier *copier);

/* Set whether there are other managers that store copies. */
void audit_copier_enable(struct audit_copier *copier, bool is_enabled);

/* Its context is the trail of the other managers' records, or NULL if none are stored. */
peer_query_handler audit_copies_store;
