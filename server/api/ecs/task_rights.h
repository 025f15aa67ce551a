/*
 * A task has no more rights than whoever supplied its code.
 *
 * Every call that registers or starts a definition, stores a target that starts one, or runs a
 * command in a task needs the rights to what the task is given:
 *
 *   secrets, files and images   The caller needs them, unless the task has an execution role. That
 *                               role is evaluated whenever they are fetched.
 *   volumes and file systems    The caller needs them, unless one of the task's roles allows them.
 *
 * Optional services add what is theirs in the hook `access_task` (hooks.h). iam:PassRole, which
 * guards the roles, is in access_tasks.c.
 */
#pragma once

#include "proto/ecs.pb-c.h"
#include "server/api/access.h"

#define MOUNT_VOLUME "cais:MountVolume"

/* All members are borrowed. */
struct task_rights {
    const Ecs__RegisterTaskDefinitionRequest *spec;
    /* The roles that the task runs with, after overrides. Either may be NULL, or not exist. */
    const char *execution_role, *task_role;
    bool is_new;         /* The call brings the definition, or replaces its execution role. */
    bool may_lose_roles; /* Overrides that are not known yet may replace them. */

    /* Set by access_task_rights(). */
    bool checks_images; /* The caller needs the right to pull the task's images. */
    bool checks_mounts; /* access_task_mount() has an effect. */
};

/* Return a task of this definition without overrides. `spec` may be NULL. */
struct task_rights task_rights_of(const Ecs__RegisterTaskDefinitionRequest *spec);

/* Require the rights to what the task is given. Does nothing without a `spec`. */
int access_task_rights(struct access *access, struct task_rights task);

/* Require the rights to whatever a definition that is registered later may give its tasks. */
void access_any_task_rights(struct access *access);

/* Require what `collect` declares, unless one of the task's roles allows it. */
int access_task_mount(struct access *access, const struct task_rights *task, use_collector *collect,
                      const void *subject);

/* Require the rights to the secrets and files that workers fetch. The subject is a definition's
 * Ecs__RegisterTaskDefinitionRequest. */
use_collector access_task_values;
