/*
 * Finds the users and roles that lack a right which is evaluated from level 5 on, for the rows of
 * describe.c.
 */
#pragma once

#include "server/api/operator/doctor/upgrade.h"

/* Users and roles that may register or run a family without the rights to what its tasks get. */
int find_callers_without_task_rights(struct upgrade_search *search);

/* Definitions in use whose execution role lacks the right to a secret or file. */
int find_execution_roles_without_rights(struct upgrade_search *search);

/* Deployment groups and services whose own role may not shift their traffic. */
int find_service_roles_without_rights(struct upgrade_search *search);
