/*
 * Up to level 4, a record kept the behaviour of the release that created it, and a field marked the
 * newer ones. Level 5 gives all records today's behaviour, and clears the marks.
 */
#include "server/api/acm/tables.h"
#include "server/api/ec2/inventory/inventory.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ec2/tables.h"
#include "server/api/ecs/purge.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/elbv2/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tag_list.h"
#include "server/api/state/record_cache.h"
#include "server/migrations/state/steps.h"
#include "server/migrations/state/unchecked_services.h"
#include "server/model/task/database_tags.h"
#include "server/services/rds/api/apply.h"

/* The default VPC exists without records until its first change. In a cluster that began at level
 * 1, its group admits everyone. That rule stays, as a record. */
int store_open_default_group(struct apply *a)
{
    scope(inventory_fini) struct inventory inventory = {0};
    int r = 0;

    if (!a->settings->guarded_default) {
        r = inventory_read_records(&inventory, a->txn, a->settings);
        if (r == 0 && inventory_add_default_vpc(&inventory)) {
            groups_update_openness(&inventory);
            for (size_t i = 0; i < inventory.count && r == 0; i++)
                r = table_put(a->txn, &network_resource_table, inventory.items[i]);
        }
    }
    a->settings->guarded_default = false;
    return err_up(r);
}

/* Every internal load balancer now avoids floating addresses, unless it has the tag. */
int unmark_load_balancers(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &load_balancer_table);
    State__LoadBalancer *balancer;

    while (scan_next(&scan, &balancer)) {
        balancer->avoids_floating_addresses = false;
        scan.error = table_put(a->txn, &load_balancer_table, balancer);
    }
    return err_up(scan.error);
}

/* Every ACME certificate is now renewed only while it is used. */
int unmark_certificates(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &certificate_order_table);
    State__CertificateOrder *order;

    while (scan_next(&scan, &order)) {
        order->renews_only_if_used = false;
        scan.error = table_put(a->txn, &certificate_order_table, order);
    }
    return err_up(scan.error);
}

/* Every instance now keeps the image that it runs. The class's defaults could lock clients out, or
 * not fit on the one worker that has the data, so an instance that had none gets the tag. */
int tag_classless_db_instances(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &db_instances.table);
    Secrets__Tag tag = SECRETS__TAG__INIT;
    Database__Instance *instance;

    tag.key = (char *)DB_CLASS_DEFAULTS_TAG;
    tag.value = (char *)"off";
    while (scan_next(&scan, &instance)) {
        if (!instance->follows_class)
            tag_list_put(tag_list_of(&instance->base), &tag, TAGS_APPEND);
        instance->follows_class = false;
        scan.error =
            db_read_digest(a->txn, instance) ?: table_put(a->txn, &db_instances.table, instance);
    }
    return err_up(scan.error);
}

/* ---- services and clusters. One that was deleted at level 4 gets a second timer, which finds
 * nothing to purge. */

static int withhold_definitions(struct apply *a, const State__Service *service)
{
    scope(unchecked_use_fini) struct unchecked_use use = {0};
    const State__Settings *settings;
    struct loaded *loaded;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = unchecked_use_find(a->txn, settings, a->now_ms, service, &use);
    if (r < 0 || use.n_definitions == 0)
        return err_up(r);
    r = load_service(a, service->seq, &loaded);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    MOVE_LIST(loaded->service, withheld_definitions, &use, definitions);
    return err_up(service_add_event(
        a, loaded, "",
        apply_text(
            a,
            "(service %s) starts no new tasks, because they would get a DB instance's secret "
            "or data, and nobody's right to that was checked. Deploy a new revision as a "
            "caller with rds:ModifyDBInstance.",
            service->name)));
}

int migrate_service(struct apply *a, const void *record)
{
    const State__Service *service = record;

    return err_up(service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE
                      ? purge_later(a, PURGED_SERVICE, service->seq)
                      : withhold_definitions(a, service));
}

int migrate_cluster(struct apply *a, const void *record)
{
    const State__Cluster *cluster = record;

    return cluster->status == STATE__CLUSTER_STATUS__CLUSTER_INACTIVE
               ? err_up(purge_later(a, PURGED_CLUSTER, cluster->seq))
               : 0;
}
