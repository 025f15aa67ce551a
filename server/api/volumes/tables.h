/*
 * The tables of shared volumes and their copies (proto/volume.proto).
 */
#pragma once

#include <stdbool.h>

#include "proto/volume.pb-c.h"
#include "server/api/kit/table.h"

static inline void volume_record_free(Volume__Volume *record)
{
    volume__volume__free_unpacked(record, NULL);
}
SCOPED(Volume__Volume *, volume_record_free);

static inline void copy_record_free(Volume__Copy *record)
{
    volume__copy__free_unpacked(record, NULL);
}
SCOPED(Volume__Copy *, copy_record_free);

static inline void store_record_free(Volume__Store *record)
{
    volume__store__free_unpacked(record, NULL);
}
SCOPED(Volume__Store *, store_record_free);

/* Keyed by seq, and by volume seq and worker seq. */
extern const struct record_table volume_table, volume_copy_table;
/* Keyed by worker seq, and by worker seq and volume name. */
extern const struct record_table volume_store_table, volume_history_table;

/* Return the key in TABLE_VOLUME_NAME. */
struct key volume_name_key(uint64_t cluster_seq, const char *name);

/* The caller frees *out. TABLE_ABSENT leaves it untouched. */
int table_volume_by_name(struct txn *txn, uint64_t cluster_seq, const char *name,
                         Volume__Volume **out);

/* Get whether a volume of this name exists, and is in the pool. */
int table_volume_is_pooled(struct txn *txn, uint64_t cluster_seq, const char *name, bool *out);

/* Walk the seqs of the volumes of which the worker has a copy, in any state. */
int table_volumes_of_worker(struct txn *txn, uint64_t worker_seq, table_each_seq each,
                            void *context);

/* The same for the volumes whose standby copy the worker keeps. */
int table_standbys_of_worker(struct txn *txn, uint64_t worker_seq, table_each_seq each,
                             void *context);

/* Get the first worker after `after_seq` that has a copy, or return TABLE_ABSENT. */
int table_next_worker_with_copies(struct txn *txn, uint64_t after_seq, uint64_t *out_seq);

/* `volume` may be NULL. */
static inline bool volume_is_pooled(const Volume__Volume *volume)
{
    return volume && *volume->pool_id;
}

/* Return whether a task may be placed on this copy. */
bool copy_is_usable(const Volume__Copy *copy);

/* Return whether the copy started empty, and has had only readers. It then has none of the volume's
 * data, and the real copy may replace it. */
static inline bool copy_is_blank(const Volume__Copy *copy)
{
    return copy->started_empty && copy->writes == VOLUME__WRITES__WRITES_NONE;
}

static inline bool copy_has_data(const Volume__Copy *copy)
{
    return copy_is_usable(copy) && !copy_is_blank(copy);
}

/* Return whether the copy has the volume's data, or had it until its directory went missing. */
static inline bool copy_is_holder(const Volume__Copy *copy)
{
    return copy_has_data(copy) ||
           (copy->state == VOLUME__COPY_STATE__COPY_MISSING && !copy_is_blank(copy));
}

/* Return whether a task's use is recorded as the copy's last. A held writer finds its copy by that
 * record, and a failover finds the writer, so a reader does not overwrite it. */
static inline bool copy_records_use(const Volume__Copy *copy, bool is_written)
{
    return is_written || copy->writes != VOLUME__WRITES__WRITES_SOME;
}

/* Return whether a job needs the volume's tasks to stop, and no others to start. */
bool volume_is_locked(const Volume__Volume *volume);
