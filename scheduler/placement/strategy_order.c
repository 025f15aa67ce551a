#include "scheduler/placement/strategy_order.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/base/must.h"

static const char zone_attribute[] = "ecs.availability-zone";

bool order_has(const struct order *order, enum order_part part)
{
    for (size_t i = 0; i < order->part_count; i++)
        if (order->parts[i] == part)
            return true;
    return false;
}

bool order_is_by_zone(const struct order *order)
{
    return order->level_count == 0 || (order->level_count == 1 && !order->levels[0].attribute);
}

/* Does nothing if an earlier part already decides the order. */
static void add_part(struct order *order, enum order_part part)
{
    if (order_has(order, part) || order_has(order, ORDER_RANDOM))
        return;
    must(order->part_count < ORDER_PARTS);
    order->parts[order->part_count++] = part;
}

/* A NULL attribute means the zone. */
static void add_level(struct order *order, const char *attribute)
{
    if (order->level_count == ORDER_LEVELS || order_has(order, ORDER_RANDOM))
        return;
    order->levels[order->level_count++] =
        (struct order_level){.attribute = mem_string(attribute), .after = order->part_count};
}

static void add_spread(struct order *order, const char *field)
{
    if (strcasecmp(field, "instanceId") == 0 || strcasecmp(field, "host") == 0) {
        add_part(order, ORDER_GROUP_TASKS);
        return;
    }
    if (strncmp(field, "attribute:", 10) == 0)
        field += 10;
    add_level(order, strcmp(field, zone_attribute) == 0 ? NULL : field);
}

static void add(struct order *order, const struct view_strategy *strategy)
{
    switch (strategy->kind) {
    case VIEW_SPREAD:
        add_spread(order, strategy->field);
        break;
    case VIEW_BINPACK:
        add_part(order, strcasecmp(strategy->field, "cpu") == 0 ? ORDER_CPU : ORDER_MEMORY);
        break;
    case VIEW_RANDOM:
    default:
        add_part(order, ORDER_RANDOM);
        break;
    }
}

/* Add parts that break ties. */
static void add_tie_breakers(struct order *order)
{
    if (order_has(order, ORDER_CPU) || order_has(order, ORDER_MEMORY)) {
        add_part(order, ORDER_CPU);
        add_part(order, ORDER_MEMORY);
    } else {
        add_part(order, ORDER_GROUP_TASKS);
        add_part(order, ORDER_TASKS);
    }
}

void order_init(struct order *order, const struct view_strategy *strategies, size_t count)
{
    *order = (struct order){.is_explicit = count > 0};
    if (count == 0)
        add_level(order, NULL);
    for (size_t i = 0; i < count; i++)
        add(order, &strategies[i]);
    add_tie_breakers(order);
}

void order_fini(struct order *order)
{
    for (size_t i = 0; i < order->level_count; i++)
        free(order->levels[i].attribute);
    *order = (struct order){0};
}
