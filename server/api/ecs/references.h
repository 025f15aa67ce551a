/*
 * An index of what clusters, services, standalone tasks and workers use, so that a deletion finds a
 * user without reading them all.
 *
 * The index is derived from the records. When the level is raised to 3, it is built in steps that
 * any leader continues. Until it is complete, searches read the records and give the same results.
 */
#pragma once

#include "server/api/state/tables.h"
#include "server/api/state/timers.h"

/* The values of both enums are stored. */
enum referrer {
    REFERRER_CLUSTER,
    REFERRER_SERVICE,
    REFERRER_TASK,
    REFERRER_WORKER,
    REFERRER_COUNT
};

enum relation {
    CLUSTER_IS_ACTIVE,
    CLUSTER_HAS_PROVIDER,  /* `id` is the provider's name. */
    SERVICE_IS_IN_CLUSTER, /* Unless it is INACTIVE. With `cluster_seq`. */
    SERVICE_USES_PROVIDER, /* While it is ACTIVE. With both members. */
    SERVICE_USES_NETWORK,  /* `id` is a subnet or security group of one of its deployments. */
    TASK_USES_NETWORK,     /* The same for a task without a service, until it is STOPPED. */
    WORKER_USES_NETWORK,   /* The same for a worker, unless it is INACTIVE. */
    WORKER_IS_IN_ZONE,     /* Unless it is INACTIVE. `id` is the zone. */
};

struct reference {
    enum relation relation;
    const char *id;
    uint64_t cluster_seq;
};

/* Get the lowest seq of the records that have this reference, or 0 if none has. */
int references_first(struct txn *txn, struct reference reference, uint64_t *out);
int references_count(struct txn *txn, struct reference reference, size_t *out);
/* Visit each id of a relation without a cluster once. Return TABLE_ABSENT, having visited none, if
 * the index is not complete. */
int references_each_id(struct txn *txn, enum relation relation,
                       void (*each)(void *context, const char *id), void *context);

/* ---- for apply */

/* Call after writing or deleting a record. */
int references_update(struct txn *txn, enum referrer kind, uint64_t seq);
/* Do that for the services that the command has changed, once their records are written. */
int references_follow_services(struct apply *a);

/* Index more records. `timer` is the TIMER_REFERENCES that has fired, or NULL for the first step,
 * when the cluster reaches LEVEL_REFERENCES. */
int references_build(struct apply *a, const struct state_timer *timer);

int check_references(struct tables_check *check);
