/*
 * The operator's operations that read about volumes.
 */
#pragma once

#include "server/api/render.h"
#include "server/api/validate_check.h"

validate_operation validate_list_volumes, validate_describe_volume;

int render_list_volumes(struct render *render);
int render_describe_volume(struct render *render);
