/*
 * The operator's operations that read about volumes, and about the tasks that wait for a worker.
 */
#pragma once

#include "server/api/render.h"
#include "server/api/validate_check.h"

validate_operation validate_list_volumes, validate_describe_volume, validate_list_waits;

int render_list_volumes(struct render *render);
int render_describe_volume(struct render *render);
int render_list_waits(struct render *render);

/* Return a static name such as "worker_lost". */
const char *wait_reason_name(State__WaitReason reason);
