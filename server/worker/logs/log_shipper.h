/*
 * Sends the output of containers with the awslogs log driver to the managers, a few times per
 * second.
 *
 * Lines go to two managers in different zones, neither of which needs to be the leader. Each worker
 * ranks the managers by a hash of its id and their addresses, and uses the first two that are
 * suitable. If one fails or is slow, the next is tried. If no second zone responds, two managers in
 * one zone are enough, or even one. Until then the lines do not count as sent, and stay in the
 * worker's log files.
 */
#pragma once

#include <uv.h>

#include "proto/worker.pb-c.h"
#include "server/worker/session/manager_link.h"
#include "server/worker/session/manager_list.h"

struct log_shipper;

struct log_shipper_config {
    /* Borrowed until log_shipper_close(), like all fields of this struct. */
    struct manager_link *link;
    const struct manager_list *managers;
    const char *dir; /* The worker's directory. */
    const Worker__RegisterRequest *identity;
};

/* Free the result with log_shipper_close(). */
struct log_shipper *log_shipper_new(uv_loop_t *loop, const struct log_shipper_config *config);

/* Call on each iteration of the loop. While no task ships logs, this replaces frequent polls,
 * because a task cannot start without waking the loop. Accepts NULL. */
void log_shipper_turn(struct log_shipper *shipper);

/* Close `shipper`, which may be NULL. It is freed in a later iteration of the loop. */
void log_shipper_close(struct log_shipper *shipper);
