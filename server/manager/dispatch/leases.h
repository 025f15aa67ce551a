/*
 * The leader's side of exclusive tasks' leases: grants them, and proposes to expire those that have
 * run out. Grants are only in the leader's memory. docs/dev/leases.md explains why that is safe.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "scheduler/view/seqmap.h"
#include "server/base/list.h"

struct change;
struct dispatch;
struct rpc;

struct leases {
    struct seqmap by_task; /* A lease for each exclusive task that is not STOPPED. */
    uint64_t newest_seq;   /* The newest task that has had one. */
    bool has_new_tasks;    /* The tables may have newer ones. */
    uint64_t check_at_ms;  /* No lease expires before this time. */
    uint64_t led_since_ms;
    bool is_recovered; /* The tables may lack tasks that still have a lease. */
    struct list calls; /* Renew calls that wait until a majority has confirmed this leader. */
};

void leases_init(struct leases *leases);

/* Call when this manager has become a ready leader, and when it has lost leadership or stops. */
int leases_lead(struct dispatch *dispatch);
void leases_lose(struct dispatch *dispatch);

/* Handle a Renew from the current session of this worker. Takes ownership of `rpc`. */
int leases_accept(struct dispatch *dispatch, uint64_t worker_seq, struct rpc *rpc);

/* Remove from a Report, which is from the current session of this worker, the STOPPED reports that
 * do not prove that an exclusive task has ended. Those tasks' leases expire instead. */
int leases_filter_reports(struct dispatch *dispatch, uint64_t worker_seq, struct rpc *rpc);

void leases_changed(struct leases *leases, const struct change *change);
int leases_turn(struct dispatch *dispatch);
uint64_t leases_deadline(const struct dispatch *dispatch);
