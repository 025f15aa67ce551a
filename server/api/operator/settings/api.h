/*
 * UpdateSettings, ListSettings, and the reports of managers (stored.h). Only a manager can check a
 * value, so the one that receives UpdateSettings does (server/manager/settings/resolve.h).
 */
#pragma once

#include "server/api/operation.h"
#include "server/api/operator/settings/stored.h"

/* Clients cannot call it. */
extern const struct operation report_settings_operation;

validate_operation validate_update_settings;
command_applier apply_change_settings;
int render_list_settings(struct render *render);
