#include "server/manager/features/metrics/broadcast.h"

#include <stdlib.h>

#include "server/base/mem.h"

struct broadcast_item {
    struct inquiry inquiry;
    struct buffer request;
};

static void item_free(struct broadcast_item *item)
{
    if (!item)
        return;
    inquiry_fini(&item->inquiry);
    buffer_fini(&item->request);
    free(item);
}

static void on_sent(struct inquiry *inquiry)
{
    item_free(list_entry(inquiry, struct broadcast_item, inquiry));
}

void broadcast_add(struct broadcast *broadcast, const char *action, const ProtobufCMessage *message,
                   uint64_t at_ms)
{
    struct broadcast_item *item = mem_new(struct broadcast_item);

    if (message)
        peer_query_pack(message, &item->request);
    item->inquiry = (struct inquiry){.query = {.action = action,
                                               .request = {item->request.base, item->request.len},
                                               .at_ms = at_ms},
                                     .is_broadcast = true,
                                     .done = on_sent};
    broadcast->items =
        mem_resize(broadcast->items, broadcast->count + 1, sizeof(struct broadcast_item *));
    broadcast->items[broadcast->count++] = item;
}

const struct peer_query *broadcast_query(const struct broadcast *broadcast, size_t index)
{
    return &broadcast->items[index]->inquiry.query;
}

size_t broadcast_send(struct broadcast *broadcast, struct inquiries *inquiries)
{
    size_t lost = 0;

    for (size_t i = 0; i < broadcast->count; i++) {
        if (inquiries_submit(inquiries, &broadcast->items[i]->inquiry))
            broadcast->items[i] = NULL;
        else
            lost++;
    }
    broadcast_fini(broadcast);
    return lost;
}

void broadcast_fini(struct broadcast *broadcast)
{
    for (size_t i = 0; i < broadcast->count; i++)
        item_free(broadcast->items[i]);
    free(broadcast->items);
    *broadcast = (struct broadcast){0};
}
