/*
 * Application Auto Scaling's names: of ECS services as scalable targets, and of their policies.
 */
#pragma once

#include <stdbool.h>

#include "proto/limits/names.h"
#include "proto/state.pb-c.h"

#define SCALING_NAMESPACE "ecs"
#define SCALING_DIMENSION "ecs:service:DesiredCount"
#define SCALING_TRACKING  "TargetTrackingScaling"
#define SCALING_STEPS     "StepScaling"
#define SCALING_CPU       "ECSServiceAverageCPUUtilization"
#define SCALING_MEMORY    "ECSServiceAverageMemoryUtilization"
#define SCALING_REQUESTS  "ALBRequestCountPerTarget"

/* "service/CLUSTER/NAME". */
struct scaling_resource {
    char cluster[LIMIT_NAME_CHARS + 1];
    char service[LIMIT_NAME_CHARS + 1];
};

/* False: the text is no such name, or NULL. */
bool scaling_resource_parse(const char *text, struct scaling_resource *out);

/* The ARNs of a scalable target, of its policy and of its scheduled action. Give. */
char *scaling_target_arn(const State__Settings *settings, const State__Scaling *scaling);
char *scaling_policy_arn(const State__Settings *settings, const State__Scaling *scaling,
                         const State__ScalingPolicy *policy);
char *scheduled_action_arn(const State__Settings *settings, const State__Scaling *scaling,
                           const State__ScheduledAction *action);

/* The alarm that follows the metric of a customised target tracking policy: the one above the
 * target, or the one below it. Gives. */
char *scaling_alarm_name(const State__Scaling *scaling, const State__ScalingPolicy *policy,
                         bool high);

/* The id of a scaling policy in its ARN, of SCALING_ID_CHARS, borrowed; NULL: it is none. */
enum { SCALING_ID_CHARS = 36 };
const char *scaling_policy_id(const char *arn);

/* The id of a scalable target in its ARN, borrowed; NULL: it is no scalable target's ARN. */
const char *scaling_target_id(const char *arn);
