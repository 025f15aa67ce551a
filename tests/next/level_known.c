/*
 * The levels that a future version of cais would know: one more level, which treats resource tags
 * as a new feature. It replaces proto/level/level_known.c in a separate program, so that an upgrade
 * is tested with two real programs (tests/e2e/test_upgrade.py).
 */
#include "proto/ecs.pb-c.h"
#include "proto/level/level.h"

static const struct level_row rows[] = {
    {&ecs__tag_resource_request__descriptor, NULL, 6},
};

const struct levels levels_known = {
    .release = "0.6.0", .lowest = 1, .previous = 5, .highest = 6, .rows = rows, .row_count = 1};
