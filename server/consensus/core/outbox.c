#include "server/consensus/core/outbox.h"

#include <stdlib.h>

#include "server/base/mem.h"

struct held_frame {
    struct list link;
    uint64_t to;
    bool is_append;
    size_t len;
    uint8_t bytes[];
};

void outbox_init(struct outbox *outbox)
{
    list_init(&outbox->frames);
}

void outbox_add(struct outbox *outbox, uint64_t to, const Peer__PeerFrame *frame)
{
    size_t len = peer__peer_frame__get_packed_size(frame);
    struct held_frame *held = mem_zeroed(1, sizeof *held + len);

    held->to = to;
    held->is_append = frame->body_case == PEER__PEER_FRAME__BODY_APPEND;
    held->len = len;
    peer__peer_frame__pack(frame, held->bytes);
    list_append(&outbox->frames, &held->link);
}

static void send_frame(struct held_frame *held, const struct outbox_sender *sender)
{
    list_remove(&held->link);
    sender->send(sender->context, held->to, (struct bytes){held->bytes, held->len});
    free(held);
}

void outbox_send(struct outbox *outbox, const struct outbox_sender *sender)
{
    list_each (link, &outbox->frames)
        send_frame(list_entry(link, struct held_frame, link), sender);
}

void outbox_send_appends(struct outbox *outbox, const struct outbox_sender *sender)
{
    list_each (link, &outbox->frames) {
        struct held_frame *held = list_entry(link, struct held_frame, link);

        if (held->is_append)
            send_frame(held, sender);
    }
}

void outbox_drop(struct outbox *outbox)
{
    list_each (link, &outbox->frames) {
        list_remove(link);
        free(list_entry(link, struct held_frame, link));
    }
}
