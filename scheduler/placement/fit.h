/*
 * Checks which services could run on a given worker.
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

struct fit_candidate {
    uint64_t service_seq, deployment_seq;
    const char *service; /* Borrowed from the view. */
};

/* List the deployments that have a running task, and whose tasks the worker could be given if it
 * had capacity and their volumes. Daemons are left out, since their tasks never move. */
void fit_candidates(const struct view *view, uint64_t worker_seq,
                    void (*each)(void *context, const struct fit_candidate *candidate),
                    void *context);
