/*
 * ListServiceConditions, for `cais services` and the console.
 */
#pragma once

#include "proto/operator_services.pb-c.h"
#include "server/api/operation.h"

validate_operation validate_list_service_conditions;
int render_list_service_conditions(struct render *render);
