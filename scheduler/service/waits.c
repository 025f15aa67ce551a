#include "scheduler/service/waits.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

static const struct view_wait *find(const struct waits *waits, const struct view_wait *wait)
{
    for (size_t i = 0; i < waits->count; i++)
        if (waits->items[i].member == wait->member &&
            waits->items[i].worker_seq == wait->worker_seq)
            return &waits->items[i];
    return NULL;
}

void waits_add(struct waits *waits, struct view_wait wait)
{
    if (waits->count == WAITS_MAX || find(waits, &wait))
        return;
    wait.volume = mem_string(wait.volume);
    waits->items = mem_resize(waits->items, waits->count + 1, sizeof *waits->items);
    waits->items[waits->count++] = wait;
}

bool waits_equal(const struct waits *a, const struct waits *b)
{
    for (size_t i = 0; i < a->count; i++) {
        const struct view_wait *other = find(b, &a->items[i]);

        if (!other || other->reason != a->items[i].reason ||
            strcmp(other->volume, a->items[i].volume) != 0)
            return false;
    }
    return a->count == b->count;
}

void waits_fini(struct waits *waits)
{
    for (size_t i = 0; i < waits->count; i++)
        free((void *)(uintptr_t)waits->items[i].volume);
    free(waits->items);
    *waits = (struct waits){0};
}
