/*
 * Checks whether services could run on a worker that is given, as the target of a volume's move is.
 */
#pragma once

#include "scheduler/placement/place.h"

struct fit_result {
    enum place_reason reason; /* PLACE_OK: they fit. */
    /* These are borrowed from the view, and valid until it changes. */
    const char *service; /* The first one that does not fit. */
    const char *missing; /* As in place_result. */
};

/* Check one task of each service's primary deployment, with their CPU and memory added up. Where
 * their volumes are does not matter. A service that the view does not have fits anywhere. */
struct fit_result fit_services(const struct view *view, const uint64_t *service_seqs, size_t count,
                               uint64_t worker_seq);
