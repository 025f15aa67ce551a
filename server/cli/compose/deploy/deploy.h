/*
 * Brings a cluster in line with a plan, through its public APIs.
 *
 * The client stores nothing. Each run lists what the project has and sends only what differs, so it
 * also finishes a run that was killed. Errors are added to the project.
 */
#pragma once

#include "server/cli/compose/plan/plan.h"
#include "server/cli/connection/contact.h"

#define CLUSTER "default"

struct deploy_options {
    bool rebuilds, never_builds, recreates, removes_orphans, is_dry_run, renews_volumes;
    const char *pull_policy; /* Overrides those of the services. May be NULL. */
    bool removes_images;     /* Also the latest builds, once no service uses them. */
    uint32_t timeout_s;
    bool creates_volumes; /* External ones may be missing. */
    json_t *named;        /* The set of services on the command line. Empty or NULL means all. */
};

struct deploy {
    struct project *project;
    struct contact *contact;
    struct compose_plan *plan;
    struct deploy_options options;
    json_t *services;           /* ECS name -> the description of each of the project's services. */
    json_t *databases;          /* The same for its DB instances. */
    json_t *found[KIND_COUNT];  /* Name -> record (resources.h). */
    json_t *listed[KIND_COUNT]; /* The same, before this run changed anything. */
    json_t *ids;                /* For plan_resolve(). */
    json_t *secrets;            /* The project's secrets, as listed by secrets_apply(). */
    const char *salt;           /* Of their names. */
    json_t *surveys;            /* Path -> what copies.c has read there. */
    json_t *changes;            /* What was changed, for the user. */
    json_t *conditions;         /* The last result of services_read(). */
    json_t *attributes;         /* Name -> the result of call_attributes(), or NULL. */
    json_t *definitions; /* ARN -> description, of those that were read; see definitions.c. */
    json_t *families;    /* The project's task definition families, or NULL until listed. */
    json_t *last_used;   /* ECS name -> the definition's ARN, of the services that were removed. */
    json_t *pins;        /* Service -> pin (pins.h), or NULL until they are read. */
    const char *repository; /* HOST/REPOSITORY, once it is known (store.h). */
    bool was_answered;
    bool may_retry; /* The error is temporary, as in a change of leader or an overload. */
};

/* Borrows the plan and the contact for its lifetime. Lists the project's services. */
void deploy_init(struct deploy *deploy, struct compose_plan *plan, struct contact *contact,
                 const struct deploy_options *options);

/* Deploy the plan, and wait until all services run. */
void deploy_up(struct deploy *deploy);

/* Return the ECS service that runs one of the project's, or NULL if there is none. */
const char *deploy_running_name(struct deploy *deploy, const char *ecs_name);

/* Remove everything, given an empty plan. Of the volumes, remove only this set, and with it the DB
 * instances that the files name. If it is NULL, all data stays. */
void deploy_down(struct deploy *deploy, json_t *volumes);

/* After deploy_up(): return the `services` with their addresses, `warnings`, the `risks` of
 * losing a zone, and `advice` against them. */
json_t *deploy_summary(struct deploy *deploy);
void deploy_print_summary(struct project *project, json_t *summary);
