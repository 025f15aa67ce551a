#include "server/api/ec2/interfaces/task_attachment.h"

#include "server/model/task/attributes.h"
#include "server/model/task/task_network.h"

int attaching_init(struct apply *a, const Ecs__NetworkConfiguration *network, struct attaching *out)
{
    const Ecs__AwsVpcConfiguration *vpc = network ? network->awsvpc_configuration : NULL;

    *out = (struct attaching){.network = network};
    if (!vpc || apply_is_before(a, LEVEL_ATTACHMENTS))
        return 0;
    out->applies = true;
    out->wants_public_address =
        vpc->has_assign_public_ip && vpc->assign_public_ip == ECS__ASSIGN_PUBLIC_IP__VALUE__ENABLED;
    return err_up(vpc_choice_read(a->txn, vpc_names_of(network), &out->choice));
}

void attaching_fini(struct attaching *attaching)
{
    vpc_choice_fini(&attaching->choice);
}

int attachment_check(struct apply *a, const Ecs__NetworkConfiguration *network)
{
    scope(attaching_fini) struct attaching attaching = {0};
    int r = attaching_init(a, network, &attaching);
    scope(text_free) char *error = r == 0 ? vpc_choice_error_message(&attaching.choice) : NULL;

    if (error)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", error);
    return err_up(r);
}

bool attaching_has_zone(const struct attaching *attaching, const char *zone)
{
    return attaching->applies ? vpc_choice_subnet(&attaching->choice, zone) != NULL
                              : subnets_include(attaching->network, zone);
}

/* Default subnets are left to the scheduler, as they were before level 2. */
const char *attaching_refusal(const struct attaching *attaching, const State__Worker *worker)
{
    const struct vpc_choice *choice = &attaching->choice;

    if (choice->has_custom_subnet && !vpc_choice_subnet(choice, worker->zone))
        return "LOCATION";
    if (vpc_choice_is_custom(choice) && !attribute_find(worker, SECURITY_GROUPS_ATTRIBUTE) &&
        !attribute_find(worker, LOOPBACK_TASKS_ATTRIBUTE))
        return "ATTRIBUTE";
    return NULL;
}

void attaching_assign(const struct attaching *attaching, const State__Worker *worker,
                      State__Task *task)
{
    const struct chosen_subnet *subnet;

    if (!attaching->applies)
        return;
    subnet = vpc_choice_subnet(&attaching->choice, worker->zone);
    task->attachment = vpc_choice_attachment(&attaching->choice, worker->zone);
    task->attachment->public_address = attaching->wants_public_address;
    task->subnet_by_name = !subnet || subnet_is_named_after(subnet->name, worker->zone);
}
