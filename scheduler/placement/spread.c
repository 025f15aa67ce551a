#include "scheduler/placement/spread.h"

#include <stdlib.h>

#include "scheduler/view/worker_class.h"
#include "server/base/mem.h"

static void by_zone(struct spread *spread, const struct view *view)
{
    spread->count = view->zone_count + 1;
    spread->parents = mem_new_array(uint32_t, spread->count);
}

/* Find or add the branch for an attribute value below `parent`. Its key is "PARENT/VALUE". */
static uint32_t branch_at(struct spread *spread, struct textmap *branches, uint32_t parent,
                          const char *value)
{
    char *key = mem_format("%u/%s", parent, value);
    uint32_t *known = textmap_get(branches, key);

    if (known) {
        free(key);
        return *known;
    }
    known = mem_new(uint32_t);
    *known = (uint32_t)spread->count++;
    spread->parents = mem_resize(spread->parents, spread->count, sizeof *spread->parents);
    spread->parents[*known] = parent;
    textmap_add(branches, key, known);
    return *known;
}

static void branches_fini(struct textmap *branches)
{
    for (size_t i = 0; i < branches->cap; i++) {
        free((char *)branches->slots[i].key);
        free(branches->slots[i].value);
    }
    textmap_fini(branches);
}

/* Level by level, so that parents get lower numbers. */
static void by_attributes(struct spread *spread, const struct view *view, const struct order *order)
{
    struct textmap branches = {0};

    spread->leaves = mem_new_array(uint32_t, view->worker_class_count);
    spread->parents = mem_new(uint32_t);
    spread->count = 1;
    for (size_t level = 0; level < order->level_count; level++) {
        const char *attribute = order->levels[level].attribute;

        for (size_t i = 0; i < view->worker_class_count; i++) {
            const struct worker_class *class = view->worker_classes[i];

            if (class)
                spread->leaves[i] = branch_at(spread, &branches, spread->leaves[i],
                                              attribute ? worker_class_value(class, attribute)
                                                        : view->zones[class->zone]);
        }
    }
    branches_fini(&branches);
}

void spread_init(struct spread *spread, const struct view *view, const struct order *order)
{
    *spread = (struct spread){0};
    if (order_is_by_zone(order))
        by_zone(spread, view);
    else
        by_attributes(spread, view, order);
}

void spread_fini(struct spread *spread)
{
    free(spread->parents);
    free(spread->leaves);
}

uint32_t spread_leaf(const struct spread *spread, const struct worker *worker)
{
    return spread->leaves ? spread->leaves[worker->class->index] : worker->class->zone + 1;
}

uint64_t *spread_weigh(const struct spread *spread, const struct group_counts *group_counts)
{
    uint64_t *weights = mem_new_array(uint64_t, spread->count);

    for (uint32_t i = 0; i < group_counts->count; i++) {
        const struct presence *presence = &group_counts->presences[i];
        uint32_t at = spread_leaf(spread, presence->worker);

        for (; at != SPREAD_ROOT; at = spread->parents[at])
            weights[at] += presence->tasks + presence->in_flight;
    }
    return weights;
}
