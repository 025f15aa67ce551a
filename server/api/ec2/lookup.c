#include "server/api/ec2/lookup.h"

#include <errno.h>
#include <stdio.h>

#include "server/api/ec2/inventory/defaults.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ec2/tables.h"
#include "server/base/err.h"
#include "server/model/task/task_network.h"

enum { FEW_RECORDS_BYTES = 4096 };

static int read_kind(struct txn *txn, struct arena *arena, enum kind kind, const char *id,
                     Vpc__Resource **out)
{
    int r = kind_of(id) == kind ? table_resource(txn, arena, id, out) : TABLE_ABSENT;

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* Read a resource that another record refers to, and that must therefore exist. */
static int read_referenced(struct txn *txn, struct arena *arena, const char *id,
                           Vpc__Resource **out)
{
    int r = table_resource(txn, arena, id, out);

    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int has_internet_route(struct txn *txn, struct arena *arena, const char *table_id, bool *out)
{
    Vpc__Resource *table, *gateway;
    int r = read_referenced(txn, arena, table_id, &table);

    *out = false;
    for (size_t i = 0; r >= 0 && i < table->n_routes && !*out; i++) {
        r = read_kind(txn, arena, KIND_INTERNET_GATEWAY, table->routes[i]->target_id, &gateway);
        *out = r == 0 && same(gateway->vpc_id, table->vpc_id);
    }
    return r < 0 ? err_up(r) : 0;
}

int vpc_subnet_read(struct txn *txn, const char *id, struct vpc_subnet *out)
{
    scope(arena_fini) struct arena arena = {.block_bytes = FEW_RECORDS_BYTES};
    Vpc__Resource unlisted = VPC__RESOURCE__INIT, *subnet = &unlisted, *vpc;
    bool is_public = true; /* The default VPC is public while it has no record. */
    int r = read_kind(txn, &arena, KIND_SUBNET, id, &subnet);

    if (r > 0 && vpc_id_is_user_created(id))
        return TABLE_ABSENT;
    unlisted.vpc_id = UNCONST(VPC_ID);
    if (r >= 0)
        r = read_kind(txn, &arena, KIND_VPC, subnet->vpc_id, &vpc);
    if (r == 0)
        r = has_internet_route(txn, &arena, *subnet->table_id ? subnet->table_id : vpc->table_id,
                               &is_public);
    if (r < 0)
        return err_up(r);
    (void)snprintf(out->vpc_id, sizeof out->vpc_id, "%s", subnet->vpc_id);
    (void)snprintf(out->zone, sizeof out->zone, "%s", subnet->zone);
    out->has_ipv6 = *subnet->ipv6_cidr;
    out->is_public = is_public;
    return 0;
}

int vpc_group_read(struct txn *txn, const char *id, struct vpc_group *out)
{
    scope(arena_fini) struct arena arena = {.block_bytes = FEW_RECORDS_BYTES};
    Vpc__Resource *group = NULL;
    int r = vpc_id_is_user_created(id) ? read_kind(txn, &arena, KIND_GROUP, id, &group) : 0;

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    (void)snprintf(out->vpc_id, sizeof out->vpc_id, "%s", group ? group->vpc_id : VPC_ID);
    return 0;
}

int vpc_groups_are_open(struct txn *txn, const State__Settings *settings,
                        const Network__Attachment *attachment, struct vpc_openness *out)
{
    scope(arena_fini) struct arena arena = {.block_bytes = FEW_RECORDS_BYTES};
    bool open_in = false, open_out = false;

    for (size_t i = 0; i < attachment->n_group_ids; i++) {
        const char *id = attachment->group_ids[i];
        Vpc__Resource *group;
        int r = read_kind(txn, &arena, KIND_GROUP, id, &group);
        bool is_untouched = r > 0 && same(id, DEFAULT_GROUP_ID); /* There are no records yet. */

        if (r < 0)
            return err_up(r);
        open_in |= r == 0 ? group->open_in : is_untouched && default_group_starts_open(settings);
        open_out |= r == 0 ? group->open_out : is_untouched;
    }
    *out = (struct vpc_openness){.inbound = open_in, .outbound = open_out};
    return 0;
}

/* A default subnet without a record uses its VPC's ACL, which is open while the VPC has no record
 * either. */
int vpc_acl_is_open(struct txn *txn, const Network__Attachment *attachment, bool *out)
{
    scope(arena_fini) struct arena arena = {.block_bytes = FEW_RECORDS_BYTES};
    Vpc__Resource *holder, *acl = NULL;
    int r = read_kind(txn, &arena, KIND_SUBNET, attachment->subnet_id, &holder);

    if (r > 0)
        r = read_kind(txn, &arena, KIND_VPC, attachment->vpc_id, &holder);
    if (r == 0)
        r = read_referenced(txn, &arena, holder->acl_id, &acl);
    if (r < 0)
        return err_up(r);
    *out = !acl || acl_is_open(acl, ALL_IPV4);
    return 0;
}

int vpc_default_group(struct txn *txn, const char *vpc_id, char out[VPC_ID_BYTES])
{
    scope(arena_fini) struct arena arena = {.block_bytes = FEW_RECORDS_BYTES};
    Vpc__Resource *vpc = NULL;
    int r = same(vpc_id, VPC_ID) ? 0 : read_kind(txn, &arena, KIND_VPC, vpc_id, &vpc);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    (void)snprintf(out, VPC_ID_BYTES, "%s", vpc ? vpc->group_id : DEFAULT_GROUP_ID);
    return 0;
}
