/* Checks volumes: the indexes are complete, and each record has those that it refers to. */
#include <inttypes.h>

#include "server/api/state/tables_check_internal.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/job.h"

static int check_copy(struct tables_check *c, const Volume__Copy *copy)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_get(c->txn, &volume_table, key_number(copy->volume_seq), &volume);

    if (r == 0)
        r = table_worker(c->txn, copy->worker_seq, &worker);
    if (r < 0)
        return err_up(r);
    if (r > 0)
        return check_differs(c, "volume %" PRIu64 ", worker %" PRIu64 ": a copy refers to nothing",
                             copy->volume_seq, copy->worker_seq);
    if (worker->cluster_seq != volume->cluster_seq)
        return check_differs(c, "volume %s: a copy is in another cluster", volume->name);
    return check_mark(c, TABLE_VOLUME_OF_WORKER, copy->worker_seq, copy->volume_seq);
}

static int check_copies(struct tables_check *c)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, &volume_copy_table);
    const Volume__Copy *copy;
    int r = 0;

    while (r == 0 && scan_next(&scan, &copy))
        r = check_copy(c, copy);
    return err_up(r < 0 ? r : scan.error);
}

/* A worker finds its orders through its copies. */
static int check_party(struct tables_check *c, const Volume__Volume *volume, uint64_t worker_seq)
{
    int r = worker_seq ? table_has(c->txn, &volume_copy_table, key_numbers(volume->seq, worker_seq))
                       : 0;

    return r > 0 ? check_differs(c, "volume %s: a worker of its job has no copy", volume->name)
                 : err_up(r);
}

static int check_volume(struct tables_check *c, const Volume__Volume *volume)
{
    struct key name = volume_name_key(volume->cluster_seq, volume->name);
    int r = 0;

    if (!sums_find(&c->clusters, volume->cluster_seq) || name.len == 0)
        return check_differs(c, "volume %" PRIu64 ": it has no cluster or no name", volume->seq);
    if (volume->job)
        r = check_party(c, volume, volume->job->source_seq);
    if (volume->job && r == 0)
        r = check_party(c, volume, volume->job->target_seq);
    if (volume->standby && volume->standby->target_seq && r == 0)
        r = check_mark(c, TABLE_STANDBY_OF_WORKER, volume->standby->target_seq, volume->seq);
    return r != 0 ? r : check_key(c, TABLE_VOLUME_NAME, &name, volume->seq);
}

int check_volume_tables(struct tables_check *c)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, &volume_table);
    const Volume__Volume *volume;
    int r = check_copies(c);

    while (r == 0 && scan_next(&scan, &volume))
        r = check_volume(c, volume);
    return err_up(r < 0 ? r : scan.error);
}
