#include "server/api/volumes/tables_write.h"

#include "proto/codec/message.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/apply_internal.h"
#include "storage/record.h"

static int add_volume(struct apply *a, Volume__Volume *volume)
{
    struct key key = volume_name_key(volume->cluster_seq, volume->name);
    int r = apply_next_seq(a, COUNTER_VOLUME, &volume->seq);

    if (r == 0)
        r = record_put_seq(a->txn, TABLE_VOLUME_NAME, &key, volume->seq);
    if (r == 0)
        r = volume_put(a, volume);
    return err_up(r);
}

int volume_get_or_add(struct apply *a, uint64_t cluster_seq, const char *name, Volume__Volume **out)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_volume_by_name(a->txn, cluster_seq, name, out);

    if (r != TABLE_ABSENT)
        return err_up(r);
    volume = (Volume__Volume *)message_new(&volume__volume__descriptor);
    volume->cluster_seq = cluster_seq;
    volume->name = mem_string(name);
    volume->created_ms = a->now_ms;
    r = add_volume(a, volume);
    if (r < 0)
        return err_up(r);
    *out = steal(volume);
    return 0;
}

/* Call it before the volume's record changes. `standby` is its new one, and may be NULL. */
static int index_standby(struct apply *a, uint64_t volume_seq, const Volume__Standby *standby)
{
    scope(volume_record_free) Volume__Volume *old = NULL;
    int r = table_get(a->txn, &volume_table, key_number(volume_seq), &old);
    const uint64_t old_seq = old && old->standby ? old->standby->target_seq : 0;
    const uint64_t new_seq = standby ? standby->target_seq : 0;
    const struct key old_key = key_numbers(old_seq, volume_seq);
    const struct key new_key = key_numbers(new_seq, volume_seq);

    if (r < 0 || old_seq == new_seq)
        return r < 0 ? err_up(r) : 0;
    r = old_seq ? record_drop(a->txn, TABLE_STANDBY_OF_WORKER, &old_key) : 0;
    return err_up(r == 0 && new_seq ? record_mark(a->txn, TABLE_STANDBY_OF_WORKER, &new_key) : r);
}

int volume_put(struct apply *a, const Volume__Volume *volume)
{
    int r = index_standby(a, volume->seq, volume->standby);

    apply_changed(a, CHANGE_VOLUME, volume->seq);
    return err_up(r < 0 ? r : table_put(a->txn, &volume_table, volume));
}

int volume_delete(struct apply *a, const Volume__Volume *volume)
{
    struct key key = volume_name_key(volume->cluster_seq, volume->name);
    int r = record_drop(a->txn, TABLE_VOLUME_NAME, &key);

    if (r == 0)
        r = index_standby(a, volume->seq, NULL);
    apply_changed(a, CHANGE_VOLUME, volume->seq);
    return err_up(r < 0 ? r : table_del(a->txn, &volume_table, volume));
}

static void announce_copy(struct apply *a, const Volume__Copy *copy)
{
    apply_add_change(a, (struct change){.kind = CHANGE_VOLUME_COPY,
                                        .seq = copy->volume_seq,
                                        .worker_seq = copy->worker_seq});
}

int volume_copy_put(struct apply *a, const Volume__Copy *copy)
{
    struct key key = key_numbers(copy->worker_seq, copy->volume_seq);
    Volume__Copy stamped = *copy;
    int r = record_mark(a->txn, TABLE_VOLUME_OF_WORKER, &key);

    stamped.changed_index = a->index;
    announce_copy(a, copy);
    return err_up(r < 0 ? r : table_put(a->txn, &volume_copy_table, &stamped));
}

int volume_copy_delete(struct apply *a, const Volume__Copy *copy)
{
    struct key key = key_numbers(copy->worker_seq, copy->volume_seq);
    int r = record_drop(a->txn, TABLE_VOLUME_OF_WORKER, &key);

    announce_copy(a, copy);
    return err_up(r < 0 ? r : table_del(a->txn, &volume_copy_table, copy));
}
