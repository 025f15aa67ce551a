#include "server/model/task/quantity.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

uint32_t quantity_of(State__Quantity *const *list, size_t count, const char *name)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < count; i++)
        if (strcmp(list[i]->name, name) == 0)
            sum += list[i]->count;
    return sum > UINT32_MAX ? UINT32_MAX : (uint32_t)sum;
}

uint32_t quantity_offered(State__Quantity *const *list, size_t count, const char *name)
{
    uint32_t available = quantity_of(list, count, name);

    return available == 0 && strcmp(name, QUANTITY_ENI) == 0 ? UINT32_MAX : available;
}

static State__Quantity *quantity_new(const char *name, uint32_t count)
{
    State__Quantity *quantity = mem_new(State__Quantity);

    state__quantity__init(quantity);
    quantity->name = mem_string(name);
    quantity->count = count;
    return quantity;
}

static void insert(State__Quantity ***list, size_t *count, size_t at, State__Quantity *quantity)
{
    *list = mem_resize(*list, *count + 1, sizeof **list);
    memmove(*list + at + 1, *list + at, (*count - at) * sizeof **list);
    (*list)[at] = quantity;
    ++*count;
}

static void drop(State__Quantity **list, size_t *count, size_t at)
{
    state__quantity__free_unpacked(list[at], NULL);
    --*count;
    memmove(list + at, list + at + 1, (*count - at) * sizeof *list);
}

bool quantity_change(State__Quantity ***list, size_t *count, const char *name, int64_t delta)
{
    size_t at = 0;
    bool is_listed;
    int64_t new_count;

    while (at < *count && strcmp((*list)[at]->name, name) < 0)
        at++;
    is_listed = at < *count && strcmp((*list)[at]->name, name) == 0;
    new_count = (is_listed ? (int64_t)(*list)[at]->count : 0) + delta;
    if (new_count < 0)
        return false;
    if (new_count > UINT32_MAX)
        new_count = UINT32_MAX;
    if (!is_listed && new_count > 0)
        insert(list, count, at, quantity_new(name, (uint32_t)new_count));
    else if (is_listed && new_count > 0)
        (*list)[at]->count = (uint32_t)new_count;
    else if (is_listed)
        drop(*list, count, at);
    return true;
}

void quantities_free(State__Quantity **list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        state__quantity__free_unpacked(list[i], NULL);
    free(list);
}

State__Quantity **quantities_copy(State__Quantity *const *list, size_t count)
{
    State__Quantity **copy = mem_new_array(State__Quantity *, count);

    for (size_t i = 0; i < count; i++)
        copy[i] = quantity_new(list[i]->name, list[i]->count);
    return copy;
}
