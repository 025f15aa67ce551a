/* Security groups. Their rules are in group_rules.c. */
#include <strings.h>

#include "server/api/ec2/apply/change.h"
#include "server/api/render.h"
#include "server/model/task/task_network.h"

Vpc__Resource *group_named(const struct inventory *inventory, const char *vpc_id, const char *name)
{
    inventory_each (group, inventory, KIND_GROUP)
        if (same(group->vpc_id, vpc_id) && strcasecmp(group->name, name) == 0)
            return group;
    return NULL;
}

Vpc__Resource *change_find_group(struct ec2_change *c, const char *id, const char *vpc_id,
                                 const char *name)
{
    Vpc__Resource *group;

    if (is_given(id) || !is_given(name))
        return change_find(c, KIND_GROUP, id);
    group = group_named(c->inventory, vpc_id, name);
    if (!group)
        check_named(&c->check, kinds[KIND_GROUP].not_found,
                    "The security group '" QUOTED "' does not exist in the VPC '%s'", name, vpc_id);
    return group;
}

Vpc__Resource *group_add(struct inventory *inventory, char *id, const Vpc__Resource *vpc,
                         const char *name, const char *description)
{
    Vpc__Resource *group = inventory_add(inventory, id, vpc->id);

    group->name = UNCONST(name);
    group->description = UNCONST(description);
    return group;
}

void group_remove(struct inventory *inventory, const Vpc__Resource *group)
{
    inventory_unpack_group(inventory, group->id);
    inventory_each (rule, inventory, KIND_RULE)
        if (same(rule->group_id, group->id))
            inventory_remove(inventory, rule);
    inventory_remove(inventory, group);
}

static void check_new_group(struct check *check, const void *message)
{
    const Ec2__CreateSecurityGroupRequest *request = message;
    const char *name = request->group_name;

    check_description(check, "GroupName", name);
    check_description(check, "GroupDescription", request->group_description);
    if (kind_of(name) == KIND_GROUP)
        check_parameter(check, "GroupName must not begin with sg-.");
    if (strcasecmp(name, "default") == 0)
        check_named(check, "InvalidGroup.Reserved", "The security group 'default' is reserved.");
}

const struct field_rule new_group_rules[] = {
    {"group_name", REQUIRED},
    {"group_description", REQUIRED},
    {.check = check_new_group},
    {0},
};

int change_create_security_group(struct ec2_change *c, const void *message)
{
    const Ec2__CreateSecurityGroupRequest *request = message;
    Ec2__CreateSecurityGroupResponse *response = c->response;
    const Vpc__Resource *vpc =
        change_find(c, KIND_VPC, is_given(request->vpc_id) ? request->vpc_id : VPC_ID);
    Vpc__Resource *group;

    if (!vpc)
        return APPLY_REFUSED;
    if (group_named(c->inventory, vpc->id, request->group_name))
        return change_refuse(c, "InvalidGroup.Duplicate",
                             "The security group '" QUOTED "' already exists for VPC '%s'",
                             request->group_name, vpc->id);
    group = change_create_resource(c, KIND_GROUP, vpc->id);
    group->name = request->group_name;
    group->description = request->group_description;
    group_add_rule(c->inventory, &c->ids, group, true, rule_for_all(c->inventory, ALL_IPV4));
    if (*vpc->ipv6_cidr)
        group_add_rule(c->inventory, &c->ids, group, true, rule_for_all(c->inventory, ALL_IPV6));
    response->group_id = group->id;
    response->security_group_arn = inventory_arn(c->inventory, group->id);
    response->n_tag_set = group->n_tags;
    response->tag_set = group->tags;
    return 0;
}

int change_delete_security_group(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteSecurityGroupRequest *request = message;
    Ec2__DeleteSecurityGroupResponse *response = c->response;
    const Vpc__Resource *group =
        change_find_group(c, request->group_id, VPC_ID, request->group_name);

    if (!group)
        return APPLY_REFUSED;
    if (INVENTORY_WITH(c->inventory, KIND_VPC, group_id, group->id))
        return change_refuse(c, "CannotDelete",
                             "%s is the default group of %s and is deleted only with the VPC.",
                             group->id, group->vpc_id);
    group_remove(c->inventory, group);
    packed_rules_each (record, c->inventory)
        if (memmem(record->terms.base, record->terms.len, group->id, strlen(group->id)))
            inventory_unpack_group(c->inventory, record->group_id);
    inventory_each (rule, c->inventory, KIND_RULE)
        if (same(rule->rule->group_id, group->id))
            return change_refuse_dependency(c, group, rule->group_id);
    SET(response, return_, true);
    response->group_id = group->id;
    return out_up(change_check_unused(c, group));
}
