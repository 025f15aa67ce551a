/*
 * Translates a project's model into the resources that it needs. It reads the files that travel,
 * and makes no calls. Errors and notes are added to the project.
 *
 * A resource is mostly the request that creates it. In place of another one's id, which is not
 * known yet, it has a reference: {"$ref": "KIND/NAME"}, with an optional "suffix".
 */
#pragma once

#include "server/cli/compose/project.h"
#include "server/model/task/secret_file.h"

#define PROJECT_TAG      "compose:project"
#define POOL_KEY         "x-cais-pool"
#define CACHE_KEY        "x-cais-cache"
#define SIZE_KEY         "x-cais-size"
#define DATABASE_KEY     "x-cais-replicated"
#define STATELESS_KEY    "x-cais-stateless"
#define LOST_AFTER_TAG   "cais:lost-after"
#define POSTGRES_HOME    "/var/lib/postgresql" /* The official image has its data below this. */
#define POSTGRES_SCRIPTS "/docker-entrypoint-initdb.d"
#define ANCHOR_PATH      "/.cais-anchor"   /* Of the empty volume that keeps services together. */
#define INGRESS_NAME     "compose-ingress" /* The load balancer for all projects' Traefik rules. */

#define ONE_OFF_SUFFIX "__run"   /* Of the family and the security group of what `run` starts. */
#define NAMED_SUFFIX   "__named" /* Of its family instead, after the name from --name. */

#define OWNER_LABEL "compose.owner" /* Of a sidecar's container: its owner's ECS name. */
#define LINK_GROUP_PREFIX                                                                          \
    "compose-rds:"                      /* Of the security groups that may reach a DB instance.    \
                                         */
#define COPY_PLACEHOLDER "compose/copy" /* The valueFrom of a plan_service.copies item. */

/* The attribute of workers that run containers. */
#define WORKER_ATTRIBUTE SECRET_FILES_ATTRIBUTE

enum { INGRESS_HTTP_PORT = 80, INGRESS_HTTPS_PORT = 443 };

enum kind {
    KIND_IMAGE,
    KIND_SECRET,
    KIND_SECURITY_GROUP,
    KIND_NAMESPACE,
    KIND_NAME,
    KIND_CERTIFICATE,
    KIND_BALANCER,
    KIND_TARGET_GROUP,
    KIND_LISTENER,
    KIND_RULE,
    KIND_COUNT,
};

struct plan_service {
    const char *name;     /* In the file. */
    const char *ecs_name; /* Of the ECS service and the task definition's family. */
    json_t *model;
    json_t *definition, *container; /* RegisterTaskDefinition, and its only container. */
    json_t *request;                /* CreateService, without the definition. */
    json_t *volumes;                /* The set of volumes that hold it on a worker. */
    json_t *shared_volumes;         /* Name -> whether it writes; also those in the pool. */
    json_t *addresses;              /* Each has scheme, port, and balancer or a rule's host. */
    json_t *host_ports;             /* With mode: host. Each has port and protocol. */
    json_t *scratch_paths;          /* The set of travelling directories that it may write. */
    /* NULL unless it is a DB instance. That has the `name` of its KIND_NAME, `parameters`, the
     * `class`, and perhaps its major `version`, `user`, data `volume` and `isExternal`. */
    json_t *database;
    const char *build; /* The name of its KIND_IMAGE, or NULL. */
    const char *owner; /* The service in whose task it is a sidecar, or NULL. */
    bool is_job;       /* It runs once, as a task. */
    bool is_one_off;   /* A job that `run` starts, beside any service of that name. */
    bool is_daemon, writes_data;
    bool is_server;           /* It has ports or a health check, so it is not meant to complete. */
    const char *pull_policy;  /* May be NULL. */
    json_int_t pull_period_s; /* As from plan_pull_period(). */
    json_t *image_volumes;    /* The set that plan_image_volumes() has added, or NULL. */
    size_t file_bytes;
    /* The local paths that it mounts, for deploy/copies.h. Each has its `path`, `target`, `origin`,
     * and the `prefix` of the name of its placeholder in `secrets`. One that fills a `volume` also
     * has `writes`, and the `outerVolume` of a directory around it. */
    json_t *copies;
};

