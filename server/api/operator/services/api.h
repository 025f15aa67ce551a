/*
 * ListServiceConditions, for `cais services` and the console.
 */
#pragma once

#include "proto/operator_services.pb-c.h"
#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct field_rule service_condition_rules[];
int render_list_service_conditions(struct render *render);
