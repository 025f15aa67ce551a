/*
 * A worker network: a worker's share of this machine's networking. It consists of the name of its
 * bridge, a subnet, and a directory for its tasks' records.
 *
 *   /run/cais/                this machine's networks; like them, gone after a reboot
 *     cais7-203/              zone 7, worker 203: bridge cais7-203, subnet 10.95.44.0/22
 *       worker                  symbolic link to the directory of the worker that owns it
 *       running                 locked by the worker's agent (network_range.h)
 *       NAME                    marks, such as "awaited" (routes/subnet_agreement.h)
 *       peers.nft               what the rules need to know of other machines (network_record.h)
 *       listeners               where its load balancers listen (network_listeners.h)
 *       leases/                 state of the CNI plugin host-local
 *       reserved/               ports that are not lent to tasks (public/public_ports.h)
 *       ID/                     a task
 *         network, ruled, live    its record, and the state of its rules (network_record.h)
 *         public                  how it is reached from outside (public/public_record.h)
 *         namespaces/NAME         a network namespace, mounted here (network_endpoint.h)
 *
 * Within 10.64.0.0/10, a zone has 262,144 addresses, chosen by its name so that they are the same
 * on every machine. A worker has 1,024 of them, as many as a Linux bridge has ports, chosen by the
 * worker's own address so that workers on other machines usually get different ones. A subnet that
 * another local worker has, or that is already routed, is skipped. If a zone's addresses are
 * exhausted, the worker gets some from another zone. A worker whose subnet turns out to belong to
 * another moves (routes/subnet_agreement.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"
#include "server/model/network/subnet_set.h"

#define WORKER_NETS_PATH "/run/cais"

enum worker_net_outcome {
    WORKER_NET_ABSENT = 1, /* The worker has no network. */
    WORKER_NET_NONE_FREE = 2,
    WORKER_NET_TAKEN = 3,
};

struct worker_net {
    char *path;
    /* The name of the directory, the bridge and the nftables table. Points into `path`. */
    const char *name;
    /* In host byte order; the first address is the bridge's. It is reliable only
     * after the network has been locked. */
    uint32_t subnet;
    int lock_fd; /* -1 if not locked. */
};

enum {
    WORKER_NET_PREFIX = WORKER_SUBNET_PREFIX,
    /* Addresses for containers, which excludes the first two and the last. */
    WORKER_NET_ADDRESSES = 1021,
};

/* Return the bridge's address: the first one of the subnet that contains `address`. */
static inline uint32_t worker_net_bridge_address(uint32_t address)
{
    return (address & (~0U << (32 - WORKER_NET_PREFIX))) + 1;
}

/* Find the worker's network, without locking it. The caller frees *out. May return
 * WORKER_NET_ABSENT. */
int worker_net_find(const char *dir, struct worker_net **out);

/* Find or create the worker's network, and lock it. The caller frees *out. Return
 * WORKER_NET_NONE_FREE if all of 10.64.0.0/10 is used or routed. */
int worker_net_create(const char *dir, const char *zone, const char *address,
                      struct worker_net **out);

/* Wait for the lock, which is only ever held briefly. A worker network is not removed while a task
 * has a directory in it. Return -ENOENT if it has been removed. */
int worker_net_lock(struct worker_net *net);
void worker_net_unlock(struct worker_net *net);

/* Also releases the lock. */
void worker_net_free(struct worker_net *net);

/* Move a locked network without tasks to the first free subnet that is not in `avoided`, and rename
 * it to match. It stays locked and keeps its files. On WORKER_NET_NONE_FREE it is unchanged. */
int worker_net_move(struct worker_net *net, const char *zone, const char *address,
                    const struct subnet_set *avoided);

/* Marks are empty files in the network's directory. */
bool worker_net_has_mark(const struct worker_net *net, const char *mark);
int worker_net_set_mark(const struct worker_net *net, const char *mark, bool is_set);

/* Atomically replace a file in the network's directory. */
int worker_net_write(const struct worker_net *net, const char *name, struct bytes content);

/* Set a mark that only one worker network on this machine can have. Return WORKER_NET_TAKEN if
 * another has it. */
int worker_net_reserve(const struct worker_net *net, const char *mark);

/* Remove a locked network without tasks. */
int worker_net_remove(struct worker_net *net);

/* Lock a directory (flock) until *out_fd is closed here and in all programs that inherited it.
 * Return -ENOENT if it does not exist or was removed during the wait. */
int network_lock_directory(const char *path, int *out_fd);

/* Call each(context, dir) for every worker that has a network on this machine but whose DIR is
 * gone. */
int worker_net_each_orphan(void (*each)(void *context, const char *dir), void *context);

SCOPED(struct worker_net *, worker_net_free);
