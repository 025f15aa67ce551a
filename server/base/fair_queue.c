#include "server/base/fair_queue.h"

static struct fair_item *item_at(struct list *link)
{
    return list_entry(link, struct fair_item, link);
}

void fair_queue_init(struct fair_queue *queue)
{
    *queue = (struct fair_queue){0};
    list_init(&queue->items);
}

/* Return the virtual time at which the caller's waiting items will have been served. */
static uint64_t backlog_end(const struct fair_queue *queue, uint64_t caller)
{
    for (struct list *link = queue->items.prev; link != &queue->items; link = link->prev)
        if (item_at(link)->caller == caller)
            return item_at(link)->start + item_at(link)->bytes;
    return queue->served;
}

void fair_queue_add(struct fair_queue *queue, struct fair_item *item, uint64_t now_ms)
{
    struct list *next = &queue->items;

    item->start = backlog_end(queue, item->caller);
    if (!item->is_urgent || item->start > queue->served)
        item->start += FAIR_ITEM_BYTES;
    item->added_ms = now_ms;
    while (next->prev != &queue->items && item_at(next->prev)->start > item->start)
        next = next->prev;
    list_append(next, &item->link);
    queue->bytes += item->bytes;
}

static void remove_item(struct fair_queue *queue, struct fair_item *item)
{
    list_remove(&item->link);
    queue->bytes -= item->bytes;
}

struct fair_item *fair_queue_take(struct fair_queue *queue)
{
    struct fair_item *item;

    if (list_is_empty(&queue->items))
        return NULL;
    item = item_at(queue->items.next);
    remove_item(queue, item);
    queue->served = item->start;
    return item;
}

void fair_queue_shed(struct fair_queue *queue, uint64_t now_ms, uint64_t wait_ms, size_t max_bytes,
                     struct list *out)
{
    for (struct list *link = queue->items.prev, *prev; link != &queue->items; link = prev) {
        struct fair_item *item = item_at(link);

        prev = link->prev;
        if (item->caller == 0 || (queue->bytes <= max_bytes && now_ms < item->added_ms + wait_ms))
            continue;
        remove_item(queue, item);
        list_append(out, link);
    }
}
