/*
 * What the next version of cais would know: one level more, with which the tags of resources come
 * as if they were new. Linked into a program of its own in place of proto/level/level_known.c, so
 * that an upgrade is tried with two real programs (tests/e2e/test_upgrade.py).
 */
#include "proto/ecs.pb-c.h"
#include "proto/level/level.h"

static const struct level_row rows[] = {
    {&ecs__tag_resource_request__descriptor, NULL, 4},
};

const struct levels levels_known = {
    .release = "0.4.0", .lowest = 1, .highest = 4, .rows = rows, .row_count = 1};
