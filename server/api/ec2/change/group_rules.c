/* The rules of security groups. A rule is known by its id, or by all that it says but its
 * description. */
#include "proto/task/task_network.h"
#include "server/api/access.h"
#include "server/api/ec2/change/permissions.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/render.h"

/* The rules of one group in one direction, and what is done to them. */
struct side {
    struct ec2_change *c;
    const Vpc__Resource *group;
    bool egress;
    size_t n_views; /* Of those that were added. */
    Ec2__SecurityGroupRule **views;
};

static int find_side(struct ec2_change *c, bool egress, struct side *out)
{
    *out = (struct side){.c = c, .egress = egress};
    out->group = change_find_group(c, access_text_in(c->request, "group_id"), VPC_ID,
                                   access_text_in(c->request, "group_name"));
    if (!out->group)
        return APPLY_REFUSED;
    inventory_unpack_group(c->inventory, out->group->id);
    return 0;
}

static bool is_of(const struct side *side, const Vpc__Resource *rule)
{
    return rule->egress == side->egress && same(rule->group_id, side->group->id);
}

/* NULL: it has refused. */
static Network__Rule *rule_of(const struct side *side, const struct named_rule *named)
{
    struct ec2_change *c = side->c;
    Network__Rule *rule = rule_new(c->inventory, named->protocol, named->from_port, named->to_port);
    const char *cidr = is_given(named->cidr_ipv4) ? named->cidr_ipv4 : named->cidr_ipv6;
    const Vpc__Resource *other;

    if (is_given(cidr)) {
        rule->cidr = block_text(c->inventory, cidr);
        return rule;
    }
    check_unserved(&c->check,
                   is_given(named->user_id) &&
                       !same(named->user_id, c->inventory->settings->account),
                   "A UserId of another account");
    other = is_given(named->group_id)
                ? change_find_beside(c, KIND_GROUP, named->group_id, side->group)
                : change_find_group(c, NULL, side->group->vpc_id, named->group_name);
    if (!other || c->check.problem)
        return NULL;
    rule->group_id = other->id;
    return rule;
}

/* The one that says the same, but for `except`; NULL: there is none. */
static Vpc__Resource *equal_rule(const struct side *side, const Network__Rule *wanted,
                                 const Vpc__Resource *except)
{
    inventory_each (rule, side->c->inventory, KIND_RULE)
        if (rule != except && is_of(side, rule) && message_equals(&rule->rule->base, &wanted->base))
            return rule;
    return NULL;
}

static int refuse_twice(const struct side *side, const Vpc__Resource *rule)
{
    const Vpc__Resource *equal = equal_rule(side, rule->rule, rule);
    const Network__Rule *terms = rule->rule;

    return !equal
               ? 0
               : change_refuse(side->c, "InvalidPermission.Duplicate",
                               "The specified rule \"peer: %s%s, protocol: %s, from port: %d, to "
                               "port: %d\" already exists",
                               terms->cidr, terms->group_id,
                               protocol_name(side->c->inventory, terms->protocol), terms->from_port,
                               terms->to_port);
}

/* Both return NULL if they have refused. */
static Vpc__Resource *find_named(const struct side *side, const struct named_rule *named)
{
    const Network__Rule *wanted = rule_of(side, named);
    Vpc__Resource *rule = wanted ? equal_rule(side, wanted, NULL) : NULL;

    if (!rule)
        check_named(&side->c->check, "InvalidPermission.NotFound",
                    "The specified rule does not exist in this security group.");
    return rule;
}

static Vpc__Resource *find_by_id(const struct side *side, const char *id)
{
    Vpc__Resource *rule = change_find(side->c, KIND_RULE, id);

    if (!rule || is_of(side, rule))
        return rule;
    check_not_found(&side->c->check, KIND_RULE, id);
    return NULL;
}

static void describe(Vpc__Resource *rule, char *description)
{
    rule->description = description ? description : WORD("");
}

/* ---- Authorize */

static int add_named(void *context, const struct named_rule *named)
{
    struct side *side = context;
    struct ec2_change *c = side->c;
    Network__Rule *terms = rule_of(side, named);
    Vpc__Resource *rule;

    if (!terms)
        return APPLY_REFUSED;
    rule = group_add_rule(c->inventory, &c->ids, side->group, side->egress, terms);
    describe(rule, named->description);
    change_tag_new(c, rule);
    APPEND(c->inventory, side, views, view_of(c->inventory, rule));
    return refuse_twice(side, rule);
}

static int authorize(struct ec2_change *c, bool egress, size_t *out_count,
                     Ec2__SecurityGroupRule ***out)
{
    struct side side;
    size_t count = 0;

    if (find_side(c, egress, &side) != 0 || permissions_each(c->request, add_named, &side) != 0)
        return APPLY_REFUSED;
    inventory_each (rule, c->inventory, KIND_RULE)
        count += is_of(&side, rule);
    if (count > RULES_MOST)
        return change_refuse(c, kinds[KIND_RULE].too_many, "A group may have %d rules each way.",
                             RULES_MOST);
    *out_count = side.n_views;
    *out = side.views;
    return 0;
}

