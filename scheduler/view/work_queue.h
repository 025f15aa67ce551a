/*
 * The queue of services that schedule() has to check, now or at a later time.
 *
 * Services are taken in rounds, in ascending seq. A service that is queued again after it was taken
 * waits for the next round, so that none is starved.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct service;
struct view;

/* Per-service queue state. */
struct service_work {
    bool queued;
    uint64_t wake_ms; /* Earliest wake-up in the heap; 0: none. */
};

struct work_wake {
    uint64_t at_ms;
    uint64_t seq;
};

struct work_queue {
    uint64_t *next; /* Services for the next round. */
    size_t next_count;
    size_t next_cap;
    uint64_t *round; /* Services of this round, ascending. */
    size_t round_at;
    size_t round_count;
    size_t round_cap;
    struct work_wake *wakes; /* A heap, earliest first; outdated entries are skipped. */
    size_t wake_count;
    size_t wake_cap;
    size_t queued; /* Number of queued services. */
};

void work_queue_fini(struct work_queue *work_queue);

/* Queue a service. If it has flights, it is queued when these are released. */
void work_queue_add(struct view *view, struct service *service);

/* Queue the service at that time, unless an earlier wake-up exists. */
void work_queue_add_at(struct view *view, struct service *service, uint64_t at_ms);

/* Remove a service that is about to be freed. */
void work_queue_remove(struct view *view, struct service *service);

/* Queue services whose wake-up is due. */
void work_queue_wake(struct view *view, uint64_t now_ms);

/* Take the next service out of the queue. NULL: it is empty. */
struct service *work_queue_take(struct view *view);

/* Return the time of the next wake-up, or UINT64_MAX if there is none. */
uint64_t work_queue_wakeup_ms(const struct view *view);
