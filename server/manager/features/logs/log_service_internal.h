/*
 * Internals shared by the log service's files.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "server/manager/features/logs/log_service.h"

struct log_service {
    struct log_store *store;
    char *dir, *zone;
    _Atomic uint64_t store_id; /* logcopy.Progress.store; 0 until the copier has set it. */
    _Atomic bool has_peers;    /* As passed to log_copies_enable(). */
    struct log_writers *writers;
    struct env *env;
    struct core *core;
    struct tallies *tallies;
    struct keyring *keys;    /* NULL if there is no key. */
    _Atomic bool is_failing; /* The last file could not be finished. */
    pthread_t maintenance_thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool closing;
    bool is_full; /* The store has reported being full since the maintenance thread last checked. */
    bool should_finish;             /* log_service_finish_soon() was called since then. */
    struct log_store_counts logged; /* As last logged. Private to the maintenance thread. */
};

/* Have the maintenance thread finish the current file, however small it is. */
void log_service_finish_soon(struct log_service *service);

/* Get the oldest time that a group retains, or UINT64_MAX if this manager knows no such group. */
int log_service_retention(const struct log_service *service, uint64_t group, uint64_t *out_ms);
