/*
 * Packed frames for other managers, in order, held until what they promise is durable.
 */
#pragma once

#include "proto/peer.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/list.h"

struct outbox {
    struct list frames;
};

void outbox_init(struct outbox *outbox);

/* Copies `frame`. */
void outbox_add(struct outbox *outbox, uint64_t to, const Peer__PeerFrame *frame);

/* Send all frames, or only Appends, which promise nothing about our own disk (Raft 10.2.1). `send`
 * borrows the bytes. */
struct outbox_sender {
    void (*send)(void *context, uint64_t to, struct bytes frame);
    void *context;
};
void outbox_send(struct outbox *outbox, const struct outbox_sender *sender);
void outbox_send_appends(struct outbox *outbox, const struct outbox_sender *sender);

/* Discard all frames, because the turn failed and what they promise was not stored. */
void outbox_drop(struct outbox *outbox);
