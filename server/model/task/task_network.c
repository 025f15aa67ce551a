#include "server/model/task/task_network.h"

#include <openssl/sha.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"

static const char prefix[] = "subnet-";

bool task_has_address(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    return spec->has_network_mode && spec->network_mode == ECS__NETWORK_MODE__VALUE__awsvpc;
}

uint32_t task_addresses(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    uint32_t count = 0;

    if (task_has_address(spec))
        return 1;
    if (spec->has_network_mode && spec->network_mode != ECS__NETWORK_MODE__VALUE__bridge)
        return 0;
    for (size_t i = 0; i < spec->n_container_definitions; i++)
        count += !spec->container_definitions[i]->disable_networking;
    return count;
}

char *task_attachment_id(const char *task_id)
{
    return mem_format("%.8s-%.4s-%.4s-%.4s-%.12s", task_id, task_id + 8, task_id + 12, task_id + 16,
                      task_id + 20);
}

char *link_container(const char *link)
{
    return mem_format("%.*s", (int)strcspn(link, ":"), link);
}

const char *link_alias(const char *link)
{
    const char *colon = strchr(link, ':');

    return colon ? colon + 1 : link;
}

const char *subnet_zone(const char *subnet)
{
    const char *zone = subnet + strlen(prefix);

    return !strncmp(subnet, prefix, strlen(prefix)) && name_is_valid(zone) ? zone : NULL;
}

/* Whether an id has AWS's form: the prefix and 8 hexadecimal digits, or 17 since 2016. */
static bool is_aws_id(const char *id, const char *id_prefix)
{
    size_t length = strlen(id_prefix);
    size_t digits = strncmp(id, id_prefix, length) ? 0 : strspn(id + length, "0123456789abcdef");

    return (digits == 8 || digits == 17) && id[length + digits] == '\0';
}

bool security_group_is_aws_id(const char *group)
{
    return is_aws_id(group, "sg-");
}

static bool is_default_subnet_id(const char *id)
{
    return is_aws_id(id, prefix) &&
           strncmp(id + strlen(prefix), VPC_PREFIX, strlen(VPC_PREFIX)) == 0;
}

bool vpc_id_is_user_created(const char *id)
{
    const char *digits = strchr(id, '-');

    return digits && strlen(digits + 1) == strlen(VPC_DIGITS) && is_aws_id(digits, "-") &&
           strncmp(digits + 1, VPC_USER_PREFIX, strlen(VPC_USER_PREFIX)) == 0;
}

unsigned subnet_part_of_zone(const char *zone)
{
    return crc32c(0, zone, strlen(zone)) % SUBNET_PARTS;
}

char *subnet_addresses_of_zone(const char *zone)
{
    return mem_format("10.%u.0.0/14", 64 + 4 * subnet_part_of_zone(zone));
}

char *subnet_id_of_zone(const char *zone)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256((const unsigned char *)zone, strlen(zone), digest);
    return mem_format("%s" VPC_PREFIX "%02x%02x%02x%02x%02x%02x", prefix, digest[0], digest[1],
                      digest[2], digest[3], digest[4], digest[5]);
}

bool subnet_is_cais_id(const char *subnet)
{
    return is_default_subnet_id(subnet) ||
           (is_aws_id(subnet, prefix) && vpc_id_is_user_created(subnet));
}

bool subnet_is_aws_id(const char *subnet)
{
    return is_aws_id(subnet, prefix) && !subnet_is_cais_id(subnet);
}

char *subnet_of_zone(const char *zone)
{
    return mem_format("%s%s", prefix, zone);
}

bool subnet_is_named_after(const char *subnet, const char *zone)
{
    const char *named = subnet_zone(subnet);

    return named && strcmp(named, zone) == 0;
}

bool subnet_is_of_zone(const char *subnet, const char *zone)
{
    scope(text_free) char *id = is_default_subnet_id(subnet) ? subnet_id_of_zone(zone) : NULL;

    return subnet_is_named_after(subnet, zone) || (id && strcmp(id, subnet) == 0);
}

bool subnets_include(const Ecs__NetworkConfiguration *network, const char *zone)
{
    const Ecs__AwsVpcConfiguration *vpc = network ? network->awsvpc_configuration : NULL;

    for (size_t i = 0; vpc && i < vpc->n_subnets; i++)
        if (subnet_is_named_after(vpc->subnets[i], zone))
            return true;
    return !vpc;
}

const char *network_config_error(const Ecs__RegisterTaskDefinitionRequest *spec,
                                 const Ecs__NetworkConfiguration *network)
{
    bool given = network && network->awsvpc_configuration;

    if (given == task_has_address(spec))
        return NULL;
    return given ? "Network Configuration is not valid for the given networkMode of this task "
                   "definition."
                 : "Network Configuration must be provided when networkMode 'awsvpc' is specified.";
}
