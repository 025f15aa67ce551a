#include "server/api/elbv2/balancer/own_group.h"

#include <errno.h>

#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ec2/lookup.h"
#include "server/api/elbv2/names.h"
#include "server/api/elbv2/nodes.h"
#include "server/base/fnv.h"
#include "server/base/text.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/task_network.h"

/* As on AWS, an internet-facing network load balancer without groups admits everyone. */
static bool has_no_groups(const State__Settings *settings, const State__LoadBalancer *balancer)
{
    return balancer->spec->n_security_groups == 0 &&
           (!balancer_is_internal(balancer) || cluster_policies_of(settings).refuses_like_aws);
}

int balancer_is_restricted(struct txn *txn, const State__Settings *settings,
                           const State__LoadBalancer *balancer, bool *out)
{
    scope(vpc_choice_fini) struct vpc_choice choice = {0};
    Network__Attachment attachment = NETWORK__ATTACHMENT__INIT;
    struct vpc_openness groups = {0};
    int r = vpc_choice_read(txn, balancer_vpc_names(balancer), &choice);

    attachment.group_ids = choice.group_ids;
    attachment.n_group_ids = choice.group_count;
    if (r == 0)
        r = vpc_groups_are_open(txn, settings, &attachment, &groups);
    if (r == 0)
        *out = !has_no_groups(settings, balancer) &&
               (!groups.inbound || balancer_is_dualstack(balancer));
    return err_up(r);
}

int balancer_is_guarded(struct txn *txn, const State__Settings *settings,
                        const State__LoadBalancer *balancer, bool *out)
{
    scope(vpc_choice_fini) struct vpc_choice choice = {0};
    int r;

    if (!settings_are_before(settings, LEVEL_DEFAULT_GROUP))
        return err_up(balancer_is_restricted(txn, settings, balancer, out));
    r = vpc_choice_read(txn, balancer_vpc_names(balancer), &choice);
    if (r == 0)
        *out = choice.has_custom_group;
    return err_up(r);
}

/* An internal application load balancer is in the default group alone, as on AWS. */
bool balancer_needs_own_group(const State__Settings *settings, const State__LoadBalancer *balancer)
{
    return !settings_are_before(settings, LEVEL_DEFAULT_GROUP) &&
           !cluster_policies_of(settings).refuses_like_aws &&
           (!balancer_is_internal(balancer) || same(balancer->spec->type, BALANCER_NETWORK));
}

static struct id_source ids_of(const State__LoadBalancer *balancer)
{
    return (struct id_source){VPC_USER_PREFIX, text_hash(balancer->id)};
}

bool balancer_has_own_group(const State__LoadBalancer *balancer)
{
    scope(inventory_fini) struct inventory none = {0};
    struct id_source ids = ids_of(balancer);

    return text_in_array(id_next(&none, &ids, kinds[KIND_GROUP].prefix),
                         balancer->spec->security_groups, balancer->spec->n_security_groups);
}

static const char *name_of_group(struct apply *a, const State__LoadBalancer *balancer)
{
    scope(text_free) char *path = balancer_path(balancer);

    return apply_text(a, "elb:%s", path);
}

static void admit(struct ec2_change *c, const Vpc__Resource *group, const char *cidr,
                  const char *description)
{
    if (*cidr)
        group_add_rule(c->inventory, &c->ids, group, false, rule_for_all(c->inventory, cidr))
            ->description = UNCONST(description);
}

static void set_groups(Elbv2__CreateLoadBalancerRequest *spec, const char *one, const char *other)
{
    const bool is_sorted = strcmp(one, other) < 0;

    while (spec->n_security_groups > 0)
        free(spec->security_groups[--spec->n_security_groups]);
    ADD(spec, security_groups, mem_string(is_sorted ? one : other));
    ADD(spec, security_groups, mem_string(is_sorted ? other : one));
}

/* The rules need no ports, because a load balancer's groups apply only to its listeners. It stays
 * in the default group, which is what its targets admit. */
int balancer_join_own_group(struct apply *a, State__LoadBalancer *balancer, bool is_kept)
{
    scope(inventory_fini) struct inventory inventory = {0};
    struct ec2_change c = {.a = a,
                           .inventory = &inventory,
                           .ids = ids_of(balancer),
                           .ignores_quotas = apply_is_before(a, LEVEL_DEFAULT_GROUP)};
    const Vpc__Resource *vpc, *group;
    int r = change_begin(&c);

    if (r < 0)
        return err_up(r);
    vpc = inventory_find(&inventory, balancer_vpc(balancer));
    if (!vpc)
        return err_new(-EUCLEAN);
    group = group_add(&inventory, id_next(&inventory, &c.ids, kinds[KIND_GROUP].prefix), vpc,
                      name_of_group(a, balancer), "Admits the clients of a load balancer");
    if (balancer_is_internal(balancer) && same(balancer->spec->type, BALANCER_NETWORK)) {
        admit(&c, group, vpc->cidr, "");
        admit(&c, group, vpc->ipv6_cidr, "");
    }
    if (is_kept || !balancer_is_internal(balancer)) {
        admit(&c, group, ALL_IPV4, is_kept ? KEPT_RULE : "");
        admit(&c, group, ALL_IPV6, is_kept ? KEPT_RULE : "");
    }
    set_groups(balancer->spec, vpc->group_id, group->id);
    return out_up(change_end(&c));
}

int balancer_release_own_group(struct apply *a, const State__LoadBalancer *balancer)
{
    return apply_is_before(a, LEVEL_DEFAULT_GROUP)
               ? 0
               : err_up(groups_delete_unused(a, name_of_group(a, balancer)));
}
