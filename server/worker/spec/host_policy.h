/*
 * What tasks may have of this machine, as the settings --allow-host-paths, --allow-host-namespaces,
 * --allow-devices and --allow-capabilities say (proto/task/host_access.h). Pure: it judges paths by
 * their text, and volumes/host_volumes.h sees to it that no symbolic link leads further.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "proto/task/host_access.h"

/* All zeroes allows everything. */
struct host_policy {
    bool restricts[HOST_KINDS];
    struct host_items allowed;
};

/* Read a setting, once for each kind: "all", "none", or items separated by commas. Returns NULL, or
 * gives what is wrong with it. */
char *host_policy_set(struct host_policy *policy, enum host_kind kind, const char *text);
void host_policy_fini(struct host_policy *policy);

/* Check a definition, and note in the spec which volumes must stay within which paths. Returns
 * NULL, or gives the reason for the refusal, which names the setting. */
char *host_policy_apply(const struct host_policy *policy,
                        const Ecs__RegisterTaskDefinitionRequest *definition,
                        Supervise__Spec *spec);
