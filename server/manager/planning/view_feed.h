/*
 * Feeds the scheduler's view from the tables: everything when a manager starts, and then the
 * changes.
 */
#pragma once

#include <stdint.h>

#include "scheduler/view/view.h"
#include "server/api/state/apply.h"

/* A task without health checks is healthy once it has been RUNNING for healthy_after_ms. now_ms is
 * wall-clock time. */
struct feed_time {
    uint64_t now_ms;
    uint64_t healthy_after_ms;
};

int view_feed_all(struct view *view, struct txn *txn, const struct feed_time *time);
int view_feed(struct view *view, struct txn *txn, const struct feed_time *time,
              const struct changes *changes);
