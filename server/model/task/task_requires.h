/*
 * The attributes that a task definition requires of a worker, which ECS shows as
 * requiresAttributes. The scheduler places its tasks only on workers that have them all. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/ecs.pb-c.h"

enum { TASK_REQUIREMENTS_MAX = 16 };

struct task_requirement {
    const char *name;
    const char *value; /* NULL: any value, or none. */
    /* Only workers that run containers have it, and for addresses also lab workers. */
    bool containers_only;
};

/* Whether a container uses a secret, for a variable, a file, its registry or its log router. */
bool task_definition_uses_secrets(const Ecs__RegisterTaskDefinitionRequest *spec);

/* Whether a container has environment files, or a FireLens configuration in S3. */
bool task_definition_uses_files(const Ecs__RegisterTaskDefinitionRequest *spec);
/* Return whether an image name starts with a registry host, which may be the managers' own. */
bool task_definition_uses_registries(const Ecs__RegisterTaskDefinitionRequest *spec);

/* Fill `out` and return the number of requirements. */
size_t task_definition_requires(const Ecs__RegisterTaskDefinitionRequest *spec,
                                const struct task_requirement *out[TASK_REQUIREMENTS_MAX]);
