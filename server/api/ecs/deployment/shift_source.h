/*
 * Finds the deployment that currently serves a service's requests, from which the next one must
 * take them over.
 *
 * That is the last completed deployment, as long as one of its tasks runs. Otherwise later,
 * incomplete deployments may be serving, and it is the one with the most running tasks.
 */
#pragma once

#include "server/api/state/apply_internal.h"

struct shift_source {
    uint64_t seq; /* 0 if there is none. */
    /* It is incomplete, but has already shifted the listener rules to its own groups. */
    bool holds_rules;
};

int shift_source_find(struct apply *a, const State__Service *service, struct shift_source *out);
