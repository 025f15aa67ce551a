#include "server/api/ecs/connect/targets.h"

#include <math.h>

/* HAProxy divides an SRV record's weight by WEIGHT_UNIT, and rounds up. */
enum { WEIGHT_UNIT = 256, WEIGHT_UNITS_MAX = 255 };

/* The tasks on one side of a shift. Without a shift, all tasks are blue. */
struct side {
    bool is_green, needs_health;
    size_t count, chosen;
    uint32_t traffic;
};

static bool is_on_side(const struct endpoint *endpoint, const struct side *side)
{
    return endpoint->traffic > 0 && endpoint->is_green == side->is_green &&
           (endpoint->is_healthy || !side->needs_health);
}

static struct side side_of(const struct endpoints *endpoints, bool is_green, bool needs_health)
{
    struct side side = {.is_green = is_green, .needs_health = needs_health};

    for (size_t i = 0; i < endpoints->count; i++)
        if (is_on_side(&endpoints->items[i], &side)) {
            side.count++;
            side.traffic = endpoints->items[i].traffic;
        }
    return side;
}

static uint16_t weight_of(const struct side *side, const struct side *other)
{
    double ratio;

    if (other->chosen == 0)
        return 1;
    ratio = (double)(side->traffic * other->chosen) / (double)(other->traffic * side->chosen);
    return (uint16_t)(WEIGHT_UNIT * fmax(1, round(WEIGHT_UNITS_MAX * fmin(1, ratio))));
}

/* Add consecutive tasks of a side, starting at a position that depends on `share`. */
static void add_side(const struct endpoints *endpoints, const struct side *side,
                     const struct side *other, uint8_t share, struct connect_targets *out)
{
    size_t position = side->count - share * side->count / CONNECT_SHARES;

    for (size_t i = 0; i < endpoints->count && side->count > 0; i++) {
        size_t at = is_on_side(&endpoints->items[i], side) ? position++ % side->count : SIZE_MAX;

        if (at < side->chosen) {
            out->instances[out->count + at] = endpoints->items[i].instance;
            out->weights[out->count + at] = weight_of(side, other);
        }
    }
    out->count += side->chosen;
}

void connect_targets_choose(const struct endpoints *endpoints, uint8_t share,
                            struct connect_targets *out)
{
    struct side blue = side_of(endpoints, false, true), green = side_of(endpoints, true, true);
    size_t max;

    if (blue.count + green.count == 0) {
        blue = side_of(endpoints, false, false);
        green = side_of(endpoints, true, false);
    }
    max = blue.count > 0 && green.count > 0 ? CONNECT_TARGETS_MAX / 2 : CONNECT_TARGETS_MAX;
    blue.chosen = blue.count < max ? blue.count : max;
    green.chosen = green.count < max ? green.count : max;
    out->count = 0;
    add_side(endpoints, &blue, &green, share, out);
    add_side(endpoints, &green, &blue, share, out);
}
