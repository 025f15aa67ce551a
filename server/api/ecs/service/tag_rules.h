/*
 * Which settings of a service go together with its cais: tags (server/model/task/service_tags.h).
 */
#pragma once

#include "server/api/ecs/apply_shared.h"

/* Return whether the service could have cais:exclusive=on. */
bool tag_rules_admit_exclusive(const Ecs__CreateServiceRequest *spec);

/* Refuse a service whose settings and tags contradict each other. */
int tag_rules_check(struct apply *a, const Ecs__CreateServiceRequest *spec);

/* The same for a new service, which must also fit the quota of virtual addresses. */
int tag_rules_check_new(struct apply *a, const Ecs__CreateServiceRequest *spec);

/* Refuse tags that the service's capacity or definition cannot honour. `definition` may be NULL. */
int tag_rules_check_capacity(struct apply *a, const Ecs__CreateServiceRequest *spec,
                             const State__TaskDefinition *definition);

/* Both checks, after its tags were changed. It may become exclusive, or gain or lose members, only
 * while it has no tasks, because a task gets its lease and its number when it is placed. With
 * cais:failover-after, *out_needs_lease is set instead. */
int tag_rules_check_change(struct apply *a, const State__Service *service, bool *out_needs_lease);

/* Return the level that the tags in a request need, which may be of any type; or 0. */
uint32_t tag_rules_level(const ProtobufCMessage *request);
