/*
 * Checks a service's volumeConfigurations: the managed EBS volume that each of its tasks gets
 * (server/worker/volumes/task_disk.h).
 */
#pragma once

#include "proto/state.pb-c.h"

struct apply;

/* Refuse unless the service configures exactly the volume that the definition leaves to it. `spec`
 * is NULL for standalone tasks and task sets. */
int ebs_check_definition(struct apply *a, const Ecs__CreateServiceRequest *spec,
                         const State__TaskDefinition *definition);

/* Make an update clear the service's configuration if its new definition has no volume for it. An
 * empty list is not marked as in cleared_fields.h, because lower levels must go on accepting it. */
void ebs_clear_unused(struct apply *a, const Ecs__CreateServiceRequest *spec,
                      const State__TaskDefinition *definition, Ecs__UpdateServiceRequest *request);
