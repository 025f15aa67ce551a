/* IAM requirements of network changes: the action on each resource that the request names, and on
 * "TYPE/" followed by a wildcard for the resource that it creates. Describe operations apply to no
 * particular resource, except those of attributes. */
#include "server/api/ec2/api.h"
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/instances/instance.h"
#include "server/api/iam/profiles/profiles.h"
#include "server/model/task/task_network.h"

/* The condition key that holds the id of each kind of resource. */
static const char *const id_keys[KIND_COUNT] = {
    [KIND_VPC] = "ec2:VpcID",
    [KIND_SUBNET] = "ec2:SubnetID",
    [KIND_INTERNET_GATEWAY] = "ec2:InternetGatewayID",
    [KIND_ADDRESS] = "ec2:AllocationId",
    [KIND_ROUTE_TABLE] = "ec2:RouteTableID",
    [KIND_GROUP] = "ec2:SecurityGroupID",
    [KIND_ACL] = "ec2:NetworkAclID",
};

static void put_tags(struct access *access, struct access_need *need, size_t count,
                     Ec2__Tag *const *tags)
{
    for (size_t i = 0; i < count; i++) {
        access_key(access, need, "aws:TagKeys", tags[i]->key);
        access_key(access, need, access_text(access, "aws:RequestTag/%s", tags[i]->key),
                   tags[i]->value ? tags[i]->value : "");
    }
}

static void put_resource(struct access *access, struct access_need *need,
                         const Vpc__Resource *resource)
{
    ACCESS_TAGS(access, need, resource);
    if (*resource->zone)
        access_key(access, need, "ec2:AvailabilityZone", access_text(access, "%s", resource->zone));
    if (kind_of(resource->id) == KIND_VPC || kind_of(resource->id) == KIND_INSTANCE)
        access_key(access, need, "ec2:Tenancy", "default");
    if (*resource->vpc_id)
        access_key(access, need, "ec2:Vpc", access_arn(access, "ec2", "vpc/%s", resource->vpc_id));
}

/* A NULL or malformed id needs no permission, because the request is refused anyway. */
static void need_named(struct access *access, struct inventory *inventory, const char *id)
{
    const Vpc__Resource *resource;
    Ec2__Tag *const *tags = NULL;
    size_t tag_count = request_list(access->request, "tag", &tags);
    struct access_need *need;

    if (!id || kind_of(id) == KIND_NONE)
        return;
    resource = inventory_get(inventory, id);
    need = access_need(access,
                       access_arn(access, "ec2", "%s/%s", kinds[kind_of(id)].type,
                                  resource && kind_of(id) == KIND_KEY_PAIR ? resource->name : id));
    put_tags(access, need, tag_count, tags);
    if (id_keys[kind_of(id)])
        access_key(access, need, id_keys[kind_of(id)], access_text(access, "%s", id));
    if (resource)
        put_resource(access, need, resource);
}

/* Require permission to create a resource, and return that need or NULL. Tagging it on creation
 * also needs ec2:CreateTags. */
static struct access_need *need_new(struct access *access, enum kind kind)
{
    const char *arn = access_arn(access, "ec2", "%s/%s", kinds[kind].type,
                                 kind == KIND_KEY_PAIR ? access_member(access, "key_name") : "*");
    const Ec2__TagSpecification *tags = tags_requested(access->request, kind);
    struct access_need *need, *tagging;

    if (kind == KIND_RULE && !tags) /* As in AWS, permission on the group is enough. */
        return NULL;
    need = access_need(access, arn);
    if (!tags)
        return need;
    put_tags(access, need, tags->n_tag, tags->tag);
    tagging = access_action(access, "ec2:CreateTags", arn);
    put_tags(access, tagging, tags->n_tag, tags->tag);
    access_key(access, tagging, "ec2:CreateAction", strchr(access->operation->name, '.') + 1);
    return need;
}

/* Return the id of the resource that the request refers to implicitly, or NULL. */
static const char *implied_id(const struct access *access, const struct inventory *inventory,
                              enum kind created_kind)
{
    const char *name = access_member(access, "group_name");
    const Vpc__Resource *implied =
        association_holder(inventory, access_member(access, "association_id"));

    if (created_kind == KIND_GROUP)
        return access_member(access, "vpc_id") ? NULL : VPC_ID;
    if (name && !access_member(access, "group_id"))
        implied = group_named(inventory, VPC_ID, name);
    for (enum kind kind = KIND_VPC; kind < KIND_COUNT && created_kind == KIND_NONE; kind++)
        if (kinds[kind].name_member && (name = access_member(access, kinds[kind].name_member)))
            implied = INVENTORY_WITH(inventory, kind, name, name);
    return implied ? implied->id : NULL;
}

/* A route does not modify the gateway that it targets. */
static bool is_route_target(const struct access *access, enum kind kind)
{
    return (kind == KIND_NAT_GATEWAY || kind == KIND_EGRESS_GATEWAY) &&
           access_member(access, "route_table_id");
}

/* `member` may be an id or a list of them. */
static void need_all(struct access *access, struct inventory *inventory, const char *member)
{
    const char *const *ids;

    for (access_values(access, member, &ids); *ids; ids++)
        need_named(access, inventory, *ids);
}

/* A launch also needs its image, its profile's role, and the subnet and groups that it uses,
 * however it names them. */
static int need_launch(struct access *access, struct inventory *inventory)
{
    const Ec2__RunInstancesRequest *request = (const void *)access->request;
    struct check check = {0};
    struct instance_network network = instance_network_of(inventory, &check, request);
    struct access_need *instance = need_new(access, KIND_INSTANCE);

    access_key(access, instance, "ec2:Tenancy", "default");
    if (network.subnet)
        access_key(access, instance, "ec2:AvailabilityZone",
                   access_text(access, "%s", network.subnet->zone));
    command__problem__free_unpacked(check.problem, NULL);
    access_need(access, access_text(access, "arn:aws:ec2:%s::image/%s", access->settings->region,
                                    request->image_id));
    need_named(access, inventory, network.subnet ? network.subnet->id : NULL);
    for (size_t i = 0; i < network.group_count; i++)
        need_named(access, inventory, network.group_ids[i]);
    return err_up(access_pass_ec2_profile(access, request->iam_instance_profile));
}

int access_network_change(struct access *access)
{
    static const char *const lists[] = {
        "resource_id",   "security_group_id", "add_security_group_id", "remove_security_group_id",
        "add_subnet_id", "remove_subnet_id",  "add_route_table_id",    "remove_route_table_id"};
    scope(inventory_fini) struct inventory inventory = {0};
    enum kind created_kind = operation_reads(access->operation)
                                 ? KIND_NONE
                                 : change_row_of(access->request)->created_kind;
    int r = inventory_read(&inventory, access->txn, access->settings);

    if (r == 0)
        r = inventory_add_zones(&inventory, access->txn);
    if (r < 0)
        return err_up(r);
    if (created_kind == KIND_INSTANCE)
        r = need_launch(access, &inventory);
    else if (created_kind != KIND_NONE)
        need_new(access, created_kind);
    if (r < 0)
        return err_up(r);
    for (enum kind kind = KIND_VPC; kind < KIND_COUNT; kind++)
        if (!is_route_target(access, kind))
            need_all(access, &inventory, kinds[kind].id_member);
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        need_all(access, &inventory, lists[i]);
    need_named(access, &inventory, implied_id(access, &inventory, created_kind));
    return err_up(access->needs ? inventory_check(&inventory) : access_any(access));
}
