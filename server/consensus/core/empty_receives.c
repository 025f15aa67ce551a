#include "server/consensus/core/empty_receives.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/poll_source.h"
#include "server/base/mem.h"

void empty_receives_add(struct empty_receives *receives, const char *queue)
{
    struct empty_receive_count *known = textmap_get(&receives->by_queue, queue);

    if (!known && receives->by_queue.count < POLL_QUEUES_MAX) {
        known = mem_zeroed(1, sizeof *known + strlen(queue) + 1);
        memcpy(known->queue, queue, strlen(queue) + 1);
        textmap_add(&receives->by_queue, known->queue, known);
    }
    if (known)
        known->count++;
}

void empty_receives_fini(struct empty_receives *receives)
{
    for (size_t i = 0; i < receives->by_queue.cap; i++)
        if (receives->by_queue.slots[i].key)
            free(receives->by_queue.slots[i].value);
    textmap_fini(&receives->by_queue);
    *receives = (struct empty_receives){0};
}
