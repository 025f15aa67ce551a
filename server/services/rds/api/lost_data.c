#include "server/services/rds/api/lost_data.h"

#include "server/api/volumes/sites.h"

struct copy_counts {
    size_t gone, left;
};

static int count_standby(struct txn *txn, const Volume__Volume *volume, struct copy_counts *counts)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = volume->standby && volume->standby->current_ms != 0
                ? table_worker(txn, volume->standby->target_seq, &worker)
                : 0;

    counts->left += worker && worker->removed_ms == 0;
    return r < 0 ? err_up(r) : 0;
}

/* A worker that is only lost may return with its copy, and so may a disk that is missing. */
static int count_member_copies(struct txn *txn, const Database__Instance *instance,
                               uint64_t cluster_seq, int number, struct copy_counts *counts)
{
    scope(text_free) char *name = db_volume_name(instance, number);
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(sites_fini) struct sites sites = {0};
    int r = table_volume_by_name(txn, cluster_seq, name, &volume);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    counts->left += volume->job || volume_is_pooled(volume);
    r = sites_read(txn, volume, &sites);
    for (size_t i = 0; i < sites.count; i++)
        ++*(sites.items[i].is_removed ? &counts->gone : &counts->left);
    return err_up(r < 0 ? r : count_standby(txn, volume, counts));
}

int db_has_lost_data(struct txn *txn, const Database__Instance *instance, bool *out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct copy_counts counts = {0};
    int r = instance->phase == DB_PHASE(SERVE) && !*instance->file_system
                ? table_cluster_by_name(txn, instance->cluster, &cluster)
                : TABLE_ABSENT;

    for (int number = DB_NO_MEMBER; number < DB_MEMBERS && r == 0; number++)
        r = count_member_copies(txn, instance, cluster->seq, number, &counts);
    *out = counts.gone > 0 && counts.left == 0;
    return r < 0 ? err_up(r) : 0;
}
