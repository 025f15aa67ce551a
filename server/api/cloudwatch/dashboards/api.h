/*
 * CloudWatch dashboards. Managers store their JSON, and the console draws it.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/kit/table.h"
#include "server/api/operation.h"

RECORD(Dashboard, dashboard);

extern const struct record_table dashboard_table;

bool dashboard_name_is_valid(const char *name);

extern const struct field_rule dashboard_rules[];
/* Warn of the widgets that the console does not draw. */
void complete_put_dashboard(const void *request, void *response);

int render_get_dashboard(struct render *render);
int render_list_dashboards(struct render *render);
access_collector access_dashboards;

command_applier apply_change_dashboard;
