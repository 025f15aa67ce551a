#include "server/model/network/port_ranges.h"

#include <stdlib.h>

#include "server/base/mem.h"

void port_ranges_free(struct port_ranges ranges)
{
    free(ranges.list);
}

void port_ranges_add(struct port_ranges *ranges, uint32_t first, uint32_t last)
{
    if (first == 0 || first > last || last > UINT16_MAX)
        return;
    ranges->list = mem_resize(ranges->list, ranges->count + 1, sizeof *ranges->list);
    ranges->list[ranges->count++] = (struct port_range){(uint16_t)first, (uint16_t)last};
}

void port_ranges_add_all(struct port_ranges *ranges, const struct port_ranges *more)
{
    for (size_t i = 0; i < more->count; i++)
        port_ranges_add(ranges, more->list[i].first, more->list[i].last);
}

static int compare_ranges(const void *a, const void *b)
{
    return ((const struct port_range *)a)->first - ((const struct port_range *)b)->first;
}

/* The list must be sorted, and not empty. */
static void join_within(struct port_ranges *ranges, int distance)
{
    struct port_range *joined = ranges->list;

    for (const struct port_range *next = joined + 1; next < ranges->list + ranges->count; next++)
        if (next->first - joined->last > distance)
            *++joined = *next;
        else if (next->last > joined->last)
            joined->last = next->last;
    ranges->count = (size_t)(joined - ranges->list) + 1;
}

void port_ranges_join(struct port_ranges *ranges, size_t max)
{
    if (ranges->count == 0)
        return;
    qsort(ranges->list, ranges->count, sizeof *ranges->list, compare_ranges);
    join_within(ranges, 1);
    for (int distance = 2; ranges->count > max; distance *= 2)
        join_within(ranges, distance);
}
