/*
 * What the commands of `cais machines` share. A machine is not stored anywhere: it is the nodes
 * (workers and managers) that report one boot id, and the managers at its addresses.
 */
#pragma once

#include <jansson.h>

#include "proto/ask.pb-c.h"
#include "server/cli/operate.h"
#include "server/model/efs/pool_health.h"

int machines_reboot_main(int argc, char **argv);
int machines_replace_main(int argc, char **argv);

/* ---- machine_calls.c. Workers and managers are items of ListWorkers and ListManagers. */

struct machine_reply {
    Ask__Machine *machine; /* NULL unless the node has described it. */
    /* Why the request failed or, with `machine`, what the worker does not serve. May be NULL. */
    char *problem;
    bool is_lost; /* The request was sent, but its outcome is unknown. */
    bool can_retry;
};

struct machine_reply machine_describe(const struct operate *operate, const json_t *node);
struct machine_reply machine_reboot(const struct operate *operate, const json_t *node,
                                    const char *boot_id);
void machine_reply_fini(struct machine_reply *reply);

static inline void machine_reply_fini_scoped(struct machine_reply *reply)
{
    machine_reply_fini(reply);
}

/* Call an action that lists something, and return that member of its response, which the caller
 * frees. On failure return NULL, after printing an error unless `program` is NULL. */
json_t *machines_list(const char *program, const struct operate *operate, const char *action,
                      const char *member);
bool machines_list_has(const json_t *array, const json_t *value);

bool listed_manager_responds(const json_t *manager);
bool listed_worker_is_member(const json_t *worker);
bool listed_node_is_named(const json_t *node, const char *name_or_id);

/* ---- pool_guard.c. `lost` is NULL, or the workers of a machine that is gone for good. */

struct flag pool_guard_flag(bool *out);
bool listed_worker_has_pool(const json_t *worker);

/* The caller frees the result. */
struct pool_health pool_guard_check(const struct operate *operate, const json_t *lost);

/* Return whether the pool has healed files since *backlog was stored, and store it. */
bool pool_guard_progresses(const struct pool_health *health, uint64_t *backlog);

/* Wait while the pool heals. If it cannot, print an error and return false. */
bool pool_guard_await(const char *program, const struct operate *operate, const json_t *lost);

/* The same, if the worker with this name or id is connected and has a pool. */
bool pool_guard_await_for(const char *program, const struct operate *operate, const char *name);

/* ---- readiness.c */

enum { READINESS_IGNORED_MAX = 100 };

struct readiness {
    const struct operate *operate;
    /* Names of managers, workers, services and floating addresses that are not checked. */
    const char *ignored[READINESS_IGNORED_MAX + 1];
    size_t ignored_count;
    /* The counts when the cluster was last ready. They must not fall. */
    size_t voter_count, address_node_count;
    json_int_t leader_index; /* The end of the log at the previous check. */
    bool ignores_pool;
    bool has_pool_progressed; /* Since the previous check, which found `pool_backlog`. */
    uint64_t pool_backlog;
};

/* Return NULL if the cluster is ready to lose a machine, or else the first reason why it is not,
 * which the caller frees. */
char *readiness_check(struct readiness *readiness);
bool readiness_ignores(const struct readiness *readiness, const char *name);

/* Remove a worker, given by name or id, and warn if it is too old to stop its tasks. Return the
 * response, which the caller frees, or NULL after printing an error. */
json_t *worker_remove(const char *program, const struct operate *operate, const char *name,
                      bool abandons_volumes);
