/*
 * Collects the findings of `cais doctor` from all sources, merges those that several machines
 * report, and prints them.
 *
 * One dead machine causes many findings. So silent nodes are recorded apart, with the findings that
 * they explain, and the printed report starts with them.
 */
#pragma once

#include <jansson.h>
#include <stdio.h>

#include "server/cli/connection/contact.h"
#include "server/model/doctor/findings.h"

struct diagnosis;

struct diagnosis *diagnosis_new(void);
void diagnosis_free(struct diagnosis *diagnosis);

/* Add a finding about the `name` of a `noun`, such as "worker" and "a". `name` may be NULL. */
void diagnosis_add(struct diagnosis *diagnosis, const struct finding_kind *kind, const char *noun,
                   const char *name, const char *format, ...) __attribute__((format(printf, 5, 6)));

/* Add the findings of an operator.Inspection, as JSON or as a message. */
void diagnosis_merge(struct diagnosis *diagnosis, const json_t *inspection);
void diagnosis_merge_message(struct diagnosis *diagnosis, const Operator__Inspection *inspection);

/* Also add the findings that are only for production, from the inspections that are merged from now
 * on. */
void diagnosis_include_production(struct diagnosis *diagnosis);

/* Return how many merged inspections of this subject, such as "worker a", had the checks for
 * production. */
size_t diagnosis_production_count(const struct diagnosis *diagnosis, const char *subject);

/* Record that a "manager" or a "worker" does not answer. This adds no finding. */
void diagnosis_add_silent(struct diagnosis *diagnosis, const char *noun, const char *name);

/* Record that silent nodes explain the findings of a check about a subject, including those that
 * are added later. `noun` and `name` are as for diagnosis_add(). */
void diagnosis_blame(struct diagnosis *diagnosis, const char *check, const char *noun,
                     const char *name);

/* Record a machine's clock. It read `started_ms` and `ended_ms` after this process sent its request
 * at `sent_ms`, on the monotonic clock, and before now. */
void diagnosis_add_clock(struct diagnosis *diagnosis, const char *subject, uint64_t sent_ms,
                         int64_t started_ms, int64_t ended_ms);

/* Report the clocks that differ from most others by more than the delays can explain. */
void diagnosis_compare_clocks(struct diagnosis *diagnosis);

/* Return the findings as an array, the most severe first. The caller frees the result. */
json_t *diagnosis_findings(const struct diagnosis *diagnosis);
size_t diagnosis_count(const struct diagnosis *diagnosis, const char *severity);

/* Return an array of the silent nodes: "manager a", "worker a", or "a" for both. The caller frees
 * the result. */
json_t *diagnosis_silent(const struct diagnosis *diagnosis);
bool diagnosis_is_blamed(const struct diagnosis *diagnosis, const json_t *finding);

/* ---- report.c */

void diagnosis_print(const struct diagnosis *diagnosis, FILE *to);

/* Print the result of checklist_new() (checklist.h). */
void diagnosis_print_checklist(const struct diagnosis *diagnosis, const json_t *checklist,
                               FILE *to);

/* ---- listings.c: judge the responses of the List operations. No I/O. */

/* Mark the managers of this version that are missing from the response of InspectManagers. One that
 * can send but not receive does not look silent to the leader. */
void mark_deaf_managers(json_t *response, const json_t *inspected);

/* Take the managers that are missing from that response as the reason why there is no leader. */
void diagnose_missing_managers(struct diagnosis *diagnosis, const json_t *inspected);

void diagnose_managers(struct diagnosis *diagnosis, const json_t *response);
void diagnose_workers(struct diagnosis *diagnosis, const json_t *response);
void diagnose_versions(struct diagnosis *diagnosis, const json_t *managers, const json_t *workers);
void diagnose_addresses(struct diagnosis *diagnosis, const json_t *response);
void diagnose_volumes(struct diagnosis *diagnosis, const json_t *response);
void diagnose_waits(struct diagnosis *diagnosis, const json_t *response);

/* Count the volumes whose backups diagnose_volumes() checks. */
size_t count_volumes_to_back_up(const json_t *response);

/* ---- worker_machines.c: have the connected workers of a ListWorkers response inspect themselves.
 */

void diagnose_worker_machines(struct diagnosis *diagnosis, struct contact *contact,
                              const json_t *response);

SCOPED(struct diagnosis *, diagnosis_free);
