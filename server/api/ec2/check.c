/* Consistency check of network resources: every resource that one refers to exists and is in the
 * same VPC. */
#include "proto/base/err.h"
#include "server/api/ec2/api.h"
#include "server/api/ec2/inventory/records.h"
#include "server/api/ec2/map/map_check.h"
#include "server/api/state/tables_check_internal.h"

static void check_references(struct tables_check *check, const struct inventory *inventory,
                             const Vpc__Resource *resource)
{
    const char *const ids[] = {
        resource->vpc_id,
        resource->table_id,
        resource->acl_id,
        resource->group_id,
        resource->subnet_id,
        resource->allocation_id,
        resource->rule ? resource->rule->group_id : "",
    };

    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        const Vpc__Resource *named = inventory_find(inventory, ids[i]);

        if (*ids[i] && (!named || (*named->vpc_id && !same(named->vpc_id, resource->vpc_id))))
            check_differs(check, "%s: there is no %s in its VPC", resource->id, ids[i]);
    }
}

int check_resources(struct tables_check *check)
{
    scope(inventory_fini) struct inventory inventory = {0};
    int r = inventory_read_records(&inventory, check->txn, NULL);

    inventory_unpack_all(&inventory);
    if (r == 0)
        r = inventory_check(&inventory);
    for (size_t i = 0; i < inventory.count && r == 0; i++)
        check_references(check, &inventory, inventory.items[i]);
    return err_up(r < 0 ? r : check_map(check));
}
