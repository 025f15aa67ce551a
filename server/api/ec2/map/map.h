/*
 * The network map, as stored in the tables (proto/network.proto).
 *
 * Members and peers have their own records, and the layout is computed from the resources that
 * users have created. Apply records every change to them in a journal, so that any leader can send
 * a worker its updates in time that does not grow with the cluster. Everything is empty before
 * level 2.
 */
#pragma once

#include "proto/network.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/api/ec2/map/map_cohorts.h"
#include "server/api/kit/table.h"

enum { MAP_CHANGES_KEPT = 20000 }; /* A worker that is further behind gets the whole map. */

/* Keyed by the task's sequence number, the worker's, and the number of the change. */
extern const struct record_table map_member_table, map_peer_table, map_change_table;
/* Keyed by the service's sequence number and the member's number (map_names.h). */
extern const struct record_table map_name_table;
/* Keyed by the service's sequence number (map_virtual.h). */
extern const struct record_table map_virtual_table;

/* Get the current version. Its number is 0 if nothing has changed yet. */
int map_version(struct txn *txn, Network__Version *out);

/* Read the changes since a version, or the whole map if `since` is NULL or unknown. The caller
 * frees *out. */
int map_read(struct txn *txn, const Network__Version *since, Network__Map **out);

/* Add the layout to a map, or a worker to its `peers` or `peers_gone`. `context` is the map. */
int map_add_layout(struct txn *txn, bool is_for_packing, Network__Map *map);
int map_add_peer(void *context, struct txn *txn, uint64_t seq);

uint64_t map_member_digest(const Network__Member *member);

/* Find or add a member's cohort, with its attachment. Only a cohort's first task is read. */
int map_member_cohort(struct txn *txn, struct cohorts *cohorts, uint64_t task_seq,
                      const Network__Member *member, struct cohort **out);

/* Unpack a journal record, whose key is its number, during a table walk. The caller frees *out. */
int map_change_unpack(struct bytes key, struct bytes value, Network__Change **out);

/* Peer changes, sorted by worker (map_peer_changes.c). All zeroes is an empty list. */
struct map_peer_changes {
    struct map_peer_change {
        uint64_t worker_seq, number;
    } * items;
    size_t count;
};

enum { MAP_NOT_ONLY_PEERS = 1 };

/* Read the changes after number `after_number`. The caller releases *out. Return MAP_NOT_ONLY_PEERS
 * if any is not a peer change, or the journal no longer has them all. */
int map_read_peer_changes(struct txn *txn, uint64_t after_number, struct map_peer_changes *out);
void map_peer_changes_fini(struct map_peer_changes *changes);

/* Return the number of a worker's last change in the list, or 0. */
uint64_t map_peer_changed_at(const struct map_peer_changes *changes, uint64_t worker_seq);

/* Read a map that contains only the cohorts. The caller frees *out. */
int map_read_members(struct txn *txn, Network__Map **out);

/* Read the layout without nodes, members' names and virtual services. The caller frees *out
 * (layout.c). */
int layout_read(struct txn *txn, Network__Layout **out);
/* The same, faster, but groups' rules are only visible once the layout is packed. */
int layout_read_for_packing(struct txn *txn, Network__Layout **out);

/* Add the nodes of all load balancers to a layout (map_nodes.c). */
int map_add_nodes(struct txn *txn, Network__Layout *layout);

/* Return whether a change to a worker's record changes its load balancer nodes. `before` is NULL
 * for a new worker. */
bool map_nodes_differ(const State__Worker *before, const State__Worker *after, bool with_ipv6);

/* Get a task's member address. Return false if it has none yet or any more, or if it is a plain
 * process, whose loopback address is never filtered. */
bool map_task_address(const State__TaskStatus *status, uint32_t *out);
