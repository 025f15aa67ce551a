/*
 * Counts, per queue, the receives that this manager has answered without a message. They are in no
 * log and no table, so each manager reports its own to CloudWatch.
 */
#pragma once

#include "scheduler/view/textmap.h"

struct empty_receive_count {
    uint64_t count;
    char queue[];
};

/* A zeroed struct is empty. */
struct empty_receives {
    struct textmap by_queue; /* Values are struct empty_receive_count. */
};

/* Count one receive. At most as many names are tracked as there can be queues; further ones are not
 * counted. */
void empty_receives_add(struct empty_receives *receives, const char *queue);
void empty_receives_fini(struct empty_receives *receives);
