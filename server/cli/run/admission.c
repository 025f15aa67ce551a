#include "server/cli/run/admission.h"

#include <stdbool.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/model/task/task_network.h"

static bool covers(const json_t *rule, long port)
{
    return reply_has_text(rule, "IpProtocol", "-1") ||
           (reply_has_text(rule, "IpProtocol", "tcp") && reply_number(rule, "FromPort") <= port &&
            port <= reply_number(rule, "ToPort"));
}

/* Return whether the rule names a CIDR block or this group. */
static bool may_match(const json_t *rule, const char *group_id)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(rule, "Groups"), i, one)
    {
        if (reply_has_text(one, "GroupId", group_id))
            return true;
    }
    return json_array_size(json_object_get(rule, "IpRanges")) > 0;
}

static bool may_admit(const json_t *groups, const char *group_id, long port)
{
    const json_t *group, *rule;
    size_t i, j;

    json_array_foreach(groups, i, group)
    {
        json_array_foreach(json_object_get(group, "IpPermissions"), j, rule)
        {
            if (covers(rule, port) && may_match(rule, group_id))
                return true;
        }
    }
    return false;
}

/* A group ID copied from AWS stands for the default group. */
static const char *resolve_group_id(const json_t *id)
{
    const char *text = json_string_value(id);

    return text && vpc_id_is_user_created(text) ? text : DEFAULT_GROUP_ID;
}

char *admission_error(const json_t *groups, const json_t *balancer, long port)
{
    const json_t *group = json_array_get(groups, 0), *one;
    const json_t *sources = json_object_get(balancer, "SecurityGroups");
    const char *source = resolve_group_id(json_array_get(sources, 0));
    const char *vpc_id = reply_text(group, "VpcId");
    size_t i;

    json_array_foreach(sources, i, one)
    {
        if (may_admit(groups, resolve_group_id(one), port))
            return NULL;
    }
    if (may_admit(groups, source, port))
        return NULL;
    if (strcmp(vpc_id, VPC_ID) != 0 && !vpc_id_is_user_created(source))
        return mem_format(
            "its security groups belong to another VPC and would not admit a load balancer in the "
            "default group on port %ld. Create a load balancer in %s, with a group that they admit",
            port, vpc_id);
    return mem_format("its security groups do not admit the load balancer on port %ld. Add a "
                      "rule:\n  aws ec2 authorize-security-group-ingress --group-id %s --protocol "
                      "tcp --port %ld --source-group %s",
                      port, reply_text(group, "GroupId"), port, source);
}
