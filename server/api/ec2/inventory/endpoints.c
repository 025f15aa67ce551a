#include "server/api/ec2/inventory/endpoints.h"

#include "server/base/text.h"
#include "server/model/task/cluster_policies.h"

/* clang-format off */
/* Cais's APIs, and those whose work is done over a worker's own connection. */
#define OWN_SERVICES                                                                               \
    "acm", "application-autoscaling", "autoscaling", "cloudtrail", "codedeploy",                   \
    "data-servicediscovery", "ec2", "ec2messages", "ecr.api", "ecr.dkr", "ecs", "ecs-agent",       \
    "ecs-telemetry", "elasticfilesystem", "elasticloadbalancing", "events", "fis", "kms", "logs",  \
    "monitoring", "rds", "s3", "scheduler", "secretsmanager", "servicediscovery", "sns", "sqs",    \
    "ssm", "ssmmessages", "sts"

/* A lab may forward other services to moto. */
const char *const *endpoint_services(const struct inventory *inventory)
{
    static const char *const own[] = {OWN_SERVICES, NULL};
    static const char *const like_aws[] = {
        OWN_SERVICES, "bedrock-runtime", "dynamodb", "elasticache", "email-smtp", "execute-api",
        "kinesis-firehose", "kinesis-streams", "lambda", "states", "xray", NULL};

    return cluster_policies_of(inventory->settings).offers_foreign_endpoints ? like_aws : own;
}
/* clang-format on */

bool endpoint_has_gateway(const char *service)
{
    return same(service, PREFIX_LIST_SERVICE) || same(service, "dynamodb");
}

char *endpoint_service_name(struct inventory *inventory, const char *service)
{
    return inventory_text(inventory, "com.amazonaws.%s.%s", inventory->settings->region, service);
}

Vpc__Resource *endpoint_attached_to(const struct inventory *inventory, const char *id)
{
    inventory_each (resource, inventory, KIND_ENDPOINT)
        if (text_in_array(id, resource->endpoint->attached_ids, resource->endpoint->n_attached_ids))
            return resource;
    return NULL;
}

void endpoint_detach(Vpc__Endpoint *endpoint, const char *id)
{
    for (size_t i = endpoint->n_attached_ids; i-- > 0;)
        if (same(endpoint->attached_ids[i], id))
            REMOVE(endpoint, attached_ids, i);
}

void check_prefix_list(struct check *check, const char *id)
{
    if (!same(id, PREFIX_LIST_ID))
        check_named(check, "InvalidPrefixListId.NotFound",
                    "The prefix list ID '" QUOTED "' does not exist", id);
}
