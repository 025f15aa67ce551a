/*
 * The worker's pool of public addresses (--public-addresses). Each address maps to one task.
 *
 * The host never owns such an address. It routes it to the worker's bridge and answers proxy ARP
 * for it, so host programs are not reachable there even while the rules are missing.
 */
#pragma once

#include "server/worker/network/public/public_record.h"

enum public_pool_outcome {
    POOL_EXHAUSTED = 1,
};

/* Set the record's address and device to a pool address that neither `others` nor the host uses.
 * Returns POOL_EXHAUSTED if there is none. */
int pool_choose(const char *pool, const char *worker_address, const struct public_records *others,
                Supervise__Public *public);

/* Attract the address's packets to this host with a route and proxy ARP. The bridge must exist.
 * Idempotent. */
int pool_claim(const struct worker_net *net, const Supervise__Public *public);

/* Send a gratuitous ARP, because neighbours may have cached another host for the address. */
int pool_announce(const Supervise__Public *public);

/* Undo pool_claim(), even if it only partly succeeded. */
int pool_withdraw(const struct worker_net *net, const Supervise__Public *public);
