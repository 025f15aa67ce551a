/* The APIs that Cais serves. A new API needs a directory and an entry here. */
#include "server/api/acm/api.h"
#include "server/api/asg/api.h"
#include "server/api/autoscaling/api.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/codedeploy/api.h"
#include "server/api/ec2/api.h"
#include "server/api/ecr/api.h"
#include "server/api/ecs/api.h"
#include "server/api/efs/api.h"
#include "server/api/elbv2/api.h"
#include "server/api/eventbridge_scheduler/api.h"
#include "server/api/events/api.h"
#include "server/api/fis/api.h"
#include "server/api/iam/api.h"
#include "server/api/kms/api.h"
#include "server/api/logs/api.h"
#include "server/api/operator/api.h"
#include "server/api/rds/api.h"
#include "server/api/route53/api.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/sns/api.h"
#include "server/api/sqs/api.h"
#include "server/api/ssm/api.h"
#include "server/api/sts/api.h"

const struct api_definition *const apis[] = {
    &ecs_api,      &secrets_api,  &parameters_api, &scaling_api,      &discovery_api,
    &sts_api,      &ec2_api,      &balancing_api,  &certificates_api, &code_deploy_api,
    &registry_api, &identity_api, &trail_api,      &cloudwatch_api,   &notification_api,
    &logs_api,     &queue_api,    &events_api,     &scheduler_api,    &fis_api,
    &efs_api,      &kms_api,      &rds_api,        &route53_api,      &asg_api,
    &operator_api,
};

const size_t api_count = sizeof apis / sizeof *apis;
