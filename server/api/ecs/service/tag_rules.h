/*
 * Which settings of a service go together with cais:exclusive, cais:members and cais:volumes.
 */
#pragma once

#include "server/api/ecs/apply_shared.h"

/* Refuse a service whose settings and tags contradict each other. */
int tag_rules_check(struct apply *a, const Ecs__CreateServiceRequest *spec);

/* The same after its tags were changed. It may become exclusive, or gain or lose members, only
 * while it has no tasks, because a task gets its lease and its number when it is placed. */
int tag_rules_check_change(struct apply *a, const State__Service *service);
