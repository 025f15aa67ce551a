#include "server/api/volumes/standby/apply_standby.h"

#include <errno.h>
#include <string.h>

#include "proto/limits/volumes.h"
#include "server/api/kit/tables_write.h"
#include "server/api/render.h"
#include "server/api/state/apply_internal.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/job_ties.h"
#include "server/api/volumes/standby/history.h"
#include "server/api/volumes/standby/lines.h"
#include "server/api/volumes/tables_write.h"

static void standby_clear(Volume__Volume *volume)
{
    message_free((ProtobufCMessage *)steal(volume->standby));
}

/* What is known about the standby copy only stays if both workers do. */
static Volume__Standby *standby_assign(struct apply *a, Volume__Volume *volume, uint64_t source_seq,
                                       uint64_t target_seq, uint64_t group)
{
    Volume__Standby *standby = volume->standby;

    if (!standby || standby->source_seq != source_seq || standby->target_seq != target_seq) {
        standby_clear(volume);
        standby = volume->standby = (Volume__Standby *)message_new(&volume__standby__descriptor);
        standby->source_seq = source_seq;
        standby->target_seq = target_seq;
        standby->since_ms = a->now_ms;
    }
    standby->group = group;
    return standby;
}

/* ---- PlaceStandby */

/* The leader decided by older tables. A standby copy is given up only while the volume's own copy
 * is known to be there, and while no job may need it. */
static int check_placement(struct apply *a, uint64_t volume_seq, uint64_t source_seq)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_get(a->txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0 && source_seq == 0 && volume->standby)
        source_seq = volume->standby->source_seq;
    if (r == 0)
        r = table_get(a->txn, &volume_copy_table, key_numbers(volume_seq, source_seq), &copy);
    if (r == 0)
        r = table_worker_usage(a->txn, source_seq, &usage);
    if (r < 0)
        return err_up(r);
    if (r > 0 || !usage->connected || copy->state != VOLUME__COPY_STATE__COPY_PRESENT ||
        (volume->job && volume->job->kind != VOLUME__JOB_KIND__JOB_BACKUP))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "a volume has changed");
    return 0;
}

static void update_standby(struct apply *a, Volume__Volume *volume,
                           const Volume__PlaceStandby *command)
{
    const bool keeps_group = volume->standby && !command->is_new_group;
    Volume__Standby *standby = standby_assign(a, volume, command->source_seq, command->target_seq,
                                              keeps_group ? volume->standby->group : a->index);

    text_set(&standby->obstacle, command->obstacle);
    if (command->target_seq == 0)
        text_set(&standby->problem, command->problem);
}

static int place(struct apply *a, const Volume__PlaceStandby *command, uint64_t volume_seq)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_get(a->txn, &volume_table, key_number(volume_seq), &volume);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (command->source_seq == 0)
        standby_clear(volume);
    else
        update_standby(a, volume, command);
    return err_up(volume_put(a, volume));
}

int apply_place_standby(struct apply *a, const void *message)
{
    const Volume__PlaceStandby *command = message;
    int r = 0;

    for (size_t i = 0; i < command->n_volume_seqs && r == 0; i++)
        r = check_placement(a, command->volume_seqs[i], command->source_seq);
    for (size_t i = 0; i < command->n_volume_seqs && r == 0; i++)
        r = place(a, command, command->volume_seqs[i]);
    return out_up(r);
}

/* ---- workers' reports */

static int add_seq(void *context, struct txn *txn, uint64_t seq)
{
    (void)txn;
    seq_set_add(context, seq);
    return WALK_CONTINUE;
}

static bool has_history(const Volume__Inventory *inventory, const char *name)
{
    for (size_t i = 0; i < inventory->n_histories; i++)
        if (strcmp(inventory->histories[i]->volume, name) == 0)
            return true;
    return inventory->n_histories == LIMIT_WORKER_VOLUMES;
}

/* Give up the standby copies whose states the worker has reported before, and no longer has. If
 * they come back with their disk, they have no order, and so are listed. */
static int drop_vanished(struct apply *a, uint64_t worker_seq, const Volume__Inventory *inventory)
{
    scope(seq_set_fini) struct seq_set seqs = {0};
    int r = table_standbys_of_worker(a->txn, worker_seq, add_seq, &seqs);

    for (size_t i = 0; i < seqs.count && r >= 0; i++) {
        scope(volume_record_free) Volume__Volume *volume = NULL;
        Volume__Standby *standby;

        r = table_get(a->txn, &volume_table, key_number(seqs.items[i]), &volume);
        if (r != 0 || volume->standby->current_ms == 0 || has_history(inventory, volume->name))
            continue;
        r = table_has(a->txn, &volume_history_table, history_key(worker_seq, volume->name));
        if (r != 0)
            continue;
        standby = standby_assign(a, volume, volume->standby->source_seq, 0, volume->standby->group);
        text_set(&standby->problem, "the worker that kept it has lost it");
        r = volume_put(a, volume);
    }
    return r < 0 ? err_up(r) : 0;
}

