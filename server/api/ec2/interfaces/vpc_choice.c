#include "server/api/ec2/interfaces/vpc_choice.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ec2/lookup.h"
#include "server/api/render.h"
#include "server/base/bytes.h"
#include "server/model/task/task_network.h"

struct vpc_names vpc_names_of(const Ecs__NetworkConfiguration *network)
{
    const Ecs__AwsVpcConfiguration *vpc = network ? network->awsvpc_configuration : NULL;

    if (!vpc)
        return (struct vpc_names){0};
    return (struct vpc_names){vpc->n_subnets, vpc->subnets, vpc->n_security_groups,
                              vpc->security_groups};
}

/* ---- lookup */

static void record_error(struct vpc_choice *choice, enum choice_error error, const char *name)
{
    if (choice->error != CHOICE_OK)
        return;
    choice->error = error;
    choice->error_name = name;
}

/* The first subnet determines the VPC. */
static void check_same_vpc(struct vpc_choice *choice, const char *vpc_id, enum choice_error error,
                           const char *name)
{
    if (!choice->vpc_id)
        choice->vpc_id = mem_string(vpc_id);
    else if (strcmp(choice->vpc_id, vpc_id) != 0)
        record_error(choice, error, name);
}

/* Detect a name that starts like a user-created subnet's id but is not a valid id. It would
 * otherwise be mistaken for a zone name. */
static bool is_mistyped(const char *name)
{
    static const char prefix[] = "subnet-" VPC_USER_PREFIX;

    return strncmp(name, prefix, strlen(prefix)) == 0 && !subnet_is_cais_id(name) &&
           !subnet_is_aws_id(name);
}

static int add_subnet(struct txn *txn, struct vpc_choice *choice, const char *name)
{
    struct chosen_subnet *subnet = &choice->subnets[choice->subnet_count++];
    const char *zone = subnet_is_cais_id(name) ? NULL : subnet_zone(name);
    scope(text_free) char *id = zone ? subnet_id_of_zone(zone) : NULL;
    bool is_custom = !zone && vpc_id_is_user_created(name);
    struct vpc_subnet found;
    int r = vpc_subnet_read(txn, id ? id : name, &found);

    subnet->name = name;
    choice->has_custom_subnet |= is_custom;
    if (r == TABLE_ABSENT || is_mistyped(name))
        record_error(choice, CHOICE_MISSING_SUBNET, name);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    check_same_vpc(choice, found.vpc_id, CHOICE_MIXES_SUBNETS, name);
    subnet->zone = is_custom ? mem_string(found.zone) : NULL;
    subnet->has_ipv6 = found.has_ipv6;
    subnet->is_private = !found.is_public;
    return 0;
}

static void insert_group(struct vpc_choice *choice, const char *id)
{
    size_t at = 0;

    while (at < choice->group_count && strcmp(choice->group_ids[at], id) < 0)
        at++;
    if (at < choice->group_count && strcmp(choice->group_ids[at], id) == 0)
        return;
    memmove(choice->group_ids + at + 1, choice->group_ids + at,
            (choice->group_count++ - at) * sizeof *choice->group_ids);
    choice->group_ids[at] = mem_string(id);
}

static int add_group(struct txn *txn, struct vpc_choice *choice, const char *name,
                     const char *default_id)
{
    struct vpc_group found;
    int r;

    if (!vpc_id_is_user_created(name) && strcmp(name, DEFAULT_GROUP_ID) != 0) {
        if (!choice->foreign_group)
            choice->foreign_group = name;
        insert_group(choice, default_id);
        return 0;
    }
    insert_group(choice, name);
    choice->has_custom_group |= strcmp(name, default_id) != 0;
    r = vpc_group_read(txn, name, &found);
    if (r == 0)
        check_same_vpc(choice, found.vpc_id, CHOICE_MIXES_GROUPS, name);
    else if (r == TABLE_ABSENT)
        record_error(choice, CHOICE_MISSING_GROUP, name);
    return r < 0 ? err_up(r) : 0;
}

static int add_groups(struct txn *txn, struct vpc_choice *choice, struct vpc_names names)
{
    char default_id[VPC_ID_BYTES];
    int r = vpc_default_group(txn, choice->vpc_id, default_id);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    for (size_t i = 0; i < names.group_count && r == 0; i++)
        r = add_group(txn, choice, names.groups[i], default_id);
    if (names.group_count == 0)
        insert_group(choice, default_id);
    return err_up(r);
}

int vpc_choice_read(struct txn *txn, struct vpc_names names, struct vpc_choice *out)
{
    int r = 0;

    *out = (struct vpc_choice){
        .subnets = mem_new_array(struct chosen_subnet, names.subnet_count),
        .group_ids = mem_new_array(char *, names.group_count + 1),
    };
    for (size_t i = 0; i < names.subnet_count && r == 0; i++)
        r = add_subnet(txn, out, names.subnets[i]);
    if (!out->vpc_id)
        out->vpc_id = mem_string(VPC_ID);
    return err_up(r < 0 ? r : add_groups(txn, out, names));
}

