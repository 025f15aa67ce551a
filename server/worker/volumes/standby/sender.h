/*
 * The source's end of a connection to the worker that keeps a standby copy
 * (proto/volume_standby.proto).
 */
#pragma once

#include "server/worker/volumes/standby/exchange.h"
#include "server/worker/volumes/standby/states.h"

/* Set the first two, which are borrowed, and zero the rest. */
struct sender {
    const Volume__StandbyPlan *plan;
    const Volume__StandbyOrder *order;
    bool is_target_full;    /* By the last answer. */
    bool is_stream_refused; /* btrfs has failed on either side. */
    /* Unless it is NULL, this is called after each part of a stream. */
    void (*on_sent)(struct sender *sender, size_t len);

    Volume__StepStart start; /* The link borrows these two. */
    Volume__Order peer;
    struct link *link; /* NULL until sender_connect(). */
};

/* Close the connection, if any, and open a new one. */
char *sender_connect(struct sender *sender);
void sender_close(struct sender *sender);

static inline void sender_close_scoped(struct sender *sender)
{
    sender_close(sender);
}

/* Send an offer, and get the answer, which has the target's states of each volume. The caller frees
 * *out. */
char *sender_offer(struct sender *sender, const Volume__RoundOffer *offer,
                   Volume__RoundAnswer **out);

/* Send the start, its stream for each of the volumes `names`, and wait until the target has them on
 * disk. */
char *sender_deliver(struct sender *sender, const Volume__RoundStart *start, char *const *names);

/* Return whether this worker has the same state of a volume as the target. */
bool sender_has_too(const struct sender *sender, const char *name, const Volume__HeldState *held,
                    struct state_info *out);

/* Return the state nearest to `ms` that both workers have and that is related to it, or 0. */
uint64_t sender_find_parent(const struct sender *sender, const char *name, uint64_t ms,
                            const Volume__HeldStates *held);
