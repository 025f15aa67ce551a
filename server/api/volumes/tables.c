#include "server/api/volumes/tables.h"

#include <errno.h>

#include "server/api/render.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "storage/record.h"

const struct record_table volume_table = {TABLE_VOLUME, &volume__volume__descriptor,
                                          .key = {"seq"}};
const struct record_table volume_copy_table = {TABLE_VOLUME_COPY, &volume__copy__descriptor,
                                               .key = {"volume_seq", "worker_seq"}};
const struct record_table volume_store_table = {.id = TABLE_VOLUME_STORE,
                                                .type = &volume__store__descriptor};
const struct record_table volume_history_table = {.id = TABLE_VOLUME_HISTORY,
                                                  .type = &volume__history__descriptor};

struct key volume_name_key(uint64_t cluster_seq, const char *name)
{
    return key_with_text(key_number(cluster_seq), name);
}

int table_volume_by_name(struct txn *txn, uint64_t cluster_seq, const char *name,
                         Volume__Volume **out)
{
    return table_get_indexed(txn, &volume_table, TABLE_VOLUME_NAME,
                             volume_name_key(cluster_seq, name), out);
}

int table_volume_is_pooled(struct txn *txn, uint64_t cluster_seq, const char *name, bool *out)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_volume_by_name(txn, cluster_seq, name, &volume);

    *out = volume_is_pooled(volume);
    return r < 0 ? err_up(r) : 0;
}

int table_volumes_of_worker(struct txn *txn, uint64_t worker_seq, table_each_seq each,
                            void *context)
{
    struct key prefix = key_number(worker_seq);

    return err_up(record_walk_seqs(txn, TABLE_VOLUME_OF_WORKER, &prefix, 0, each, context));
}

int table_standbys_of_worker(struct txn *txn, uint64_t worker_seq, table_each_seq each,
                             void *context)
{
    struct key prefix = key_number(worker_seq);

    return err_up(record_walk_seqs(txn, TABLE_STANDBY_OF_WORKER, &prefix, 0, each, context));
}

static int note_worker(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    (void)txn, (void)value;
    if (key.len < sizeof(uint64_t))
        return err_new(-EUCLEAN);
    *(uint64_t *)context = be64_get(key.base);
    return WALK_STOP;
}

int table_next_worker_with_copies(struct txn *txn, uint64_t after_seq, uint64_t *out_seq)
{
    struct key from = key_number(after_seq + 1);
    uint64_t seq = 0;
    int r = record_walk(txn, TABLE_VOLUME_OF_WORKER, &from, 0, note_worker, &seq);

    if (r < 0 || seq == 0)
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out_seq = seq;
    return 0;
}

bool copy_is_usable(const Volume__Copy *copy)
{
    return copy->state == VOLUME__COPY_STATE__COPY_CLAIMED ||
           copy->state == VOLUME__COPY_STATE__COPY_PRESENT;
}

bool volume_is_locked(const Volume__Volume *volume)
{
    const Volume__Job *job = volume->job;

    /* A task that started during such a restore would write to a copy that is then replaced. */
    if (job && job->kind == VOLUME__JOB_KIND__JOB_RESTORE && !job->replaces)
        return true;
    return job && job->step >= VOLUME__STEP__STEP_STOP;
}
