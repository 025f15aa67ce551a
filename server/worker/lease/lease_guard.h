/*
 * Ends an exclusive task with its lease, without the agent (docs/dev/leases.md).
 *
 * The supervisor checks the lease on each turn of its loop, and receives SIGCONT when the lease
 * runs out, even if it is stopped. It also forks a guard process, which kills the task if the
 * supervisor exits or fails to.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/base/scope.h"
#include "server/model/task/interruption.h"

#define LEASE_RAN_OUT_REASON                                                                       \
    LEASE_EXPIRED_PREFIX                                                                           \
    "the task was killed because no manager could be reached to renew its lease "                  \
    "(cais:exclusive)."

struct lease_guard;

enum lease_verdict {
    LEASE_AWAITED, /* No container may start yet. */
    LEASE_VALID,
    LEASE_LOST, /* The task must be killed. */
};

/* Start guarding the task whose directory is the working directory. Borrows `spec` until
 * lease_guard_close(). The caller must receive SIGCONT and SIGCHLD, and closes *out. */
int lease_guard_open(const Supervise__Spec *spec, struct lease_guard **out);

/* Check the lease. For LEASE_LOST, *out_reason is a static message for the user. */
enum lease_verdict lease_guard_check(struct lease_guard *guard, const char **out_reason);

/* Kill all processes of the task, wait until they are gone, and release the lease. The caller must
 * not start any more. */
void lease_guard_end_task(struct lease_guard *guard);

/* Accepts NULL. */
void lease_guard_close(struct lease_guard *guard);

SCOPED(struct lease_guard *, lease_guard_close);
