/* Clusters, their counts, and capacity providers. */
#include "server/api/ecs/tables.h"
#include "server/api/ecs/references.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/model/task/provider.h"
#include "storage/record.h"

const struct record_table cluster_table = {TABLE_CLUSTER, &state__cluster__descriptor,
                                           .key = {"seq"},
                                           .quota = {10000, "clusters", "ClientException"}};
const struct record_table cluster_count_table = {.id = TABLE_CLUSTER_COUNT,
                                                 &state__cluster_count__descriptor};
const struct record_table capacity_provider_table = {
    TABLE_CAPACITY_PROVIDER, &state__capacity_provider__descriptor, .key = {"name"}};

int table_cluster(struct txn *txn, uint64_t cluster_seq, State__Cluster **out)
{
    return table_get(txn, &cluster_table, key_number(cluster_seq), out);
}

int table_cluster_by_name(struct txn *txn, const char *name, State__Cluster **out)
{
    return table_get_indexed(txn, &cluster_table, TABLE_CLUSTER_NAME, key_text(name), out);
}

int table_cluster_count(struct txn *txn, uint64_t cluster_seq, State__ClusterCount **out)
{
    return table_get(txn, &cluster_count_table, key_number(cluster_seq), out);
}

int table_clusters(struct txn *txn, uint64_t after_seq,
                   int (*each)(void *context, const State__Cluster *cluster), void *context)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &cluster_table);
    State__Cluster *cluster;
    int r = 0;

    scan.key = key_number(after_seq);
    while (r == 0 && scan_next(&scan, &cluster))
        r = each(context, cluster);
    return err_up(r < 0 ? r : scan.error);
}

int table_put_cluster_count(struct txn *txn, uint64_t cluster_seq, const State__ClusterCount *count)
{
    return err_up(table_put_at(txn, &cluster_count_table, key_number(cluster_seq), count));
}

int table_put_cluster(struct txn *txn, const State__Cluster *cluster)
{
    int r = table_put(txn, &cluster_table, cluster);

    return err_up(r < 0 ? r : references_update(txn, REFERRER_CLUSTER, cluster->seq));
}

int table_add_cluster(struct txn *txn, const State__Cluster *cluster)
{
    State__ClusterCount none = STATE__CLUSTER_COUNT__INIT;
    struct key name = key_text(cluster->name);
    int r = table_put_cluster(txn, cluster);

    must(key_name_fits(cluster->name));
    if (r == 0)
        r = record_put_seq(txn, TABLE_CLUSTER_NAME, &name, cluster->seq);
    return err_up(r < 0 ? r : table_put_cluster_count(txn, cluster->seq, &none));
}

int table_provider_pool(struct txn *txn, const char *name, char **out)
{
    scope(capacity_provider_record_free) State__CapacityProvider *provider = NULL;
    int r;

    if (provider_is_fargate(name)) {
        *out = mem_string(name);
        return 0;
    }
    r = table_get(txn, &capacity_provider_table, key_text(name), &provider);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (provider->active)
        *out = mem_string(provider_pool(provider->spec));
    return 0;
}
