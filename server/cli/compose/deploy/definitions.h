/*
 * Task definitions, and the secrets and built images that they name. None of these ever changes:
 * new content gets a new name, and so a new revision and a deployment.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

#define BUILD_TAG "compose:build" /* A definition's plan_service.build. */

/* Names the rules by which a definition was planned. It is part of the definition's digest, so
 * another value would replace the tasks of all projects. */
#define RULES_TAG "compose:rules"
#define RULES     "0.4"

/* Return the response of DescribeTaskDefinition with tags, or NULL if the project has no such one.
 */
json_t *definition_find(struct deploy *deploy, const char *name);

/* Like definition_find(), for the revision that the service runs, or else its newest. */
json_t *definition_current(struct deploy *deploy, const struct plan_service *service);

/* Like definition_find(), for the planned revision, which is registered if it is new. */
json_t *definition_ensure(struct deploy *deploy, const struct plan_service *service);

/* Like definition_ensure(), for a standalone task, which has no earlier deployment to take its
 * image's digest from. */
json_t *definition_ensure_pinned(struct deploy *deploy, const struct plan_service *service);

/* Like definition_find(), for the revision that the ECS service has. */
json_t *definition_in_use(struct deploy *deploy, const struct plan_service *service);

/* The same for the newest of its family, which after `down` is inactive. */
json_t *definition_newest(struct deploy *deploy, const struct plan_service *service);

/* Describe the newest revision of each family with this prefix (may be NULL), whoever registered
 * it, if the caller may read it. Of the families of `run`, describe all. */
json_t *definitions_newest(struct deploy *deploy, const char *prefix);

/* Return a docker label of a described definition, or NULL. */
const char *definition_label(const json_t *described, const char *key);

void definition_delete(struct deploy *deploy, const char *arn);
/* The same for a revision of `run`, even after an error, and without adding one: the next `up` or
 * `down` makes up for it. The first one with a shared volume stays, inactive, and shows whose that
 * is. */
void definition_discard(struct deploy *deploy, const char *arn);

/* Store the plan's secrets, and call logins_apply(). */
void secrets_apply(struct deploy *deploy);

/* After secrets_apply(): return the ARN of a secret with this SecretString or SecretBinary. */
const char *secret_ensure(struct deploy *deploy, json_t *content);

/* logins.c: store the user's logins for the services' registries, and give them to the services. */
void logins_apply(struct deploy *deploy);

/* Remove old revisions, keeping a few for rollbacks, and what only they named. With `keeps_pins`,
 * the last pinned one that a removed service had stays, inactive; or else its last with a shared
 * volume, which shows whose that is. */
void definitions_prune(struct deploy *deploy, bool keeps_pins);

/* images.c: check that images can be built and delivered, and do that. */
void images_check(struct deploy *deploy);
void images_apply(struct deploy *deploy);

/* Build and deliver the images of a set of services, with a list of more arguments for the builder.
 * `pushes` also pushes each to its service's `image`. */
void images_build(struct deploy *deploy, const json_t *services, json_t *arguments, bool pushes);
