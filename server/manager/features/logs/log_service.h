/*
 * The log lines that this manager stores in DIR/logs (storage/logs/log_store.h). The service
 * handles the fan-out reads and writes of them, and enforces each group's retention.
 *
 * A background thread finishes files, and removes lines that have expired or whose group is gone.
 */
#pragma once

#include "server/consensus/core/call.h"
#include "server/consensus/members/peer_query.h"
#include "server/manager/features/logs/log_writers.h"
#include "server/manager/features/logs/tallies.h"
#include "server/model/doctor/findings.h"
#include "storage/env/env.h"
#include "storage/logs/log_store.h"

struct log_service;

struct log_service_config {
    const char *manager_dir;
    const char *zone;
    uint64_t max_bytes; /* Disk space limit. */
    struct env *env;    /* The tables, which hold the groups. Borrowed until closed. */
    struct core *core;  /* Borrowed while queries are answered. */
    /* Key for encrypted lines, SEAL_KEY_BYTES long. Copied; NULL if there are none. */
    const uint8_t *key;
    bool encrypts;           /* Whether new lines are encrypted. */
    struct tallies *tallies; /* Counts incoming lines. Borrowed until closed. */
};

/* The caller closes *out. */
int log_service_open(const struct log_service_config *config, struct log_service **out);
void log_service_close(struct log_service *service); /* Accepts NULL. */

/* The context is the log service; if it is NULL, the result is -ENOENT. */
peer_query_handler log_service_answer;

/* Return the memory that is left for clients' lines, without blocking. SIZE_MAX if `service` is
 * NULL or its disk fails, since that is no reason to keep them from the other managers. */
size_t log_service_free_bytes(struct log_service *service);

/* Store lines of this group durably. Callable from any thread. */
int log_service_append(struct log_service *service, uint64_t group, const struct log_batch *lines);

/* Record a worker's progress after its lines are stored. Callable from any thread. */
void log_service_record_progress(struct log_service *service, const struct log_progress *progress);

/* Count stored lines for their group's metric filters; see tallies_count(). */
void log_service_count(struct log_service *service, const State__LogGroup *group,
                       const struct log_batch *lines, const struct tally_run *runs,
                       size_t run_count, uint64_t *left_us);

/* Add a finding for each group that has lost lines within its retention. Accepts a NULL service. */
int log_service_inspect(struct log_service *service, Operator__Inspection *inspection);

/* Like log_store_sizes(). Returns NULL if `service` is NULL. */
struct log_sizes *log_service_sizes(struct log_service *service);
