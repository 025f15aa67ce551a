/*
 * The managers' end of a service's channel (docs/dev/channel.md): an order for all members, a
 * report from each, and the routed member, to which the service's address and name lead.
 *
 * Only the code that owns a service calls these functions. No request of ECS reaches them.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "server/model/task/channel.h"

struct apply;
struct txn;

enum { CHANNEL_NO_ROUTE = -1 };

/* Give a new service with members a channel, without an order or a route. Call only in the hook
 * service_creating (server/api/hooks.h). */
void channel_open(State__Service *service);

/* Set the order, which must be a valid line, and the number of the routed member. Does nothing
 * unless the service has a channel and is not INACTIVE. */
int channel_set(struct apply *a, uint64_t service_seq, const char *order, int routed_number);

/* Return whether the task runs as the routed member. `channel` is that of its service. */
static inline bool channel_routes_to(const State__Channel *channel, const State__Task *task)
{
    return channel && channel->routed && task->member &&
           task->member->number == channel->routed->number;
}

/* A member's current task, whose report is status->member_report. */
struct channel_member {
    State__Task *task;
    State__TaskStatus *status;
    State__Worker *worker;
};

/* All fields of *out are NULL if the member has no task, or that is STOPPED. */
int channel_member_read(struct txn *txn, uint64_t service_seq, uint32_t number,
                        struct channel_member *out);
void channel_member_fini(struct channel_member *member);