int change_authorize_security_group_ingress(struct ec2_change *c, const void *message)
{
    Ec2__AuthorizeSecurityGroupIngressResponse *response = c->response;

    (void)message;
    SET(response, return_, true);
    return authorize(c, false, &response->n_security_group_rule_set,
                     &response->security_group_rule_set);
}

int change_authorize_security_group_egress(struct ec2_change *c, const void *message)
{
    Ec2__AuthorizeSecurityGroupEgressResponse *response = c->response;

    (void)message;
    SET(response, return_, true);
    return authorize(c, true, &response->n_security_group_rule_set,
                     &response->security_group_rule_set);
}

/* ---- Revoke */

static int remove_found(const struct side *side, const Vpc__Resource *rule)
{
    if (!rule)
        return APPLY_REFUSED;
    inventory_remove(side->c->inventory, rule);
    return 0;
}

static int remove_named(void *side, const struct named_rule *named)
{
    return remove_found(side, find_named(side, named));
}

static int revoke_rules(struct ec2_change *c, bool egress, size_t count, char *const *ids)
{
    struct side side;
    int r = find_side(c, egress, &side);

    for (size_t i = 0; i < count && r == 0; i++)
        r = remove_found(&side, find_by_id(&side, ids[i]));
    return r == 0 ? permissions_each(c->request, remove_named, &side) : r;
}

int change_revoke_security_group_ingress(struct ec2_change *c, const void *message)
{
    const Ec2__RevokeSecurityGroupIngressRequest *request = message;
    Ec2__RevokeSecurityGroupIngressResponse *response = c->response;

    SET(response, return_, true);
    return revoke_rules(c, false, request->n_security_group_rule_id,
                        request->security_group_rule_id);
}

int change_revoke_security_group_egress(struct ec2_change *c, const void *message)
{
    const Ec2__RevokeSecurityGroupEgressRequest *request = message;
    Ec2__RevokeSecurityGroupEgressResponse *response = c->response;

    SET(response, return_, true);
    return revoke_rules(c, true, request->n_security_group_rule_id,
                        request->security_group_rule_id);
}

/* ---- UpdateSecurityGroupRuleDescriptions */

static int describe_found(Vpc__Resource *rule, char *description)
{
    if (!rule)
        return APPLY_REFUSED;
    describe(rule, description);
    return 0;
}

static int describe_named(void *side, const struct named_rule *named)
{
    return describe_found(find_named(side, named), named->description);
}

static int describe_rules(struct ec2_change *c, bool egress, size_t count,
                          Ec2__RuleDescription *const *items)
{
    struct side side;
    int r = find_side(c, egress, &side);

    for (size_t i = 0; i < count && r == 0; i++)
        r = describe_found(find_by_id(&side, items[i]->security_group_rule_id),
                           items[i]->description);
    return r == 0 ? permissions_each(c->request, describe_named, &side) : r;
}

int change_update_security_group_rule_descriptions_ingress(struct ec2_change *c,
                                                           const void *message)
{
    const Ec2__UpdateSecurityGroupRuleDescriptionsIngressRequest *request = message;
    Ec2__UpdateSecurityGroupRuleDescriptionsIngressResponse *response = c->response;

    SET(response, return_, true);
    return describe_rules(c, false, request->n_security_group_rule_description,
                          request->security_group_rule_description);
}

int change_update_security_group_rule_descriptions_egress(struct ec2_change *c, const void *message)
{
    const Ec2__UpdateSecurityGroupRuleDescriptionsEgressRequest *request = message;
    Ec2__UpdateSecurityGroupRuleDescriptionsEgressResponse *response = c->response;

    SET(response, return_, true);
    return describe_rules(c, true, request->n_security_group_rule_description,
                          request->security_group_rule_description);
}

/* ---- ModifySecurityGroupRules */

/* Its rules may be of either direction. */
static Vpc__Resource *find_either_way(struct side *side, const char *id)
{
    const Vpc__Resource *rule = change_find(side->c, KIND_RULE, id);

    if (!rule)
        return NULL;
    side->egress = rule->egress;
    return find_by_id(side, id);
}

static int modify(struct side *side, const Ec2__RuleUpdate *update)
{
    struct named_rule named = named_rule_of(update->security_group_rule);
    Vpc__Resource *rule = find_either_way(side, update->security_group_rule_id);
    Network__Rule *terms = rule ? rule_of(side, &named) : NULL;

    if (!terms)
        return APPLY_REFUSED;
    rule->rule = terms;
    describe(rule, named.description);
    return 0;
}

int change_modify_security_group_rules(struct ec2_change *c, const void *message)
{
    const Ec2__ModifySecurityGroupRulesRequest *request = message;
    Ec2__ModifySecurityGroupRulesResponse *response = c->response;
    Ec2__RuleUpdate *const *updates = request->security_group_rule;
    struct side side;
    int r = find_side(c, false, &side);

    for (size_t i = 0; i < request->n_security_group_rule && r == 0; i++)
        r = modify(&side, updates[i]);
    /* Two rules may swap what they say, so they are compared when all have changed. */
    for (size_t i = 0; i < request->n_security_group_rule && r == 0; i++)
        r = refuse_twice(&side, find_either_way(&side, updates[i]->security_group_rule_id));
    SET(response, return_, true);
    return r;
}
