/*
 * Links to DB instances outside the project.
 *
 * The services that link to an instance are in one security group, whose resource names the
 * `instance`. A rule in one of the instance's own groups admits that group. Changing the instance's
 * list of groups instead would restart it.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

/* Find the linked instances, wait for those that are being created, and give their groups in the
 * plan the rule that leads to them. */
void links_check(struct deploy *deploy);

/* Add the rule that admits a link's group, or revoke all others that name it. `wanted` is NULL for
 * a group that is being removed. They do nothing for other groups, and return whether they changed
 * anything. */
bool link_admit(struct deploy *deploy, const json_t *record, const json_t *wanted);
bool link_trim(struct deploy *deploy, const json_t *record, const json_t *wanted);
