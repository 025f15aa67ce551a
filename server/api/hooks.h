/*
 * The points at which an optional service takes part in the work of the core, which may not include
 * it. A service fills in the hooks that it needs, and apis.c lists the services in the order in
 * which they are called. Each function returns 0 or -errno.
 *
 * Prefer a row of the service's own api_definition, or reading the core's tables, to a new hook.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "proto/network.pb-c.h"
#include "proto/operator_doctor.pb-c.h"
#include "proto/operator_services.pb-c.h"
#include "proto/volume.pb-c.h"
#include "server/api/access.h"

struct alarm_change;
struct apply;
struct policy_search;
struct render;
struct task_rights;

struct hooks {
    /* ---- Within apply. These may write tables, and cannot refuse the command. */

    /* An alarm has changed its state, and its record is written. */
    int (*alarm_changed)(struct apply *a, const struct alarm_change *change);
    /* A worker has registered, for the first time or again. */
    int (*worker_registered)(struct apply *a, uint64_t worker_seq, const char *pool,
                             const char *cluster);
    /* A request has set a worker's status, even to the same value. */
    int (*worker_status_set)(struct apply *a, uint64_t worker_seq);
    /* A worker has sent a valid report of its volumes. */
    int (*volumes_reported)(struct apply *a, const State__Worker *worker,
                            const Volume__Report *report);
    /* A service has been created, and has no tasks yet. The hook may open its channel (channel.h).
     */
    int (*service_creating)(struct apply *a, State__Service *service);
    /* A service has a new revision, which is not written yet and has no images. The hook may add
     * some, on the heap, and so choose the digests that the revision's tasks run. */
    int (*revision_creating)(struct apply *a, const State__Service *service,
                             State__ServiceRevision *revision);
    /* A member's task is about to be stored. The hook may add groups to its attachment. */
    int (*member_attaching)(struct apply *a, const State__Task *task,
                            Network__Attachment *attachment);
    /* No volume uses this directory of the file system pool any more, or ever will. */
    int (*pool_directory_unused)(struct apply *a, const char *id);
    /* A cluster without services and tasks is to be deleted, which fails if workers remain. */
    int (*cluster_deleting)(struct apply *a, const State__Cluster *cluster, size_t worker_count);

    /* ---- Permissions that a call to any API needs of this service. */

    /* For the pool of a capacity provider that the call creates. */
    int (*access_pool)(struct access *access, const char *pool);
    /* For what the tasks are given whose code the call supplies (ecs/task_rights.h). */
    int (*access_task)(struct access *access, const struct task_rights *task);
    /* For resources that the call affects indirectly. These needs come last, and may depend on the
     * earlier ones. `access` may lack an operation and a request. */
    access_collector *access_implied;

    /* ---- Networks */

    /* The records that prevent the deletion of a subnet or security group (dependents.h). */
    const struct network_users *network_users;
    /* Add to the layout that workers receive, which is on the heap. */
    int (*extend_layout)(struct txn *txn, Network__Layout *layout);

    /* ---- Volumes */

    /* Add standing orders for a volume of which the worker has a copy. */
    int (*order_volume)(struct txn *txn, const Volume__Volume *volume, uint64_t worker_seq,
                        Volume__SyncResponse *response);

    /* ---- `cais services` and the console */

    /* Set condition->replication, if this service with a channel runs a replicated database. */
    int (*describe_replication)(struct txn *txn, const State__Service *service,
                                Operator__ServiceCondition *condition);

    /* ---- `cais doctor` */

    /* Pass each stored policy to policy_search_resource() (iam/unsupported.h). */
    int (*search_policies)(struct txn *txn, const struct policy_search *search);
    /* Add findings about resources that are too open (doctor/exposure.h), and all others. */
    int (*inspect_exposure)(const struct render *render, Operator__Inspection *inspection);
    int (*inspect)(const struct render *render, Operator__Inspection *inspection);
    /* If the service runs a database, set *out to its name as the subject of a finding. The caller
     * frees it. */
    int (*name_database)(struct txn *txn, uint64_t service_seq, char **out);
};

extern const struct hooks *const all_hooks[]; /* NULL-terminated (apis.c). */

/* Call a function of each service that has it, until one fails. Evaluates to 0 or that error. */
#define HOOKS_CALL(function, ...)                                                                  \
    __extension__({                                                                                \
        int result_ = 0;                                                                           \
        for (const struct hooks *const *at_ = all_hooks; *at_ && result_ == 0; at_++)              \
            if ((*at_)->function)                                                                  \
                result_ = (*at_)->function(__VA_ARGS__);                                           \
        result_;                                                                                   \
    })
