/*
 * Checks a service's volumeConfigurations: the managed EBS volume that each of its tasks gets
 * (server/worker/volumes/task_disk.h).
 */
#pragma once

#include "server/api/iam/service_role.h"

struct apply;

/* Return what the service's volume needs of its role, which is NULL if there is none. */
struct role_use ebs_role_use(const Ecs__CreateServiceRequest *spec);

/* Refuse unless the service configures exactly the volume that the definition leaves to it, with a
 * role that allows it. `spec` is NULL for standalone tasks and task sets. */
int ebs_check_definition(struct apply *a, const Ecs__CreateServiceRequest *spec,
                         const State__TaskDefinition *definition);

/* Make an update clear the service's configuration if its new definition has no volume for it. An
 * empty list is not marked as in cleared_fields.h, because lower levels must go on accepting it. */
void ebs_clear_unused(struct apply *a, const Ecs__CreateServiceRequest *spec,
                      const State__TaskDefinition *definition, Ecs__UpdateServiceRequest *request);