struct compose_plan {
    struct project *project;
    bool is_lab;
    bool closes_routes; /* A Traefik router with middlewares gets no targets, instead of a refusal.
                         */
    struct plan_service *services;
    size_t service_count;
    json_t *resources[KIND_COUNT]; /* Name -> resource. */
    json_t *volumes;               /* The set that `down --volumes` removes. */
    /* Name -> origin, of what must exist already, and of volumes that must not. */
    json_t *external_volumes, *external_secrets, *hidden_volumes;
    /* Name -> a volume's `key` in the file, POOL_KEY's value `inPool` and its `origin`,
     * `isCache`, and SIZE_KEY's `size` and `sizeOrigin`.
     * Each may be absent. */
    json_t *named_volumes;
    json_t *unused_volumes; /* Name -> origin, of those that local paths would be if written. */
    json_t *written;        /* The set of local directories that are volumes. */
    json_t *node_addresses; /* Address -> origin, of those in `ports` that a node must have. */
    const char *one_off;    /* The service that `run` starts, or NULL. */
    json_t *one_off_mounts; /* Its further mounts. They change no other service. */
    json_t *selected;       /* The set of the only services to deploy, or empty for all. */
    json_t *omitted;        /* The set of the others' ECS names. They are not in `services`. */
    json_t *users;    /* plan_key() -> the set of the ECS names of the services that need it. */
    const char *user; /* The one that is being planned, or NULL. */
    json_t *taken;
};

#define foreach_service(service, plan)                                                             \
    for (struct plan_service *service = (plan)->services;                                          \
         (service) < (plan)->services + (plan)->service_count; (service)++)

/* Create an empty plan, and fill it. `scales` maps services to counts from --scale. */
void plan_init(struct compose_plan *plan, struct project *project, bool is_lab);
void plan_build(struct compose_plan *plan, json_t *scales);

/* Call before plan_build(), to limit the plan to the services of such calls. */
void plan_select(struct compose_plan *plan, const char *name, bool with_dependencies);

static inline void plan_fini_scoped(struct compose_plan *plan)
{
    free(plan->services);
}

/* After plan_build(): keep these VOLUME paths of the service's image, separated by commas, in place
 * of those of an earlier call. */
void plan_image_volumes(struct compose_plan *plan, struct plan_service *service, const char *paths);

/* Return what the names of the project's anonymous volumes contain, and no others. */
const char *plan_anonymous_mark(struct project *project);

/* Return after how many seconds a pull policy pulls an image again, PULL_NEVER, or -1 if it is
 * invalid. */
#define PULL_NEVER INT64_MAX
json_int_t plan_pull_period(const char *policy);

struct plan_service *plan_find(const struct compose_plan *plan, const char *name);
struct plan_service *plan_find_ecs(const struct compose_plan *plan, const char *ecs_name);

/* sidecars.c: services with `network_mode: service:OWNER`. */
bool plan_is_sidecar_of(const struct plan_service *service, const struct plan_service *owner);
size_t plan_count_sidecars(const struct compose_plan *plan, const struct plan_service *owner);

/* Replace what ECS does not allow in a name with _. */
const char *plan_safe_name(struct project *project, const char *name);
const char *plan_ecs_name(struct project *project, const char *service);
/* Return the identifier that the service has as a DB instance. */
const char *plan_database_name(struct project *project, const char *service);
const char *plan_domain(struct project *project);
/* Return the name of the project's network load balancer, with which those of its target groups and
 * its application load balancer start. */
const char *plan_balancer_name(struct project *project);
const char *plan_http_balancer_name(struct project *project);
/* Return the project's tag as a list, in ECS's spelling or in that of the other APIs. */
json_t *plan_tags(struct project *project, bool for_ecs);

const char *plan_key(struct project *project, enum kind kind, const char *name);

/* Return a copy with references replaced from `ids`, which maps plan_key() to ids. If `ids` is
 * NULL, they become placeholders. */
json_t *plan_resolve(struct project *project, json_t *value, const json_t *ids);
