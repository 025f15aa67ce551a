#include "server/api/ssm/public.h"

#include <fnmatch.h>

#include "server/base/mem.h"
#include "server/base/text.h"

#define FLUENT_BIT PUBLIC_PARAMETERS "aws-for-fluent-bit/"
#define SYSTEM     "amazon-linux?(-2|-2023)?(/kernel-5.10)?(/arm64|/gpu|/inf|/neuron)"
#define ECS_IMAGE  PUBLIC_PARAMETERS "ecs/optimized-ami/" SYSTEM "/recommended"

static bool matches(const char *name, const char *pattern)
{
    return fnmatch(pattern, name, FNM_EXTMATCH) == 0;
}

char *public_parameter_value(const char *name)
{
    /* The first placeholder of DescribeImages. */
    const char *image_id = "ami-0ca15000000000001", *image_name = "cais-worker";

    if (matches(name, FLUENT_BIT "?(init-)@(stable|latest|[1-9]|[1-9].[0-9]*)"))
        return mem_format("public.ecr.aws/aws-observability/aws-for-fluent-bit:%s",
                          name + strlen(FLUENT_BIT));
    if (matches(name, ECS_IMAGE))
        return mem_format("{\"schema_version\":1,\"image_id\":\"%s\",\"image_name\":\"%s\"}",
                          image_id, image_name);
    if (matches(name, ECS_IMAGE "/image_name"))
        return mem_string(image_name);
    if (matches(name, ECS_IMAGE "/image_id") ||
        matches(name, PUBLIC_PARAMETERS "ami-amazon-linux-latest/@(amzn2|al2023)-ami-*") ||
        matches(name, PUBLIC_PARAMETERS "bottlerocket/aws-ecs-*/latest/image_id"))
        return mem_string(image_id);
    return NULL;
}
