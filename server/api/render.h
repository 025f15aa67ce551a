/*
 * Builds answers from the tables: what the renderers of all operations (read*.c and describe.c of
 * each API) share.
 *
 * A renderer reads the request and a read transaction, for a write also the result of applying it,
 * and fills the response, whose memory is malloc's and is freed whole. Records that are read may be
 * taken apart: their lists move into the response instead of being copied.
 */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/random.h"
#include "proto/base/scope.h"
#include "proto/cluster_query/query.h"
#include "proto/codec/problem.h"
#include "proto/command.pb-c.h"
#include "proto/limits/names.h"
#include "proto/sts.pb-c.h"
#include "server/api/state/tables.h"

enum render_outcome {
    RENDER_PROBLEM = 1, /* render->problem is set, and is the answer. */
    RENDER_LEFT = 2,    /* It met a mistake of this program (guard.h). No renderer returns this. */
};

enum caller_kind {
    CALLER_OPERATOR, /* At his socket; or anybody, where any key is taken. */
    CALLER_KEY,      /* With a key of `cais keys`: he may do everything, or read. */
    CALLER_USER,     /* Of IAM, whose policies say what he may do; as the next one's do. */
    CALLER_ROLE,     /* In a session. */
    CALLER_ANYBODY,  /* Of an operation that is open, without a signature. */
};

/* Who has signed a request. */
struct caller {
    enum caller_kind kind;
    char key[ACCESS_KEY_ID_CHARS + 1];          /* "": the caller needs no key, as in a lab. */
    char name[LIMIT_NAME_CHARS + 1];            /* The key's, user's or role's. */
    char id[ACCESS_KEY_ID_CHARS + 2];           /* The role's. */
    char session[LIMIT_SESSION_NAME_CHARS + 1]; /* The session's name. */
    bool read_only;
};

/* What one manager has answered to an operation that OPERATION_ASKS, or OPERATION_TELLS. */
struct manager_part {
    const char *manager;
    const ProtobufCMessage *response; /* A finding (operation.h); NULL: it did not answer. */
};

struct render {
    struct txn *txn;
    const State__Settings *settings;
    const void *request;                  /* Of the operation's own type. */
    const Command__CommandResult *result; /* Of a write; otherwise NULL. */
    const struct caller *caller;
    const Sts__Session *session; /* The caller's; NULL: he is in none. */
    const char *registry;        /* The host of images, as the operator names it; or NULL. */
    const char *origin; /* How the caller has named the API: "https://host:4510"; or NULL. */
    const char *secret; /* Of a token that was made; otherwise "". */
    const struct backup_plan *backups; /* This manager's (operator/backups.h); or NULL. */
    const struct manager_part *parts;  /* Of an operation that goes round all managers. */
    size_t part_count;
    uint64_t now_ms; /* Since the epoch. */
    random_source *random_fill;
    void *response; /* Of the operation's own type, with no member set yet. */
    Command__Problem *problem;
    State__TaskDefinition *definition; /* The one read last: tasks of a page mostly share theirs. */
};

/* Set an optional scalar. */
#define SET(message, member, value) ((message)->has_##member = 1, (message)->member = (value))

