/*
 * Creates, updates and removes the resources around a project's services, by a table of kinds.
 *
 * A *record* is an existing resource as its API describes it, with these further members:
 *
 *     id     what references to it resolve to
 *     owned  true if the project created it. Others are never changed
 *     mark   a string in the description of each service that may need it
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

#define ALIAS_MARK "registryArn" /* Any service that has a name may need any alias. */

/* `wanted` is the plan's resource, resolved. The functions after `create` may be NULL. */
struct resource_type {
    const char *noun;                    /* NULL: changes are not reported. */
    void (*list)(struct deploy *deploy); /* Calls resource_found(), as does create(). */
    void (*create)(struct deploy *deploy, const char *name, json_t *wanted);
    /* Also called after create(). Returns whether it changed anything. */
    bool (*update)(struct deploy *deploy, json_t *record, json_t *wanted);
    /* Like update(), for changes that must wait until the old tasks are gone. */
    bool (*trim)(struct deploy *deploy, json_t *record, json_t *wanted);
    /* Returns false if it is still in use. */
    bool (*remove)(struct deploy *deploy, json_t *record);
};

extern const struct resource_type security_group_type, namespace_type, name_type;  /* network.c */
extern const struct resource_type balancer_type, target_group_type, listener_type; /* balancers.c */
extern const struct resource_type certificate_type, rule_type;                     /* ingress.c */

/* Make a description a record, with its id as the mark. Does nothing if it is NULL. */
void resource_found(struct deploy *deploy, enum kind kind, const char *name, json_t *described,
                    const char *id_member, bool is_owned);
const char *resource_id(const struct deploy *deploy, enum kind kind, const char *name);

void resources_list(struct deploy *deploy);
/* Apply all of the plan's resources except those that have `isDeferred`, or one of any kind. */
void resources_apply(struct deploy *deploy);
void resource_apply(struct deploy *deploy, enum kind kind, const char *name, json_t *planned);

/* Remove what is neither in the plan nor needed by this list of services. */
void resources_prune(struct deploy *deploy, const json_t *orphans);

/* Return the listeners of a load balancer, whose ARN may be NULL. */
json_t *balancer_listeners(struct deploy *deploy, const char *arn);

/* Remove the listeners at the ports that the service now publishes with mode: host. */
void ports_release(struct deploy *deploy, const struct plan_service *service);

/* Undo this run's changes to a service's listeners and their health checks. */
void ports_restore(struct deploy *deploy, const struct plan_service *service);

/* Remove the shared load balancer if no project has a rule in it. */
void ingress_prune(struct deploy *deploy);
