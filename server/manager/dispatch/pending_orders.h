/*
 * The orders that a worker has not received yet: tasks that were placed on it or must stop. The
 * leader records them as commands are applied, so that a response costs in proportion to what
 * changed, not to what runs.
 *
 * Versions are log indexes. Changes up to `since` may be missing, so a worker with an older version
 * is sent all its tasks, from the tables.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pending_order {
    uint64_t index;
    uint64_t task_seq;
};

struct pending_orders {
    struct pending_order *items; /* In log order. */
    size_t count, cap;
    uint64_t since;
    uint64_t newest; /* Index of the latest change ever. */
};

/* Reset the list, dropping the changes up to `newest`, which are in the tables. */
void pending_orders_reset(struct pending_orders *pending, uint64_t newest);
void pending_orders_fini(struct pending_orders *pending);

/* When the list reaches PENDING_ORDERS_MAX entries, it is reset. */
enum { PENDING_ORDERS_MAX = 10000 };
void pending_orders_add(struct pending_orders *pending, uint64_t index, uint64_t task_seq);

/* Drop the changes up to `version`, which the worker has. */
void pending_orders_acknowledge(struct pending_orders *pending, uint64_t version);

/* List the tasks that changed after `version`, in ascending order without duplicates. The caller
 * frees *out. Returns false if not all of them are known. */
bool pending_orders_after(const struct pending_orders *pending, uint64_t version, uint64_t **out,
                          size_t *out_count);
