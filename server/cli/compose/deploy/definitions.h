/*
 * Task definitions, and the secrets and built images that they name. None of these ever changes:
 * new content gets a new name, and so a new revision and a deployment.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

#define BUILD_TAG "compose:build" /* A definition's plan_service.build. */
#define RULES_TAG "compose:rules" /* On definitions of a plan that is not legacy. */

/* Return the response of DescribeTaskDefinition with tags, or NULL if the project has no such one.
 */
json_t *definition_find(struct deploy *deploy, const char *name);

/* Like definition_find(), for the planned revision, which is registered if it is new. */
json_t *definition_ensure(struct deploy *deploy, const struct plan_service *service);

void secrets_apply(struct deploy *deploy);

/* Remove old revisions, keeping a few for rollbacks, and what only they named. */
void definitions_prune(struct deploy *deploy);

/* legacy.c: return the value for compose_plan.is_legacy. */
bool project_is_legacy(struct deploy *deploy);

/* images.c: check that images can be built and delivered; do that; remove those that are not in the
 * set `used`. */
void images_check(struct deploy *deploy);
void images_apply(struct deploy *deploy);
void images_prune(struct deploy *deploy, const json_t *used);
