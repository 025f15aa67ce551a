/*
 * Shared by the files that implement tables_check(): the totals, and reporting of differences.
 */
#pragma once

#include "server/api/state/tables.h"
#include "storage/record.h"

/* Totals for one cluster, deployment or worker. */
struct sum {
    uint64_t seq;
    uint64_t owner; /* A worker's cluster (0 if it serves all), or a deployment's service. */
    uint64_t pending;
    uint64_t running;
    uint64_t stopping;
    uint64_t services;        /* A cluster's ACTIVE services. */
    uint64_t workers;         /* A cluster's ACTIVE and DRAINING workers. */
    uint64_t fargate_workers; /* The same for workers in Fargate pools. */
    uint64_t cpu;
    uint64_t memory;
    uint64_t ports;          /* Number of ports. */
    uint64_t ports_hash;     /* Order-independent hash of the ports. */
    uint64_t resources_hash; /* Order-independent hash of countable resources such as GPUs. */
    uint64_t changed_index;
};

/* Sorted by seq. */
struct sums {
    struct sum *items;
    size_t count;
};

struct tables_check {
    struct txn *txn;
    char *text;
    struct sums clusters;
    struct sums deployments;
    struct sums workers;
    uint64_t keys[TABLE_COUNT]; /* Expected number of keys in each table. */
};

/* Report a difference; only the first is kept. Return 1, which stops a walk. */
int check_differs(struct tables_check *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

struct sum *sums_find(const struct sums *sums, uint64_t seq); /* NULL if not found. */

/* Check that the key exists and points to `seq` (0 means an empty value). Return 1 after reporting
 * a difference. */
int check_key(struct tables_check *c, enum table table, const struct key *key, uint64_t seq);
int check_mark(struct tables_check *c, enum table table, uint64_t first, uint64_t second);

/* Ports are compared as sums of these hashes, so that their order does not matter. */
uint64_t check_port_hash(const State__Port *port);
/* Return the name's hash multiplied by the count. */
uint64_t check_quantity_hash(const State__Quantity *quantity);

/* Walk all tasks, checking their indexes and adding them to the totals (task/check.c). */
int check_tasks(struct tables_check *c);
