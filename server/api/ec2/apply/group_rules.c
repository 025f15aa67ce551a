/* Security group rules. A rule is identified by its id, or by all its members except the
 * description. */
#include "server/api/access.h"
#include "server/api/ec2/apply/permissions.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/ec2/inventory/endpoints.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/render.h"
#include "server/model/task/task_network.h"

/* One group's rules in one direction, and the change being made to them. */
struct rule_set {
    struct ec2_change *c;
    const Vpc__Resource *group;
    bool egress;
    size_t n_views; /* Views of the rules that were added. */
    Ec2__SecurityGroupRule **views;
};

static int find_rule_set(struct ec2_change *c, bool egress, struct rule_set *out)
{
    *out = (struct rule_set){.c = c, .egress = egress};
    out->group = change_find_group(c, access_text_in(c->request, "group_id"), VPC_ID,
                                   access_text_in(c->request, "group_name"));
    if (!out->group)
        return APPLY_REFUSED;
    inventory_unpack_group(c->inventory, out->group->id);
    return 0;
}

static bool is_in_rule_set(const struct rule_set *rule_set, const Vpc__Resource *rule)
{
    return rule->egress == rule_set->egress && same(rule->group_id, rule_set->group->id);
}

/* Return NULL if the request was refused. */
static Network__Rule *rule_of(const struct rule_set *rule_set, const struct named_rule *named)
{
    struct ec2_change *c = rule_set->c;
    Network__Rule *rule = rule_new(c->inventory, named->protocol, named->from_port, named->to_port);
    const char *cidr = is_given(named->cidr_ipv4) ? named->cidr_ipv4 : named->cidr_ipv6;
    const Vpc__Resource *other;

    if (is_given(named->prefix_list_id)) {
        rule->prefix_list_id = UNCONST(PREFIX_LIST_ID);
        cidr = PREFIX_LIST_CIDR;
    }
    if (is_given(cidr)) {
        rule->cidr = block_text(c->inventory, cidr);
        return rule;
    }
    check_ec2_unsupported(&c->check,
                          is_given(named->user_id) &&
                              !same(named->user_id, c->inventory->settings->account),
                          "A UserId of another account");
    other = is_given(named->group_id)
                ? change_find_in_same_vpc(c, KIND_GROUP, named->group_id, rule_set->group)
                : change_find_group(c, NULL, rule_set->group->vpc_id, named->group_name);
    if (!other || c->check.problem)
        return NULL;
    rule->group_id = other->id;
    return rule;
}

/* Return a rule other than `except` that equals `wanted`, or NULL. */
static Vpc__Resource *equal_rule(const struct rule_set *rule_set, const Network__Rule *wanted,
                                 const Vpc__Resource *except)
{
    inventory_each (rule, rule_set->c->inventory, KIND_RULE)
        if (rule != except && is_in_rule_set(rule_set, rule) &&
            message_equals(&rule->rule->base, &wanted->base))
            return rule;
    return NULL;
}

static int check_not_duplicate(const struct rule_set *rule_set, const Vpc__Resource *rule)
{
    const Vpc__Resource *equal = equal_rule(rule_set, rule->rule, rule);
    const Network__Rule *terms = rule->rule;

    return !equal
               ? 0
               : change_refuse(rule_set->c, "InvalidPermission.Duplicate",
                               "The specified rule \"peer: %s%s, protocol: %s, from port: %d, to "
                               "port: %d\" already exists",
                               terms->cidr, terms->group_id,
                               protocol_name(rule_set->c->inventory, terms->protocol),
                               terms->from_port, terms->to_port);
}

/* Both functions return NULL if the request was refused. */
static Vpc__Resource *find_named(const struct rule_set *rule_set, const struct named_rule *named)
{
    const Network__Rule *wanted = rule_of(rule_set, named);
    Vpc__Resource *rule = wanted ? equal_rule(rule_set, wanted, NULL) : NULL;

    if (!rule)
        check_named(&rule_set->c->check, "InvalidPermission.NotFound",
                    "The specified rule does not exist in this security group.");
    return rule;
}

static Vpc__Resource *find_by_id(const struct rule_set *rule_set, const char *id)
{
    Vpc__Resource *rule = change_find(rule_set->c, KIND_RULE, id);

    if (!rule || is_in_rule_set(rule_set, rule))
        return rule;
    check_not_found(&rule_set->c->check, KIND_RULE, id);
    return NULL;
}

static void set_description(Vpc__Resource *rule, char *description)
{
    rule->description = description ? description : UNCONST("");
}

