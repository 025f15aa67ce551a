#include "server/policy/catalog.h"

#include "server/api/acm/condition_keys.h"
#include "server/api/application_autoscaling/condition_keys.h"
#include "server/api/cloudmap/condition_keys.h"
#include "server/api/cloudwatch/condition_keys.h"
#include "server/api/ec2/condition_keys.h"
#include "server/api/ecs/condition_keys.h"
#include "server/api/elbv2/condition_keys.h"
#include "server/api/iam/condition_keys.h"
#include "server/api/secretsmanager/condition_keys.h"
#include "server/api/ssm/condition_keys.h"
#include "server/api/sts/condition_keys.h"
#include "server/services/autoscaling/api/condition_keys.h"
#include "server/services/ecr/api/condition_keys.h"
#include "server/services/efs/api/condition_keys.h"
#include "server/services/events/api/condition_keys.h"
#include "server/services/rds/api/condition_keys.h"
#include "server/services/route53/api/condition_keys.h"
#include "server/services/s3/api/condition_keys.h"
#include "server/services/sns/api/condition_keys.h"

static const char *const no_keys[] = {NULL};

const struct served_service served_services[] = {
    {"acm", .keys = acm_condition_keys},
    {"application-autoscaling", .keys = application_autoscaling_condition_keys},
    {"autoscaling", .keys = autoscaling_condition_keys},
    {"cais", .keys = no_keys},
    {"cloudtrail", .keys = no_keys},
    {"cloudwatch", .keys = cloudwatch_condition_keys},
    {"codedeploy", .keys = no_keys},
    {"ec2", .keys = ec2_condition_keys},
    {"ecr", .keys = ecr_condition_keys},
    {"ecs", .keys = ecs_condition_keys},
    {"elasticfilesystem", .keys = efs_condition_keys},
    {"elasticloadbalancing", .keys = elbv2_condition_keys},
    {"events", .keys = events_condition_keys},
    {"fis", .keys = no_keys},
    {"iam", .keys = iam_condition_keys},
    {"logs", .keys = no_keys},
    {"rds", .keys = rds_condition_keys},
    {"route53", .keys = route53_condition_keys},
    {"s3", .keys = s3_condition_keys, .is_strict = true},
    {"scheduler", .keys = no_keys},
    {"secretsmanager", .keys = secretsmanager_condition_keys},
    {"servicediscovery", .keys = cloudmap_condition_keys},
    {"sns", .keys = sns_condition_keys},
    {"sqs", .keys = no_keys},
    {"ssm", .keys = ssm_condition_keys},
    {"sts", .keys = sts_condition_keys},
    {0},
};
