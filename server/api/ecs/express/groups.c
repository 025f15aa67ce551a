#include "server/api/ecs/express/groups.h"

#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/elbv2/nodes.h"
#include "server/base/text.h"

#define BALANCER_GROUP "%s-lb"

enum { TASK_GROUPS_MAX = 5 };

/* ---- creating. Each function returns a request in the inventory's arena, or NULL. */

static void *create(struct inventory *inventory, char *vpc_id, const char *name)
{
    Ec2__CreateSecurityGroupRequest *request = VIEW(inventory, create_security_group_request);

    request->vpc_id = vpc_id;
    request->group_name = UNCONST(name);
    request->group_description = UNCONST("Managed by an ECS Express service");
    return request;
}

/* Admit TCP from the group `source`, or from anywhere if that is NULL. */
static void *admit(struct inventory *inventory, const Vpc__Resource *group,
                   const Vpc__Resource *source)
{
    Ec2__AuthorizeSecurityGroupIngressRequest *request =
        VIEW(inventory, authorize_security_group_ingress_request);
    const Ec2__SecurityGroup *rules = view_of(inventory, group);

    request->group_id = group->id;
    request->ip_protocol = UNCONST("tcp");
    SET(request, from_port, 1);
    SET(request, to_port, UINT16_MAX);
    if (source)
        request->source_security_group_name = source->name;
    else
        request->cidr_ip = UNCONST(ALL_IPV4);
    return rules->n_ip_permissions == 0 ? request : NULL;
}

/* A new group allows all outbound traffic, which would undo the limits of the user's groups. */
static void *revoke_egress(struct inventory *inventory, const Vpc__Resource *group)
{
    Ec2__RevokeSecurityGroupEgressRequest *request =
        VIEW(inventory, revoke_security_group_egress_request);
    const Ec2__SecurityGroup *rules = view_of(inventory, group);

    request->group_id = group->id;
    request->ip_permissions = rules->ip_permissions_egress;
    request->n_ip_permissions = rules->n_ip_permissions_egress;
    return request->n_ip_permissions > 0 ? request : NULL;
}

static void *join(struct inventory *inventory, const State__LoadBalancer *balancer,
                  const Vpc__Resource *group)
{
    Elbv2__SetSecurityGroupsRequest *request =
        inventory_message(inventory, &elbv2__set_security_groups_request__descriptor);
    scope(text_free) char *arn = balancer_arn(inventory->settings, balancer);

    request->load_balancer_arn = inventory_text(inventory, "%s", arn);
    for (size_t i = 0; i < balancer->spec->n_security_groups; i++)
        APPEND(inventory, request, security_groups, balancer->spec->security_groups[i]);
    if (text_in_array(group->id, request->security_groups, request->n_security_groups))
        return NULL;
    APPEND(inventory, request, security_groups, group->id);
    return request;
}

static void *next_request(struct inventory *inventory, const struct express *current, char *vpc_id)
{
    const char *front_name = inventory_text(inventory, BALANCER_GROUP, current->name);
    const Vpc__Resource *front = group_named(inventory, vpc_id, front_name);
    const Vpc__Resource *back = group_named(inventory, vpc_id, current->name);
    void *next;

    if (!front || !back)
        return create(inventory, vpc_id, front ? current->name : front_name);
    next = admit(inventory, front, NULL);
    if (!next)
        next = admit(inventory, back, front);
    if (!next)
        next = revoke_egress(inventory, back);
    return next ? next : join(inventory, current->balancer, front);
}

/* An update must not reopen a load balancer whose owner has restricted it, so the groups are set up
 * only together with the service. */
int express_groups_compose(const struct render *render, const struct express *current,
                           struct desired *desired, ProtobufCMessage **out)
{
    Ecs__AwsVpcConfiguration *vpc =
        desired->network ? desired->network->awsvpc_configuration : NULL;
    scope(inventory_fini) struct inventory inventory = {0};
    const ProtobufCMessage *next;
    const Vpc__Resource *group;
    int r;

    if (!vpc || !desired->vpc.has_custom_group || vpc->n_security_groups >= TASK_GROUPS_MAX)
        return 0;
    r = inventory_read(&inventory, render->txn, render->settings);
    if (r < 0)
        return err_up(r);
    next =
        express_is_active(current) ? NULL : next_request(&inventory, current, desired->vpc.vpc_id);
    group = group_named(&inventory, desired->vpc.vpc_id, current->name);
    if (next)
        *out = message_copy(next);
    else if (group && !text_in_array(group->id, vpc->security_groups, vpc->n_security_groups))
        ADD(vpc, security_groups, mem_string(group->id));
    return 0;
}

/* ---- describing */

int express_groups_hide(const struct render *render, const struct express *current,
                        Ecs__ExpressGatewayServiceNetworkConfiguration *network)
{
    scope(inventory_fini) struct inventory inventory = {0};
    const Vpc__Resource *last;
    int r;

    if (!network || network->n_security_groups < 2)
        return 0;
    r = inventory_read(&inventory, render->txn, render->settings);
    last = inventory_find(&inventory, network->security_groups[network->n_security_groups - 1]);
    if (last && same(last->name, current->name))
        free(network->security_groups[--network->n_security_groups]);
    return err_up(r);
}

/* ---- deleting. The tasks' group goes first, because its rule names the other. */

int express_groups_compose_delete(const struct render *render, const struct express *current,
                                  ProtobufCMessage **out)
{
    Ec2__DeleteSecurityGroupRequest request = EC2__DELETE_SECURITY_GROUP_REQUEST__INIT;
    scope(inventory_fini) struct inventory inventory = {0};
    int r = inventory_read(&inventory, render->txn, render->settings);
    const Vpc__Resource *group = INVENTORY_WITH(&inventory, KIND_GROUP, name, current->name);

    if (!group)
        group = INVENTORY_WITH(&inventory, KIND_GROUP, name,
                               inventory_text(&inventory, BALANCER_GROUP, current->name));
    if (r < 0 || !group)
        return err_up(r);
    request.group_id = group->id;
    *out = message_copy(&request.base);
    return 0;
}

int express_groups_release(struct apply *a, const State__Service *service)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    char name[BALANCING_NAME_CHARS + 1];
    int r = 0;

    if (!apply_is_before(a, LEVEL_EXPRESS_GROUPS))
        r = table_cluster(a->txn, service->cluster_seq, &cluster);
    if (!cluster || !express_is(cluster->name, service))
        return r < 0 ? err_up(r) : 0;
    express_name(cluster->name, service->name, name);
    r = groups_delete_unused(a, name);
    return err_up(r < 0 ? r : groups_delete_unused(a, apply_text(a, BALANCER_GROUP, name)));
}