/* ---- Authorize */

static int add_named(void *context, const struct named_rule *named)
{
    struct rule_set *rule_set = context;
    struct ec2_change *c = rule_set->c;
    Network__Rule *terms = rule_of(rule_set, named);
    Vpc__Resource *rule;

    if (!terms)
        return APPLY_REFUSED;
    rule = group_add_rule(c->inventory, &c->ids, rule_set->group, rule_set->egress, terms);
    set_description(rule, named->description);
    change_tag_new(c, rule);
    APPEND(c->inventory, rule_set, views, view_of(c->inventory, rule));
    return check_not_duplicate(rule_set, rule);
}

static int authorize(struct ec2_change *c, bool egress, size_t *out_count,
                     Ec2__SecurityGroupRule ***out)
{
    struct rule_set rule_set;
    size_t count = 0;

    if (find_rule_set(c, egress, &rule_set) != 0 ||
        permissions_each(c->request, add_named, &rule_set) != 0)
        return APPLY_REFUSED;
    inventory_each (rule, c->inventory, KIND_RULE)
        count += is_in_rule_set(&rule_set, rule);
    if (count > GROUP_RULES_MAX)
        return change_refuse(c, kinds[KIND_RULE].too_many,
                             "A security group can have at most %d rules in each direction.",
                             GROUP_RULES_MAX);
    *out_count = rule_set.n_views;
    *out = rule_set.views;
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

static int remove_found(const struct rule_set *rule_set, const Vpc__Resource *rule)
{
    if (!rule)
        return APPLY_REFUSED;
    inventory_remove(rule_set->c->inventory, rule);
    return 0;
}

static int remove_named(void *rule_set, const struct named_rule *named)
{
    return remove_found(rule_set, find_named(rule_set, named));
}

static int revoke_rules(struct ec2_change *c, bool egress, size_t count, char *const *ids)
{
    struct rule_set rule_set;
    int r = find_rule_set(c, egress, &rule_set);

    for (size_t i = 0; i < count && r == 0; i++)
        r = remove_found(&rule_set, find_by_id(&rule_set, ids[i]));
    return r == 0 ? permissions_each(c->request, remove_named, &rule_set) : r;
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
    set_description(rule, description);
    return 0;
}

static int describe_named(void *rule_set, const struct named_rule *named)
{
    return describe_found(find_named(rule_set, named), named->description);
}

static int describe_rules(struct ec2_change *c, bool egress, size_t count,
                          Ec2__RuleDescription *const *items)
{
    struct rule_set rule_set;
    int r = find_rule_set(c, egress, &rule_set);

    for (size_t i = 0; i < count && r == 0; i++)
        r = describe_found(find_by_id(&rule_set, items[i]->security_group_rule_id),
                           items[i]->description);
    return r == 0 ? permissions_each(c->request, describe_named, &rule_set) : r;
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

/* This operation accepts rules of either direction. */
static Vpc__Resource *find_in_either_direction(struct rule_set *rule_set, const char *id)
{
    const Vpc__Resource *rule = change_find(rule_set->c, KIND_RULE, id);

    if (!rule)
        return NULL;
    rule_set->egress = rule->egress;
    return find_by_id(rule_set, id);
}

static int modify(struct rule_set *rule_set, const Ec2__RuleUpdate *update)
{
    struct named_rule named = named_rule_of(update->security_group_rule);
    Vpc__Resource *rule = find_in_either_direction(rule_set, update->security_group_rule_id);
    Network__Rule *terms = rule ? rule_of(rule_set, &named) : NULL;

    if (!terms)
        return APPLY_REFUSED;
    rule->rule = terms;
    set_description(rule, named.description);
    return 0;
}

int change_modify_security_group_rules(struct ec2_change *c, const void *message)
{
    const Ec2__ModifySecurityGroupRulesRequest *request = message;
    Ec2__ModifySecurityGroupRulesResponse *response = c->response;
    Ec2__RuleUpdate *const *updates = request->security_group_rule;
    struct rule_set rule_set;
    int r = find_rule_set(c, false, &rule_set);

    for (size_t i = 0; i < request->n_security_group_rule && r == 0; i++)
        r = modify(&rule_set, updates[i]);
    /* Two rules may swap their contents, so check for duplicates only after all have changed. */
    for (size_t i = 0; i < request->n_security_group_rule && r == 0; i++)
        r = check_not_duplicate(
            &rule_set, find_in_either_direction(&rule_set, updates[i]->security_group_rule_id));
    SET(response, return_, true);
    return r;
}
