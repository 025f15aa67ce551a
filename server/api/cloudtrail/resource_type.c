#include "server/api/cloudtrail/resource_type.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

static const struct {
    const char *service, *name;
} services[] = {
    {"acm", "CertificateManager"},
    {"application-autoscaling", "ApplicationAutoScaling"},
    {"codedeploy", "CodeDeploy"},
    {"ec2", "EC2"},
    {"ecr", "ECR"},
    {"ecs", "ECS"},
    {"elasticloadbalancing", "ElasticLoadBalancingV2"},
    {"fis", "FIS"},
    {"iam", "IAM"},
    {"logs", "Logs"},
    {"secretsmanager", "SecretsManager"},
    {"servicediscovery", "ServiceDiscovery"},
    {"ssm", "SSM"},
    {"sts", "STS"},
};

/* Types that ARNs write as one word. */
static const struct {
    const char *word, *name;
} types[] = {
    {"deploymentconfig", "DeploymentConfig"}, {"deploymentgroup", "DeploymentGroup"},
    {"loadbalancer", "LoadBalancer"},         {"targetgroup", "TargetGroup"},
    {"scalingPolicy", "ScalingPolicy"},
};

static bool is_word(const char *text, size_t len, const char *word)
{
    return strlen(word) == len && strncmp(text, word, len) == 0;
}

/* Convert "task-definition" to "TaskDefinition". */
static void append_type(const char *word, size_t len, struct buffer *out)
{
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (is_word(word, len, types[i].word)) {
            buffer_append_text(out, types[i].name);
            return;
        }
    for (size_t i = 0; i < len; i++)
        if (word[i] != '-')
            *buffer_extend(out, 1) =
                (uint8_t)(i == 0 || word[i - 1] == '-' ? toupper((unsigned char)word[i]) : word[i]);
}

/* Return the text after `colons` colons, or NULL. */
static const char *skip_colons(const char *arn, int colons)
{
    while (arn && colons-- > 0) {
        arn = strchr(arn, ':');
        arn = arn ? arn + 1 : NULL;
    }
    return arn;
}

void resource_type_append(const char *arn, struct buffer *out)
{
    const char *service = strncmp(arn, "arn:", 4) == 0 ? skip_colons(arn, 2) : NULL;
    const char *type = skip_colons(service, 3);

    for (size_t i = 0; type && i < sizeof services / sizeof *services; i++)
        if (is_word(service, strcspn(service, ":"), services[i].service)) {
            buffer_append_format(out, "AWS::%s::", services[i].name);
            append_type(type, strcspn(type, ":/"), out);
            return;
        }
}
