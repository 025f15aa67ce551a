/*
 * Brings the local files and directories that services mount (plan_service.copies) to the cluster:
 * small ones as secrets, and large ones as images.
 *
 * A definition keeps the copy that it has while the contents, modes and owners are the same, so a
 * fresh checkout restarts nothing. It keeps a volume's seed for as long as the volume exists.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

/* Refuse what cannot be copied, and warn of local changes that a volume does not get. */
void copies_check(struct deploy *deploy);

/* Replace the placeholders among the `secrets` of a RegisterTaskDefinition request. Call after
 * secrets_apply(). `earlier` is a result of definition_find(). */
void copies_attach(struct deploy *deploy, const struct plan_service *service, const json_t *earlier,
                   json_t *request);
