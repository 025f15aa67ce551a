/*
 * Keeps each service at the image that it has, although its tag moves, as Docker's local store
 * does.
 *
 * A service's first revision runs whatever the tag means then. The digest is recorded in a tag of
 * that revision, and later ones name it in IMAGE_DIGEST_LABEL. `down` leaves the last revision
 * inactive, so that the record lasts.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

/* Return whether the service's image is one that is pinned. */
bool pin_applies(const struct plan_service *service);

/* Return the digest that the service is to run, or NULL if its tag is yet to be resolved. */
const char *pin_of(struct deploy *deploy, const struct plan_service *service);

/* Return the digest that a result of definition_find() runs, or NULL if that is not known. */
const char *pin_of_definition(const json_t *described);

/* Put the service's pin, if it has one, into a request to register its definition. */
void pin_request(struct deploy *deploy, const struct plan_service *service, json_t *request);

/* Read the pins again, and record the digests of revisions that have run for the first time. */
void pins_read(struct deploy *deploy);

/* Have a worker resolve the tags of this set of services, or of all if it is NULL. The next
 * deployment of each service with such an image uses the result. Call after secrets_apply(). */
void pins_pull(struct deploy *deploy, json_t *names);

/* Like pins_pull(), for the services whose pull policy asks for it now. */
void pins_pull_due(struct deploy *deploy);
