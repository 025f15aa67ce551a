/*
 * Decides whether a service has survived a zone, from what was measured and from the weaknesses
 * that `cais doctor` sees in the configuration. Pure.
 *
 * Either can fail a service, because a load misses much: a request need not call outside, or reach
 * the database. Only a measurement can pass it.
 */
#pragma once

#include <jansson.h>

#include "server/lab/load/load_stats.h"
#include "server/lab/rehearsal/timeline.h"

enum {
    ZONE_BASELINE_MS = 2000, /* All requests of this time before a cut must have been answered. */
    ZONE_PROOF_MS = 5000,    /* So must those of this time at its end. */
};

/* The circumstances of one zone's cut. */
struct zone_trial {
    const char *zone;
    const json_t *findings; /* Those of InspectState, from just before the cut. May be NULL. */
    unsigned aws_speed;     /* As in server/lab/world.h. */
    unsigned limit_ms;      /* Requests may fail or be slow for this long, in the lab's time. */
};

/* What was measured of one service. */
struct zone_evidence {
    char *obstacle; /* Why nothing was; the other fields are then unused. */
    struct load_stats stats;
    struct load_stats_span cut; /* The requests of this span were sent without the zone. */
    char *shortfall;            /* Which tasks were not replaced; NULL if all were. */
};

void zone_evidence_fini(struct zone_evidence *evidence);

/* Before the cut, `cut` spans all requests. Return whether the latest were all answered. */
bool zone_has_baseline(const struct zone_evidence *evidence);

/* Return whether the latest requests were all answered, and about as fast as before the cut. */
bool zone_outage_has_ended(const struct zone_evidence *evidence);

/* Return what a finding says would not survive the zone, such as "service shop/web", or NULL. */
const char *zone_finding_affects(const json_t *finding, const char *zone);

/* Return the row for such a subject (docs/reference/check-zones.md), which the caller frees.
 * `evidence` is NULL if the subject had no load. *out_basis is what a failure rests on. */
json_t *zone_verdict(const struct zone_trial *trial, const char *subject,
                     const struct zone_evidence *evidence, struct timeline_evidence *out_basis);

/* Turn the failures among a zone's rows into `untested`, because a busy machine explains them. */
void zone_rows_excuse(json_t *rows);
