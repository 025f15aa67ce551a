/* The APIs that Cais serves. A new API needs a directory and an entry here. */
#include "server/api/acm/api.h"
#include "server/api/application_autoscaling/api.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/ec2/api.h"
#include "server/api/ecs/api.h"
#include "server/api/elbv2/api.h"
#include "server/api/hooks.h"
#include "server/api/iam/api.h"
#include "server/api/kms/api.h"
#include "server/api/logs/api.h"
#include "server/api/operator/api.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/ssm/api.h"
#include "server/api/sts/api.h"
#include "server/services/autoscaling/api/api.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/ecr/api/api.h"
#include "server/services/efs/api/api.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/scheduler/api.h"
#include "server/services/fis/api/api.h"
#include "server/services/rds/api/api.h"
#include "server/services/route53/api/api.h"
#include "server/services/sns/api/api.h"
#include "server/services/sqs/api/api.h"

const struct api_definition *const apis[] = {
    &ecs_api,      &secrets_api,  &parameters_api, &scaling_api,      &discovery_api,
    &sts_api,      &ec2_api,      &balancing_api,  &certificates_api, &codedeploy_api,
    &ecr_api,      &identity_api, &trail_api,      &cloudwatch_api,   &sns_api,
    &logs_api,     &sqs_api,      &events_api,     &scheduler_api,    &fis_api,
    &efs_api,      &kms_api,      &rds_api,        &route53_api,      &autoscaling_api,
    &operator_api,
};

const size_t api_count = sizeof apis / sizeof *apis;

/* This order decides which resource an error names, the order of findings, and the order of writes
 * within a command. Add new entries at the end. */
const struct hooks *const all_hooks[] = {
    &fis_hooks,         &sqs_hooks, &sns_hooks,    &route53_hooks, &rds_hooks,
    &autoscaling_hooks, &efs_hooks, &events_hooks, &ecr_hooks,     NULL,
};