char *vpc_choice_error_message(const struct vpc_choice *choice)
{
    const char *id = choice->error_name;

    switch (choice->error) {
    case CHOICE_MISSING_SUBNET:
        return mem_format("Error retrieving subnet information for [%s]: The subnet ID '%s' does "
                          "not exist (ErrorCode: InvalidSubnetID.NotFound)",
                          id, id);
    case CHOICE_MISSING_GROUP:
        return mem_format("Error retrieving security group information for [%s]: The security "
                          "group '%s' does not exist (ErrorCode: InvalidGroup.NotFound)",
                          id, id);
    case CHOICE_MIXES_SUBNETS:
        return mem_format("Subnet %.64s does not belong to the same VPC as the first one, %s.", id,
                          choice->vpc_id);
    case CHOICE_MIXES_GROUPS:
        return mem_format("Security group %s does not belong to the same VPC as the subnets, %s.",
                          id, choice->vpc_id);
    default:
        return NULL;
    }
}

void vpc_choice_fini(struct vpc_choice *choice)
{
    for (size_t i = 0; i < choice->subnet_count; i++)
        free(choice->subnets[i].zone);
    for (size_t i = 0; i < choice->group_count; i++)
        free(choice->group_ids[i]);
    free(choice->subnets);
    free(choice->group_ids);
    free(choice->vpc_id);
}

/* ---- zones */

bool chosen_subnet_is_in(const struct chosen_subnet *subnet, const char *zone)
{
    return subnet->zone ? strcmp(subnet->zone, zone) == 0 : subnet_is_of_zone(subnet->name, zone);
}

/* A subnet in this particular zone takes precedence over an AWS subnet id, which matches all
 * zones. */
const struct chosen_subnet *vpc_choice_subnet(const struct vpc_choice *choice, const char *zone)
{
    const struct chosen_subnet *anywhere = NULL;

    for (size_t i = 0; i < choice->subnet_count; i++) {
        const struct chosen_subnet *subnet = &choice->subnets[i];

        if (chosen_subnet_is_in(subnet, zone))
            return subnet;
        if (subnet_is_aws_id(subnet->name))
            anywhere = subnet;
    }
    return anywhere;
}

Network__Attachment *vpc_choice_attachment(const struct vpc_choice *choice, const char *zone)
{
    const struct chosen_subnet *subnet = vpc_choice_subnet(choice, zone);
    Network__Attachment *attachment = mem_new(Network__Attachment);

    network__attachment__init(attachment);
    attachment->vpc_id = mem_string(choice->vpc_id);
    attachment->subnet_id =
        subnet && subnet->zone ? mem_string(subnet->name) : subnet_id_of_zone(zone);
    attachment->ipv6 = subnet && subnet->has_ipv6;
    for (size_t i = 0; i < choice->group_count; i++)
        ADD(attachment, group_ids, mem_string(choice->group_ids[i]));
    return attachment;
}

/* Return the zone that a subnet stands for, or NULL if it must be matched by its id, which that
 * zone's workers have as an attribute. No worker has the id of a deleted subnet. */
static const char *zone_of(const struct chosen_subnet *subnet)
{
    if (subnet->zone)
        return subnet->zone;
    return subnet_is_cais_id(subnet->name) ? NULL : subnet_zone(subnet->name);
}

/* Append "ATTRIBUTE in [A, B]" for the subnets that are matched by id, or by zone. Append nothing
 * if there are none. */
static void append_members(const struct vpc_choice *choice, bool by_id, struct buffer *out)
{
    const char *before =
        by_id ? "attribute:" SUBNET_ATTRIBUTE " in [" : "attribute:ecs.availability-zone in [";
    bool any = false;

    for (size_t i = 0; i < choice->subnet_count; i++) {
        const struct chosen_subnet *subnet = &choice->subnets[i];
        const char *zone = zone_of(subnet);

        if (by_id ? zone || !subnet_is_cais_id(subnet->name) : !zone)
            continue;
        if (!any && out->len > 0)
            buffer_append_text(out, " or ");
        buffer_append_format(out, "%s%s", any ? ", " : before, by_id ? subnet->name : zone);
        any = true;
    }
    if (any)
        buffer_append_text(out, "]");
}

char *vpc_choice_expression(const struct vpc_choice *choice)
{
    scope(buffer_fini) struct buffer text = {0};

    for (size_t i = 0; i < choice->subnet_count; i++)
        if (subnet_is_aws_id(choice->subnets[i].name))
            return NULL;
    append_members(choice, false, &text);
    append_members(choice, true, &text);
    return text.len ? mem_string(buffer_text(&text)) : NULL;
}
