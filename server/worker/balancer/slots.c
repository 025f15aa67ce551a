#include "server/worker/balancer/slots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

/* Enough for most services to grow without a reload. A reload is not quite free: HAProxy answers
 * 408 to clients that have connected but not yet sent a request. */
enum { MIN_SLOTS = 32 };

void slots_fini(struct slots *slots)
{
    free(slots->items);
    *slots = (struct slots){0};
}

void slots_grow(struct slots *slots, size_t count)
{
    if (count <= slots->count)
        return;
    slots->items = mem_resize(slots->items, count, sizeof *slots->items);
    memset(slots->items + slots->count, 0, (count - slots->count) * sizeof *slots->items);
    slots->count = count;
}

/* A deployment temporarily runs up to twice as many tasks. */
size_t slots_for(size_t targets)
{
    size_t count = MIN_SLOTS;

    while (count < 2 * targets)
        count *= 2;
    return count;
}

size_t slots_find(const struct slots *slots, uint64_t target, size_t at)
{
    for (size_t i = 0; i < slots->count && target; i++) {
        size_t place = (at + i) % slots->count;

        if (slots->items[place].target == target)
            return place;
    }
    return NO_SLOT;
}

struct slot *slots_assign(struct slots *slots, uint64_t target, const char *address, uint32_t port)
{
    for (size_t i = 0; i < slots->count; i++) {
        struct slot *slot = &slots->items[i];

        if (slot->target)
            continue;
        *slot = (struct slot){.target = target, .found = slot->found, .wanted = {.port = port}};
        snprintf(slot->wanted.address, sizeof slot->wanted.address, "%s", address);
        return slot;
    }
    return NULL;
}

void slot_leave(struct slot *slot)
{
    slot->is_leaving = true;
    slot->wanted.is_open = false;
}

void slot_free_if_idle(struct slot *slot)
{
    if (slot->is_leaving && !slot->found.is_open && slot->is_polled && slot->sessions == 0)
        *slot = (struct slot){.found = slot->found};
}

static bool has_wrong_address(const struct slot *slot)
{
    return slot->target && (strcmp(slot->found.address, slot->wanted.address) != 0 ||
                            slot->found.port != slot->wanted.port);
}

enum slot_command slot_next(const struct slot *slot)
{
    bool is_wrong = has_wrong_address(slot);

    if (!slot->found.port) /* HAProxy has no such slot yet. */
        return SLOT_IN_SYNC;
    if (slot->found.is_open && (!slot->wanted.is_open || is_wrong))
        return SLOT_CLOSE;
    if (slot->must_cut && slot->is_polled && slot->sessions > 0)
        return SLOT_CUT;
    if (slot->is_leaving)
        return SLOT_IN_SYNC;
    if (is_wrong)
        return SLOT_ADDRESS;
    return slot->wanted.is_open && !slot->found.is_open ? SLOT_OPEN : SLOT_IN_SYNC;
}

void slot_done(struct slot *slot, enum slot_command command)
{
    switch (command) {
    case SLOT_IN_SYNC:
        return;
    case SLOT_CLOSE:
        slot->found.is_open = false;
        slot->is_polled = false;
        return;
    case SLOT_ADDRESS:
        memcpy(slot->found.address, slot->wanted.address, sizeof slot->found.address);
        slot->found.port = slot->wanted.port;
        return;
    case SLOT_OPEN:
        slot->found.is_open = true;
        slot->is_polled = false;
        return;
    case SLOT_CUT:
        slot->is_polled = false; /* The next poll shows whether the sessions have ended. */
        return;
    }
}
