#include "server/net/handshake_queue.h"

#include "server/base/must.h"

static struct queued_handshake *handshake_of(struct list *link)
{
    return list_entry(link, struct queued_handshake, link);
}

static void dequeue(struct list *link, bool is_admitted)
{
    list_remove(link);
    handshake_of(link)->on_turn(handshake_of(link), is_admitted);
}

static void on_idle(uv_idle_t *idle)
{
    struct list *waiting = &list_entry(idle, struct handshake_queue, idle)->waiting;

    for (int i = 0; i < HANDSHAKES_PER_ITERATION && !list_is_empty(waiting); i++)
        dequeue(waiting->prev, true);
    while (!list_is_empty(waiting) &&
           uv_now(idle->loop) >= handshake_of(waiting->next)->since_ms + HANDSHAKE_WAIT_MS)
        dequeue(waiting->next, false);
    if (list_is_empty(waiting))
        uv_idle_stop(idle);
}

void handshake_queue_init(struct handshake_queue *queue, uv_loop_t *loop)
{
    must_succeed(uv_idle_init(loop, &queue->idle));
    list_init(&queue->waiting);
}

void handshake_queue_add(struct handshake_queue *queue, struct queued_handshake *handshake)
{
    handshake->since_ms = uv_now(queue->idle.loop);
    list_append(&queue->waiting, &handshake->link);
    if (!uv_is_closing((uv_handle_t *)&queue->idle))
        must_succeed(uv_idle_start(&queue->idle, on_idle));
}
