/*
 * Measures the resource usage of containers from /proc. This works with any cgroup version or none,
 * and for containers and plain processes alike.
 *
 * A process belongs to the container whose main process is its ancestor or leads its process group.
 * CPU time of exited children is charged to their parents. An experiment's stress process is
 * charged to the container that it targets.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/worker.pb-c.h"

struct usage {
    pid_t root; /* Input: the container's main process. */
    uint64_t cpu_ms;
    uint64_t memory;        /* Resident bytes. */
    uint64_t read, written; /* Bytes of disk I/O; 0 if the counters are not readable. */
};

/* Measure all containers in one pass over /proc. */
void usage_measure(struct usage *items, size_t count);

struct usage_network {
    uint64_t id;             /* ID of the network namespace; the same for all processes in it. */
    uint64_t received, sent; /* Bytes on all interfaces except loopback. */
};

/* Measure the network namespace of a process. Return false if the process is gone or shares the
 * caller's namespace. */
bool usage_network(pid_t pid, struct usage_network *out);

/* Measure all tasks of the worker in `dir`, and whether its disk is nearly full. `out` must be
 * initialised; free its contents with free_unpacked. Reads a few files per process. Thread-safe. */
void usage_of_worker(const char *dir, Worker__Usage *out);

/* Caches usage_of_worker() for one second, for frequent callers. Thread-safe; while one thread
 * measures, the others wait. */
struct usage_cache;

struct usage_cache *
usage_cache_new(const char *dir);                 /* Copies `dir`. The caller frees the result. */
void usage_cache_free(struct usage_cache *cache); /* Accepts NULL. */

/* Lock the cache and return the usage, which is valid until the same thread calls
 * usage_cache_unlock(). */
const Worker__Usage *usage_cache_lock(struct usage_cache *cache);
void usage_cache_unlock(struct usage_cache *cache);
