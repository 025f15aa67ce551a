/* The VPCs of load balancers and target groups. A load balancer's VPC is derived from its initial
 * subnets and never changes. */
#include <string.h>

#include "server/api/ec2/inventory/inventory.h"
#include "server/api/ec2/lookup.h"
#include "server/api/elbv2/apply.h"
#include "server/api/elbv2/nodes.h"
#include "server/base/text.h"
#include "server/model/task/cluster_policies.h"

#define refuse_configuration(a, ...)                                                               \
    apply_refuse((a), COMMAND__ERROR_CODE__ERROR_INVALID_CONFIGURATION, __VA_ARGS__)

static int check_names(struct apply *a, const struct vpc_choice *choice)
{
    switch (choice->error) {
    case CHOICE_MISSING_SUBNET:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SUBNET_NOT_FOUND,
                            "The subnet ID '%s' is not valid", choice->error_name);
    case CHOICE_MISSING_GROUP:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_SECURITY_GROUP,
                            "The security group '%s' does not exist", choice->error_name);
    case CHOICE_MIXES_SUBNETS:
        return refuse_configuration(a, "The subnets '%.64s' and '%.64s' belong to different VPCs",
                                    choice->subnets[0].name, choice->error_name);
    case CHOICE_MIXES_GROUPS:
        return refuse_configuration(a, "Security group '%.64s' does not belong to VPC '%s'",
                                    choice->error_name, choice->vpc_id);
    default:
        return 0;
    }
}

static bool has_duplicate_zone(const struct vpc_choice *choice)
{
    for (size_t i = 0; i < choice->subnet_count; i++) {
        const char *zone = choice->subnets[i].zone;

        for (size_t j = 0; zone && j < choice->subnet_count; j++)
            if (j != i && chosen_subnet_is_in(&choice->subnets[j], zone))
                return true;
    }
    return false;
}

static int check_choice(struct apply *a, const State__LoadBalancer *record,
                        const struct vpc_choice *choice)
{
    bool is_new = record->seq == 0;

    if (!is_new && choice->error != CHOICE_MISSING_SUBNET &&
        strcmp(choice->vpc_id, balancer_vpc(record)) != 0)
        return refuse_configuration(a, "The subnets do not belong to the load balancer's VPC '%s'",
                                    balancer_vpc(record));
    if (has_duplicate_zone(choice))
        return refuse_configuration(a, "A load balancer cannot be attached to multiple subnets in "
                                       "the same Availability Zone");
    return out_up(check_names(a, choice));
}

static int check_internet_gateway(struct apply *a, const State__Settings *settings,
                                  const char *vpc_id)
{
    scope(inventory_fini) struct inventory inventory = {0};
    int r = inventory_read(&inventory, a->txn, settings);

    if (r < 0 || INVENTORY_WITH(&inventory, KIND_INTERNET_GATEWAY, vpc_id, vpc_id))
        return err_up(r);
    apply_problem(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "VPC %s has no internet gateway",
                  vpc_id);
    message_set_text(&a->result->problem->name, mem_string("InvalidSubnet"));
    return APPLY_REFUSED;
}

/* A load balancer that names no subnets, as those of Cais's own commands, is in all zones. */
static int check_like_aws(struct apply *a, const State__LoadBalancer *record,
                          const struct vpc_choice *choice)
{
    const Elbv2__CreateLoadBalancerRequest *spec = record->spec;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0 || !cluster_policies_of(settings).refuses_like_aws)
        return err_up(r);
    if (spec->n_subnets == 1 && strcmp(spec->type, BALANCER_APPLICATION) == 0)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
            "At least two subnets in two different Availability Zones must be specified");
    if (record->seq != 0 || text_equals(spec->scheme, "internal"))
        return 0;
    return out_up(check_internet_gateway(a, settings, choice->vpc_id));
}

int balancer_resolve_network(struct apply *a, State__LoadBalancer *record)
{
    scope(vpc_choice_fini) struct vpc_choice choice = {0};
    Elbv2__CreateLoadBalancerRequest *spec = record->spec;
    int r = vpc_choice_read(a->txn, balancer_vpc_names(record), &choice);

    if (r == 0)
        r = check_choice(a, record, &choice);
    if (r == 0)
        r = check_like_aws(a, record, &choice);
    if (r != 0)
        return out_up(r);
    message_set_text(&record->vpc_id, mem_string(choice.vpc_id));
    while (record->n_subnet_zones > 0)
        free(record->subnet_zones[--record->n_subnet_zones]);
    for (size_t i = 0; i < choice.subnet_count; i++)
        ADD(record, subnet_zones, mem_string(choice.subnets[i].zone ? choice.subnets[i].zone : ""));
    if (spec->n_security_groups == 0 && strcmp(spec->type, BALANCER_APPLICATION) == 0)
        ADD(spec, security_groups, mem_string(choice.group_ids[0]));
    return 0;
}

int target_group_check_vpc(struct apply *a, const State__TargetGroup *group)
{
    char default_group[VPC_ID_BYTES];
    int r = vpc_default_group(a->txn, target_group_vpc(group), default_group);

    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                                "The VPC ID '%s' is not found", target_group_vpc(group))
                 : err_up(r);
}

int balancer_check_vpc(struct apply *a, const State__LoadBalancer *balancer,
                       const State__TargetGroup *group)
{
    const char *vpc_id = target_group_vpc(group);

    if (strcmp(vpc_id, balancer_vpc(balancer)) == 0)
        return 0;
    return refuse_configuration(a,
                                "Target group '%s' is in a different VPC than load balancer '%s': "
                                "%s, not %s",
                                group->spec->name, balancer->spec->name, vpc_id,
                                balancer_vpc(balancer));
}

int refuse_dualstack_udp(struct apply *a)
{
    return refuse_configuration(
        a, "UDP and TCP_UDP listeners of a dualstack load balancer need IPv6 "
           "target groups, which Cais does not support: use IpAddressType ipv4");
}
