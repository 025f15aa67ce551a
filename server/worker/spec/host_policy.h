/*
 * Decides which host resources tasks may use, according to --allow-host-paths,
 * --allow-host-namespaces, --allow-devices and --allow-capabilities
 * (server/model/task/host_access.h). Does no I/O: paths are compared as strings, and
 * volumes/host_volumes.h ensures that no symlink escapes them.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "server/model/task/host_access.h"

/* All zeroes allows everything. */
struct host_policy {
    bool restricts[HOST_KINDS];
    struct host_items allowed;
};

/* Parse the setting for one kind: "all", "none", or a comma-separated list. Call once per kind.
 * Return NULL, or an error message that the caller frees. */
char *host_policy_set(struct host_policy *policy, enum host_kind kind, const char *text);
void host_policy_fini(struct host_policy *policy);

/* Check a definition against the policy, and record in the spec which volumes must stay within
 * which paths. Return NULL, or a refusal that names the setting, which the caller frees. */
char *host_policy_apply(const struct host_policy *policy,
                        const Ecs__RegisterTaskDefinitionRequest *definition,
                        Supervise__Spec *spec);
