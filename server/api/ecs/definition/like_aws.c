#include "server/api/ecs/definition/like_aws.h"

#include <string.h>

#include "server/api/logs/names.h"
#include "server/base/text.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/fargate.h"

#define NEEDS_ROLE "Fargate requires task definition to have execution role ARN to support "

bool image_is_in_ecr(const char *image, const char *registry)
{
    const size_t host_len = strcspn(image, "/");
    const char *domain = strstr(image, ".dkr.ecr.");

    return (domain && domain < image + host_len) ||
           (registry && strlen(registry) == host_len && text_starts_with(image, registry));
}

static const char *refusal_without_role(const Ecs__ContainerDefinition *container,
                                        const char *registry)
{
    if (container->n_secrets > 0)
        return "When you are specifying container secrets, you must also specify a value for "
               "'executionRoleArn'.";
    if (log_group_of_container(container->log_configuration))
        return NEEDS_ROLE "log driver awslogs.";
    if (container->image && image_is_in_ecr(container->image, registry))
        return NEEDS_ROLE "ECR images.";
    return NULL;
}

/* AWS needs a role for secrets without Fargate too. But Cais's own definitions, for compose and
 * RDS, have secrets and no role. */
const char *definition_aws_refusal(const Ecs__RegisterTaskDefinitionRequest *spec,
                                   const char *registry)
{
    const bool has_role = spec->execution_role_arn && *spec->execution_role_arn;

    for (size_t i = 0; fargate_is_required(spec) && i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];
        const char *refusal = has_role ? NULL : refusal_without_role(container, registry);

        if (refusal)
            return refusal;
        if (log_group_of_container(container->log_configuration) &&
            !firelens_option(container->log_configuration, "awslogs-stream-prefix"))
            return "Fargate requires log configuration options to include awslogs-stream-prefix "
                   "to support log driver awslogs.";
    }
    return NULL;
}