int standby_apply_inventory(struct apply *a, uint64_t worker_seq,
                            const Volume__Inventory *inventory)
{
    bool has_news = false;
    int r = history_compare(a->txn, worker_seq, inventory, &has_news);

    if (r < 0 || !has_news)
        return err_up(r);
    r = drop_vanished(a, worker_seq, inventory);
    if (r == 0)
        r = table_put_at(a->txn, &volume_store_table, key_number(worker_seq), inventory->store);
    if (r == 0)
        r = table_del_prefix(a->txn, &volume_history_table, key_number(worker_seq));
    for (size_t i = 0; i < inventory->n_histories && r == 0; i++)
        r = table_put_at(a->txn, &volume_history_table,
                         history_key(worker_seq, inventory->histories[i]->volume),
                         inventory->histories[i]);
    return err_up(r);
}

static int apply_round_to(struct apply *a, const State__Worker *worker, const char *name,
                          const Volume__RoundResult *round)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_volume_by_name(a->txn, worker->cluster_seq, name, &volume);
    Volume__Standby *standby = volume ? volume->standby : NULL;

    if (!standby || standby->source_seq != worker->seq || standby->target_seq == 0 ||
        standby->target_seq != round->target_seq)
        return r < 0 ? err_up(r) : 0;
    if (round->sent_bytes && standby->is_target_full) /* Only its end shows whether it fits. */
        return 0;
    text_set(&standby->problem, round->problem);
    standby->is_target_full = round->is_target_full;
    standby->sent_bytes = round->sent_bytes < INT64_MAX ? round->sent_bytes : INT64_MAX;
    standby->is_outside_store = round->is_outside_store;
    /* A worker whose clock is ahead must not make its copy look current for longer. */
    if (round->current_ms != 0)
        standby->current_ms = round->current_ms < a->now_ms ? round->current_ms : a->now_ms;
    return err_up(volume_put(a, volume));
}

int standby_apply_round(struct apply *a, const State__Worker *worker, Volume__RoundResult *round)
{
    int r = 0;

    text_cut(round->problem, TEXT_REASON_BYTES);
    for (size_t i = 0; i < round->n_volumes && r == 0; i++)
        r = apply_round_to(a, worker, round->volumes[i], round);
    return err_up(r);
}

int standby_forget_worker(struct apply *a, uint64_t worker_seq)
{
    int r = table_has(a->txn, &volume_store_table, key_number(worker_seq));

    if (r == 0)
        r = table_del_at(a->txn, &volume_store_table, key_number(worker_seq));
    if (r == 0)
        r = table_del_prefix(a->txn, &volume_history_table, key_number(worker_seq));
    return r < 0 ? err_up(r) : 0;
}

/* ---- jobs */

/* A backup of unknown age abandons no states, as far as anybody knows. */
static int start_line(struct apply *a, Volume__Volume *volume)
{
    const Volume__Job *job = volume->job;
    Volume__Switch line = VOLUME__SWITCH__INIT;
    int r = 0;

    line.at_ms = job->step_ms;
    line.worker_seq = job->target_seq;
    line.parent_ms = lines_find(volume, UINT64_MAX, 0);
    line.state_ms = job->from_state ? job->state_ms : job->snapshot_ms;
    if (line.state_ms == 0)
        line.state_ms = line.at_ms;
    else if (job_is_return(job) || !job->from_state)
        r = history_find_line(a->txn, volume, job->target_seq, line.state_ms, &line.parent_ms);
    lines_add(volume, &line);
    return err_up(r);
}

/* One command starts the jobs of a group, so its volumes are a group again after each has switched.
 * After a move to the standby copy the workers swap their roles: the old one has the state that was
 * installed, and nothing has been written since. */
static void reassign(struct apply *a, Volume__Volume *volume)
{
    const Volume__Job *job = volume->job;

    if (volume->standby && volume->standby->source_seq == job->target_seq && !job->to_pool)
        return;
    if (job_is_return(job))
        standby_assign(a, volume, job->target_seq, 0, job_command_index(job));
    else if (volume->standby && job->from_state && job->kind == VOLUME__JOB_KIND__JOB_MOVE)
        standby_assign(a, volume, job->target_seq, job->source_seq, job_command_index(job))
            ->current_ms = a->now_ms;
    else
        standby_clear(volume);
}

int standby_follow_switch(struct apply *a, Volume__Volume *volume)
{
    const bool has_states = volume->standby || volume->job->from_state || volume->n_switches > 0;

    reassign(a, volume);
    return has_states ? err_up(start_line(a, volume)) : 0;
}
