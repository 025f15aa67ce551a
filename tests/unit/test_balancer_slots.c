/*
 * Test adding and removing targets in a backend's slots: an HAProxy that follows the commands never
 * sends a request to a removed target's address.
 */
#include "server/worker/balancer/slots.h"

#include <string.h>

#include "server/base/rng.h"
#include "tests/unit/cases.h"

enum { TARGETS = 12, STEPS = 20000 };

/* A model of HAProxy's slots and the number of sessions at each address. */
struct backend {
    struct slot_state slots[64];
    unsigned sessions[64];
};

static void run_next_command(struct backend *backend, struct slot *slot, size_t index)
{
    enum slot_command command = slot_next(slot);
    struct slot_state *actual = &backend->slots[index];

    switch (command) {
    case SLOT_IN_SYNC:
        return;
    case SLOT_CLOSE:
        actual->is_open = false;
        break;
    case SLOT_ADDRESS:
        ck_assert(!actual->is_open);
        ck_assert_uint_eq(backend->sessions[index], 0);
        *actual = slot->wanted;
        actual->is_open = false;
        break;
    case SLOT_OPEN:
        ck_assert(!actual->is_open);
        ck_assert_uint_eq(actual->port, slot->target);
        actual->is_open = true;
        break;
    case SLOT_CUT:
        ck_assert(slot->is_leaving);
        backend->sessions[index] = 0;
        break;
    }
    slot_done(slot, command);
}

static void poll_backend(const struct backend *backend, struct slots *slots)
{
    for (size_t i = 0; i < slots->count; i++) {
        slots->items[i].found = backend->slots[i];
        slots->items[i].sessions = backend->sessions[i];
        slots->items[i].is_polled = true;
        slot_free_if_idle(&slots->items[i]);
    }
}

/* Make a random change. A target's number is its port, and an open slot has its target's port. */
static void random_change(struct rng *rng, struct backend *backend, struct slots *slots,
                          bool registered[])
{
    uint64_t target = 1 + rng_below(rng, TARGETS);
    size_t place = slots_find(slots, target, rng_below(rng, slots->count));
    struct slot *slot = place == NO_SLOT ? NULL : &slots->items[place];
    size_t index = rng_below(rng, slots->count);

    switch (rng_below(rng, 5)) {
    case 0:
        if (!slot)
            registered[target] = slots_assign(slots, target, "10.0.0.1", (uint32_t)target) != NULL;
        return;
    case 1:
        if (slot && registered[target]) {
            slot_leave(slot);
            slot->must_cut = true;
        }
        registered[target] = false;
        return;
    case 2:
        if (slot && !slot->is_leaving)
            slot->wanted.is_open = rng_below(rng, 2);
        return;
    case 3:
        if (backend->slots[index].is_open)
            backend->sessions[index]++;
        return;
    default:
        if (backend->sessions[index] > 0)
            backend->sessions[index]--;
        return;
    }
}

TEST(haproxy_gets_there_by_safe_steps, .rows = 20)
{
    struct backend backend = {0};
    struct slots slots = {.group = 1};
    bool registered[TARGETS + 1] = {false};
    struct rng rng;

    rng_seed(&rng, (uint64_t)_i);
    slots_grow(&slots, 8);
    for (size_t i = 0; i < slots.count; i++)
        backend.slots[i] = (struct slot_state){"127.0.0.1", 1, false};
    poll_backend(&backend, &slots);
    for (int step = 0; step < STEPS; step++) {
        size_t index = rng_below(&rng, slots.count);

        random_change(&rng, &backend, &slots, registered);
        run_next_command(&backend, &slots.items[index], index);
        if (rng_below(&rng, 10) == 0)
            poll_backend(&backend, &slots);
    }
    for (int round = 0; round < 5; round++) {
        for (size_t i = 0; i < slots.count; i++)
            while (slot_next(&slots.items[i]) != SLOT_IN_SYNC)
                run_next_command(&backend, &slots.items[i], i);
        poll_backend(&backend, &slots);
    }
    for (size_t i = 0; i < slots.count; i++) {
        ck_assert(!slots.items[i].is_leaving);
        ck_assert(backend.slots[i].is_open ==
                  (slots.items[i].target && slots.items[i].wanted.is_open));
    }
    slots_fini(&slots);
}

TEST(there_is_room_for_twice_the_targets)
{
    for (size_t targets = 0; targets < 2000; targets++)
        ck_assert_uint_ge(slots_for(targets), 2 * targets);
    ck_assert_uint_ge(slots_for(0), 20); /* Scaling out from zero needs no reload. */
}
