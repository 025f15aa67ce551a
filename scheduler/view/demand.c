#include "scheduler/view/demand.h"

#include <stdlib.h>

#include "scheduler/view/view_internal.h"
#include "server/base/mem.h"

void port_set_fini(struct port_set *set)
{
    free(set->keys);
    *set = (struct port_set){0};
}

static void add(struct port_set *set, uint32_t key)
{
    mem_reserve(set->keys, set->count, set->cap);
    set->keys[set->count++] = key;
}

static void remove_one(struct port_set *set, uint32_t key)
{
    for (size_t i = 0; i < set->count; i++) {
        if (set->keys[i] == key) {
            set->keys[i] = set->keys[--set->count];
            return;
        }
    }
}

void port_set_copy(struct port_set *set, const struct view_port *ports, size_t count)
{
    set->count = 0;
    for (size_t i = 0; i < count; i++)
        add(set, (uint32_t)ports[i].number * 2 + ports[i].udp);
}

void port_set_add(struct port_set *set, const struct port_set *more)
{
    for (size_t i = 0; i < more->count; i++)
        add(set, more->keys[i]);
}

void port_set_remove(struct port_set *set, const struct port_set *less)
{
    for (size_t i = 0; i < less->count; i++)
        remove_one(set, less->keys[i]);
}

bool port_set_intersects(const struct port_set *a, const struct port_set *b)
{
    for (size_t i = 0; i < a->count; i++)
        for (size_t j = 0; j < b->count; j++)
            if (a->keys[i] == b->keys[j])
                return true;
    return false;
}

/* ---- countable resources */

void resource_set_fini(struct resource_set *set)
{
    free(set->resources);
    *set = (struct resource_set){0};
}

static struct resource_amount *resource_at(struct resource_set *set, uint32_t name)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->resources[i].name == name)
            return &set->resources[i];
    mem_reserve(set->resources, set->count, set->cap);
    set->resources[set->count] = (struct resource_amount){.name = name};
    return &set->resources[set->count++];
}

void resource_set_copy(struct view *view, struct resource_set *set,
                       const struct view_quantity *from, size_t count)
{
    set->count = 0;
    for (size_t i = 0; i < count; i++)
        resource_at(set, view_resource_at(view, from[i].name))->count += from[i].count;
}

void resource_set_add(struct resource_set *set, const struct resource_set *more, int times)
{
    for (size_t i = 0; i < more->count; i++)
        resource_at(set, more->resources[i].name)->count += more->resources[i].count * times;
}

int64_t resource_set_get(const struct resource_set *set, uint32_t name)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->resources[i].name == name)
            return set->resources[i].count;
    return 0;
}

/* ---- a task's total need */

void need_fini(struct need *need)
{
    port_set_fini(&need->ports);
    resource_set_fini(&need->resources);
}

void need_copy(struct need *to, const struct need *from)
{
    to->cpu = from->cpu;
    to->memory = from->memory;
    port_set_add(&to->ports, &from->ports);
    resource_set_add(&to->resources, &from->resources, 1);
}
