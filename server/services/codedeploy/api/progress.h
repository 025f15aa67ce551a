/*
 * Derives a CodeDeploy deployment's progress from its ECS service deployment.
 */
#pragma once

#include <stdbool.h>

#include "proto/codedeploy_state.pb-c.h"
#include "proto/state.pb-c.h"

struct code_progress {
    const char *status;         /* For example "InProgress". */
    bool is_over;               /* The status is final. */
    bool waits_for_termination; /* All traffic has moved, and the old tasks are waiting to be
                                   terminated. */
    uint64_t complete_ms;       /* 0 until the deployment is over. */
    const char *error_code;     /* For example "TIMEOUT"; NULL if there is no error. */
};

struct code_progress code_progress_of(const State__CodeDeployment *deployment,
                                      const State__ServiceDeployment *rollout);
