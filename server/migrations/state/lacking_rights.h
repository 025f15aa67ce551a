/*
 * Finds the users and roles that lack a right which is evaluated from level 5 on, for the rows of
 * describe.c, and exempts the roles without which tasks would not start.
 */
#pragma once

#include "server/api/operator/doctor/upgrade.h"

struct apply;

/* Users and roles that may register or run a family without the rights to what its tasks get. */
int find_callers_without_task_rights(struct upgrade_search *search);

/* Users and roles that may update a service and run commands in it, but will not be able to turn
 * those on. */
int find_callers_without_exec_rights(struct upgrade_search *search);

/* Definitions in use whose tasks would not start because of their roles. */
int find_task_roles_without_rights(struct upgrade_search *search);

/* Deployment groups and services whose own role may not do its work. */
int find_service_roles_without_rights(struct upgrade_search *search);

/* A step of migrations.c, which lists the roles of those definitions in UNCHECKED_ROLES_SETTING. */
int keep_task_roles_unchecked(struct apply *a);

/* Report that setting as a problem, with what its roles lack. */
int inspect_unchecked_roles(const struct render *render, Operator__Inspection *inspection);