/* Append to a repeated member. Takes item. */
#define ADD(message, member, item)                                                                 \
    do {                                                                                           \
        (message)->member =                                                                        \
            mem_resize((message)->member, (message)->n_##member + 1, sizeof(message)->member[0]);  \
        (message)->member[(message)->n_##member++] = (item);                                       \
    } while (0)

/* Move a repeated member from one message to another that has none. */
#define MOVE_LIST(to, to_member, from, from_member)                                                \
    ((to)->n_##to_member = (from)->n_##from_member, (to)->to_member = (from)->from_member,         \
     (from)->n_##from_member = 0, (from)->from_member = NULL)

/* Refuse: sets the problem and returns RENDER_PROBLEM. */
#define render_refuse(render, code, ...)                                                           \
    ((render)->problem = problem_new((code), __VA_ARGS__), RENDER_PROBLEM)

/* Pass up a failure or an outcome, whichever it is. */
static inline int render_up_at(int r, const char *file, int line, const char *func)
{
    return r < 0 ? err_up_at(r, file, line, func) : r;
}

#define render_up(r) render_up_at((r), __FILE__, __LINE__, __func__)

/* A time of the tables; 0 stays absent. */
#define SET_TIME(message, member, ms)                                                              \
    do {                                                                                           \
        if ((ms) != 0)                                                                             \
            SET(message, member, (int64_t)(ms));                                                   \
    } while (0)

/* A counter of the tables as ECS's integer. */
static inline int32_t as_count(uint32_t value)
{
    return value > INT32_MAX ? INT32_MAX : (int32_t)value;
}

/* A failures[] entry. Takes arn; copies reason. */
Ecs__Failure *render_failure(char *arn, const char *reason);
/* Refuse: what the write has made was removed again before its answer was rendered. */
int render_gone(struct render *render);

/* The cluster a request names (NULL: "default"); gives *out, on failure too. An unknown one, or for
 * reads a deleted one, is a ClusterNotFoundException, one that is no name an
 * InvalidParameterException. */
int render_cluster(struct render *render, const char *asked, State__Cluster **out);

/* A task definition; *out is borrowed until the next such call, and NULL if there is none. */
int render_definition(struct render *render, const char *family, uint32_t revision,
                      const State__TaskDefinition **out);

/* A worker's status as ECS calls it: "ACTIVE", "DRAINING" or "INACTIVE". Static. */
const char *render_worker_status(State__WorkerStatus status);

/* The value of a container instance's attribute, or NULL. */
const char *render_attribute(const State__Worker *worker, const char *name);

/* Does a container instance satisfy an expression? */
int render_filter(struct txn *txn, const struct query *query, const State__Worker *worker,
                  bool *out_fits);

/* Results of a walk's `each`. */
enum { WALK_ON = 0, WALK_STOP = 1 };

/* How a task was asked to run, as ECS calls it; worker: NULL if it is gone. */
Ecs__LaunchType__Value render_launch_type(const State__Task *task, const State__Worker *worker);

/* A task, and a service with its deployments and events, of the cluster of this name; with its
 * tags if asked for. *out stays NULL if there is no such task. Takes the service's record apart. */
int render_task(struct render *render, const char *cluster_name, uint64_t task_seq, bool tags,
                Ecs__Task **out);
int render_service(struct render *render, const char *cluster_name, State__Service *record,
                   bool tags, Ecs__Service **out);

/* A task and a container instance as they were when they had these records. Each takes
 * the first record apart, and gives *out. */
int render_task_as(struct render *render, const char *cluster_name, State__Task *task,
                   const State__TaskStatus *status, Ecs__Task **out);
int render_instance_as(struct render *render, const State__Cluster *cluster, State__Worker *worker,
                       const State__WorkerUsage *usage, Ecs__ContainerInstance **out);

/* A task set of this service. */
int render_task_set(struct render *render, const char *cluster_name, const State__Service *service,
                    const State__Deployment *record, bool tags, Ecs__TaskSet **out);

/* The same of a service that CodeDeploy deploys: change what is otherwise there. Takes the revision
 * apart, which may be NULL. */
int render_code_deploy_set(struct render *render, const State__Service *service,
                           const State__Deployment *record, State__ServiceRevision *revision,
                           Ecs__TaskSet *set);

/* The deployment that counts as that of a service which CodeDeploy deploys
 * (ecs/deployment/traffic.h). */
int render_main_deployment(struct render *render, const State__Service *service, uint64_t *out);

/* Records of the tables, freed when they leave scope. */
#define RECORD(Type, type)                                                                         \
    static inline void type##_record_free(State__##Type *record)                                   \
    {                                                                                              \
        state__##type##__free_unpacked(record, NULL);                                              \
    }                                                                                              \
    SCOPED(State__##Type *, type##_record_free)

RECORD(Settings, settings);
RECORD(Cluster, cluster);
RECORD(ClusterCount, cluster_count);
RECORD(TaskDefinition, task_definition);
RECORD(Service, service);
RECORD(Deployment, deployment);
RECORD(ServiceDeployment, service_deployment);
RECORD(ServiceRevision, service_revision);
RECORD(Task, task);
RECORD(TaskStatus, task_status);
RECORD(Worker, worker);
RECORD(WorkerUsage, worker_usage);
RECORD(CapacityProvider, capacity_provider);

/* ---- listings */

/* A page of ARNs that is being filled. */
struct listing {
    struct render *render;
    char name[64];    /* Names the listing in its tokens. */
    uint64_t after;   /* Where it begins. */
    size_t max;       /* Entries a page. */
    size_t looked_at; /* Records so far, fitting or not. */
    uint64_t last;    /* Sequence number of the last of them. */
    bool more;        /* The walk stopped before the end. */
    char **arns;      /* Room for max; the response's from the start. */
    size_t *n_arns;
};

/* Begin a page of operation `action` within a cluster (seq 0: of everything). */
int listing_begin(struct listing *listing, struct render *render, const char *action,
                  uint64_t cluster_seq, const char *next_token, int32_t max);
/* May another record be looked at? No: the walk must stop before it. A page may also end before
 * it is full, so that a filter that fits little does not make a long transaction. */
bool listing_goes_on(struct listing *listing);
/* The record was looked at; arn (takes) is NULL if it does not fit what was asked for. */
void listing_add(struct listing *listing, uint64_t seq, char *arn);
/* nextToken, or NULL on the last page. Gives. */
char *listing_token(const struct listing *listing);

/* Renderer of operations whose response apply or the leader has made: answers with that. */
int render_managed(struct render *render);
