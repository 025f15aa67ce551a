/*
 * The ECS service and task of a DB instance, and the status that follows from them. The status is
 * never stored, so it cannot outlast its evidence.
 */
#pragma once

#include "server/services/rds/api/replicas.h"

#define DB_GENERATION "RDS_GENERATION" /* The variable that ties a definition to a generation. */
#define DB_CONTAINER  "engine"         /* The only one of a task. */

/* Parts that do not exist are NULL. With db_has_members(), `task` is the primary's. */
struct db_parts {
    State__Cluster *cluster;
    State__Service *service;       /* Active or draining. */
    State__Deployment *deployment; /* The primary one, if it has the instance's generation. */
    State__Task *task;             /* The task of that deployment that should be running. */
    State__TaskStatus *status;
    State__Worker *worker;
    char *stop_reason;    /* Of that deployment's newest stopped task. */
    unsigned crash_count; /* How many of its tasks in a row have exited soon after their start. */
    bool has_run;         /* A recent task of the service has started. */
    bool is_healthy;      /* The task passes its health check, on a connected worker. */

    /* With db_has_members(). The instance is then healthy if it can acknowledge commits. */
    struct db_replicas replicas;
    bool has_all_members; /* Each works, and has the instance's generation. */
    bool is_changing;     /* The instance's transition has not reached every member. */
};

/* *out must be zeroed. Call db_parts_fini() also after a failure. */
int db_parts_read(struct txn *txn, const Database__Instance *instance, struct db_parts *out);
void db_parts_fini(struct db_parts *parts);

static inline void db_parts_fini_scoped(struct db_parts *parts)
{
    db_parts_fini(parts);
}

/* Get the instance that a service is part of. *out stays NULL if there is none. */
int db_service_instance(struct txn *txn, const State__Service *service, Database__Instance **out);

/* For these two, `definition` may be NULL. The value is borrowed from it, or NULL. */
const char *db_definition_variable(const State__TaskDefinition *definition, const char *name);
bool db_definition_is_current(const Database__Instance *instance,
                              const State__TaskDefinition *definition);

static inline bool db_is_available(const Database__Instance *instance, const struct db_parts *parts)
{
    return instance->phase == DB_PHASE(SERVE) && parts->is_healthy && !parts->is_changing;
}

/* Return DBInstanceStatus, which may point into `instance`. */
const char *db_status(const Database__Instance *instance, const struct db_parts *parts);

/* Return whether the worker has the file system, and an agent that runs exclusive tasks. */
bool db_worker_can_take_over(const State__Worker *worker, const char *file_system);

/* Find a zone of the instance's subnets, other than `except`, that has an active and connected
 * worker that can take over. *out_zone stays NULL if there is none; the caller frees it. `except`
 * may be NULL. */
int db_find_zone(struct txn *txn, const Database__Instance *instance, const char *except,
                 char **out_zone);

/* Count the zones of the instance's subnets that have a worker for a member, with this attribute,
 * up to DB_MEMBERS. */
int db_count_member_zones(struct txn *txn, const Database__Instance *instance,
                          const char *attribute, size_t *out);
