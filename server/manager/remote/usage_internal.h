/*
 * Walks through the workers' reports (usage.h), for code that sums or sorts them.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/worker.pb-c.h"
#include "server/manager/remote/usage.h"
#include "server/model/efs/pool_health.h"

enum { USAGES_ID_BYTES = 16 };

/* The current usage of a container, a task, a group or all of them. */
struct usages_rate {
    double cpu; /* Thousandths of a core. */
    uint64_t memory;
    double received, sent, read, written; /* Bytes per second. */
};

void usages_add(struct usages_rate *sum, const struct usages_rate *other);

/* A walk through all fresh reports. It calls `each`, unless that is NULL, for every container, and
 * then for its task. */
struct usages_walk {
    uint64_t now_ms;
    size_t workers;            /* Workers with fresh reports. */
    size_t disk_short;         /* Workers with fresh reports whose disk is nearly full. */
    size_t images_missing;     /* Those that lack an image of a service that may move to them. */
    struct pool_reports *pool; /* If not NULL, it gets their replicas. */
    bool is_new;               /* Only the memory of the current task is known so far. */
    void (*each)(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                 const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                 /* `container` is NULL for the task as a whole, which comes last. */
                 const struct usages_rate *rate);
};

void usages_walk(struct usages *usages, struct usages_walk *walk);
