/*
 * The records that a command caches: read once, changed in memory, and written at its end. A load
 * returns TABLE_ABSENT if the record does not exist.
 */
#pragma once

#include "server/api/state/apply_internal.h"

enum loaded_kind {
    LOADED_CLUSTER_COUNT,
    LOADED_SERVICE,
    LOADED_DEPLOYMENT,
    LOADED_WORKER,
    LOADED_USAGE,
    LOADED_SERVICE_DEPLOYMENT,
};

/* A record cached for the duration of a command. After modifying it, set `changed`, or `counted` if
 * only counts that no planner uses have changed: a deployment's counts or a worker's usage. */
struct loaded {
    enum loaded_kind kind;
    uint64_t seq; /* seq of the cluster, service, (service) deployment or worker. */
    bool changed;
    bool counted;
    union {
        ProtobufCMessage *message;
        State__ClusterCount *count;
        State__Service *service;
        State__Deployment *deployment;
        State__Worker *worker;
        State__WorkerUsage *usage;
        State__ServiceDeployment *service_deployment;
    };
};

int load_cluster_count(struct apply *a, uint64_t cluster_seq, struct loaded **out);
int load_service(struct apply *a, uint64_t service_seq, struct loaded **out);
int load_deployment(struct apply *a, uint64_t service_seq, uint64_t deployment_seq,
                    struct loaded **out);
int load_worker(struct apply *a, uint64_t worker_seq, struct loaded **out);
int load_usage(struct apply *a, uint64_t worker_seq, struct loaded **out);
int load_service_deployment(struct apply *a, uint64_t service_seq, uint64_t deployment_seq,
                            struct loaded **out);

/* Read a worker's record as it was before the command. *out is read-only and valid until the
 * command ends. */
int read_worker(struct apply *a, uint64_t worker_seq, const State__Worker **out);
