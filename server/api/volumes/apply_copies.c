/* The records of deleted copies, of departed workers and of deleted clusters. */
#include <errno.h>

#include "server/api/state/record_cache.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/apply_pool.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/standby/apply_standby.h"
#include "server/api/volumes/tables_write.h"
#include "server/base/endian.h"
#include "storage/record.h"

enum { DELETIONS_MAX = 1000 }; /* Per command, counted in apply.deletion_work. */

static int note_first(void *context, struct txn *txn, uint64_t seq)
{
    (void)txn;
    *(uint64_t *)context = seq;
    return WALK_STOP;
}

/* Get the seq of the worker's first volume after `after_seq`, or 0. */
static int next_of_worker(struct apply *a, uint64_t worker_seq, uint64_t after_seq, uint64_t *out)
{
    struct key prefix = key_number(worker_seq);

    *out = 0;
    return err_up(
        record_walk_seqs(a->txn, TABLE_VOLUME_OF_WORKER, &prefix, after_seq, note_first, out));
}

/* ---- deleting a copy */

static int forget_if_unused(struct apply *a, uint64_t volume_seq)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_get(a->txn, &volume_table, key_number(volume_seq), &volume);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (volume->job || volume->backup_plan || volume_is_pooled(volume) ||
        (volume->last_job && *volume->last_job->problem))
        return 0;
    return err_up(volume_delete(a, volume));
}

int volume_tidy(struct apply *a, uint64_t volume_seq)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(a->txn, &volume_copy_table, key_number(volume_seq));
    scope(copy_record_free) Volume__Copy *first = NULL;
    Volume__Copy *copy;

    if (!scan_next(&scan, &copy))
        return err_up(scan.error < 0 ? scan.error : forget_if_unused(a, volume_seq));
    first = scan_take(&scan);
    if (!first->started_empty || scan_next(&scan, &copy) || scan.error < 0)
        return err_up(scan.error);
    first->started_empty = false;
    return err_up(volume_copy_put(a, first));
}

int volume_copy_drop(struct apply *a, const Volume__Copy *copy)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_get(a->txn, &volume_table, key_number(copy->volume_seq), &volume);

    if (r >= 0)
        r = pool_keep_or_delete(a, volume, copy);
    return err_up(r < 0 ? r : volume_tidy(a, copy->volume_seq));
}

/* ---- workers that have left */

static int has_newer_copy(struct apply *a, const Volume__Copy *copy, bool *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(a->txn, &volume_copy_table, key_number(copy->volume_seq));
    const Volume__Copy *other;

    scan.reverse = true; /* The newest workers come first. */
    while (!*out && scan_next(&scan, &other))
        *out = other->state == VOLUME__COPY_STATE__COPY_PRESENT && !copy_is_blank(other) &&
               other->used_ms > copy->used_ms;
    return err_up(scan.error);
}

/* The record of a copy that may be the only one with the data stays, so that its service waits. A
 * superseded copy stays while its worker can return, or an inventory would revive it. Machines of
 * capacity providers come and go without an operator, so their outdated copies expire. */
static int is_obsolete(struct apply *a, const State__Worker *worker, const Volume__Copy *copy,
                       bool *out)
{
    bool is_retired = copy->state == VOLUME__COPY_STATE__COPY_REMOVING ||
                      copy->state == VOLUME__COPY_STATE__COPY_SUPERSEDED;

    *out = copy->state == VOLUME__COPY_STATE__COPY_POOLED ||
           (is_retired && (worker->removed_ms != 0 || *worker->capacity_provider));
    return *out || !*worker->capacity_provider ? 0 : err_up(has_newer_copy(a, copy, out));
}

static int release_copy(struct apply *a, const State__Worker *worker, uint64_t volume_seq,
                        bool *out_is_kept)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    bool drops = false;
    int r = table_get(a->txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0)
        r = table_get(a->txn, &volume_copy_table, key_numbers(volume_seq, worker->seq), &copy);
    if (r == 0 && !volume->job && a->deletion_work < DELETIONS_MAX)
        r = is_obsolete(a, worker, copy, &drops);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out_is_kept |= !drops;
    if (!drops)
        return 0;
    a->deletion_work++;
    r = volume_copy_delete(a, copy);
    return err_up(r < 0 ? r : volume_tidy(a, volume_seq));
}

int volumes_release_worker(struct apply *a, const State__Worker *worker, bool *out_has_more)
{
    uint64_t seq = 0;
    int r = standby_forget_worker(a, worker->seq);

    *out_has_more = false;
    while (r == 0 && (r = next_of_worker(a, worker->seq, seq, &seq)) == 0 && seq != 0)
        r = release_copy(a, worker, seq, out_has_more);
    return err_up(r);
}

/* ---- deleted clusters */

struct named {
    uint64_t cluster_seq, volume_seq; /* 0: there is none. */
};

static int note_named(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    (void)txn;
    if (key.len <= sizeof(uint64_t) || value.len != sizeof(uint64_t))
        return err_new(-EUCLEAN);
    *(struct named *)context = (struct named){be64_get(key.base), be64_get(value.base)};
    return WALK_STOP;
}

/* Get the first volume of the first cluster from `cluster_seq` on that has one. */
static int first_volume_from(struct apply *a, uint64_t cluster_seq, struct named *out)
{
    struct key from = key_number(cluster_seq);

    *out = (struct named){0};
    return err_up(record_walk(a->txn, TABLE_VOLUME_NAME, &from, 0, note_named, out));
}

/* Delete a volume's copies and then the volume, as far as the command's budget allows. */
static int purge_volume(struct apply *a, uint64_t volume_seq)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(a->txn, &volume_copy_table, key_number(volume_seq));
    scope(volume_record_free) Volume__Volume *volume = NULL;
    const Volume__Copy *copy;
    int r = table_get(a->txn, &volume_table, key_number(volume_seq), &volume);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    while (a->deletion_work++ < DELETIONS_MAX && scan_next(&scan, &copy))
        scan.error = volume_copy_delete(a, copy);
    if (scan.error < 0)
        return err_up(scan.error);
    if (a->deletion_work <= DELETIONS_MAX)
        return err_up(volume_delete(a, volume));
    job_record_free(steal(volume->job)); /* Its copies may be gone. */
    return err_up(volume_put(a, volume));
}

int volumes_expire(struct apply *a)
{
    struct named next;
    int r = first_volume_from(a, 0, &next);

    while (r == 0 && next.volume_seq != 0 && a->deletion_work < DELETIONS_MAX) {
        scope(cluster_record_free) State__Cluster *cluster = NULL;
        bool is_deleted;

        r = table_cluster(a->txn, next.cluster_seq, &cluster);
        if (r < 0)
            return err_up(r);
        is_deleted = !cluster || cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE;
        r = is_deleted ? purge_volume(a, next.volume_seq) : 0;
        if (r == 0)
            r = first_volume_from(a, next.cluster_seq + !is_deleted, &next);
    }
    return err_up(r);
}
