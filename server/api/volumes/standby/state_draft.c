#include "server/api/volumes/standby/state_draft.h"

#include <string.h>

#include "server/api/volumes/standby/history.h"
#include "server/api/volumes/standby/standby.h"

/* What the jobs of all volumes in a group have in common. */
struct terms {
    Volume__JobKind kind;
    const char *worker_id;
    const struct job_fit *fit;
    uint64_t worker_seq;
    uint64_t time_ms; /* For a return to a time; otherwise 0. */
    bool needs_fence;
};

static bool names_other_worker(const char *name, const State__Worker *worker)
{
    return name && *name && strcmp(name, worker->id) != 0 && strcmp(name, worker->name) != 0;
}

static void start(struct job_draft *draft, Volume__JobKind kind)
{
    job_draft_add_job(draft, kind,
                      kind == VOLUME__JOB_KIND__JOB_MOVE ? VOLUME__STEP__STEP_COPY
                                                         : VOLUME__STEP__STEP_STOP);
    draft->job->from_state = true;
}

static void refuse(struct job_draft *draft, Volume__JobKind kind, char *obstacle)
{
    start(draft, kind);
    job_draft_refuse(draft, draft->problem ? NULL : steal(obstacle));
    free(obstacle);
}

/* draft->job stays NULL if the volume has no such state. */
static int draft_one(struct txn *txn, const struct terms *terms, struct job_draft *draft)
{
    struct found_state found = {0};
    int r = terms->time_ms
                ? history_find(txn, draft->volume, terms->worker_seq, terms->time_ms, &found)
                : 0;

    if (r < 0 ||
        (terms->time_ms ? found.state_ms != terms->time_ms : !standby_exists(draft->volume)))
        return err_up(r);
    start(draft, terms->kind);
    draft->job->state_ms = found.state_ms;
    draft->job->replaces = terms->time_ms != 0;
    if (terms->kind == VOLUME__JOB_KIND__JOB_RESTORE && !terms->time_ms)
        draft->job->snapshot_ms = draft->volume->standby->current_ms;
    draft->job->needs_fence = terms->needs_fence;
    return err_up(job_draft_add_target(txn, draft, terms->worker_id, terms->fit));
}

/* Takes ownership of `volume`. One that has just joined the group has no state yet. A failover goes
 * on without it, but a move would leave its tasks' volumes on two workers, and a return would give
 * them data of two instants. */
static int add_companion(struct txn *txn, const struct terms *terms, Volume__Volume *volume,
                         struct job_draft *draft)
{
    scope(job_draft_fini) struct job_draft other = {.volume = volume};
    int r = draft_one(txn, terms, &other);

    if (r < 0)
        return err_up(r);
    if (other.job) {
        job_draft_add_companion(draft, &other);
    } else if (terms->kind == VOLUME__JOB_KIND__JOB_MOVE) {
        job_draft_refuse(draft,
                         mem_format("its tasks also use the volume \"%.128s\", whose standby "
                                    "copy is not complete yet: try again later",
                                    other.volume->name));
    } else if (terms->time_ms) {
        job_draft_refuse(
            draft, mem_format("its tasks also use the volume \"%.128s\", which has no state of the "
                              "same instant on that worker: choose a time that both histories "
                              "list, or pass --alone to accept data of two instants",
                              other.volume->name));
    }
    return 0;
}

static int add_group(struct txn *txn, const struct terms *terms, struct job_draft *draft)
{
    scope(seq_set_fini) struct seq_set group = {0};
    int r = standby_group_read(txn, draft->volume, &group);

    for (size_t i = 0; i < group.count && r == 0 && !draft->problem; i++) {
        Volume__Volume *other = NULL;

        if (group.items[i] != draft->volume->seq)
            r = table_get(txn, &volume_table, key_number(group.items[i]), &other);
        if (other)
            r = add_companion(txn, terms, other, draft);
    }
    return r < 0 ? err_up(r) : 0;
}

/* *out stays NULL if the volume has a copy. Its record may remain for its backup plan. */
static int read_deleted(struct txn *txn, uint64_t cluster_seq, const char *name,
                        Volume__Volume **out)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    size_t count = 0;
    int r = table_volume_by_name(txn, cluster_seq, name, &volume);

    if (r == 0)
        r = table_count(txn, &volume_copy_table, key_number(volume->seq), &count);
    if (r < 0 || count > 0 || volume_is_pooled(volume))
        return r < 0 ? err_up(r) : 0;
    if (!volume) {
        volume = (Volume__Volume *)message_new(&volume__volume__descriptor);
        volume->cluster_seq = cluster_seq;
        volume->name = mem_string(name);
    }
    *out = steal(volume);
    return 0;
}

static bool has_state(const Volume__History *history, uint64_t ms)
{
    for (size_t i = 0; i < history->n_states_ms; i++)
        if (history->states_ms[i] == ms)
            return true;
    return false;
}

/* A deleted volume's group is the other deleted ones that have a state of the same instant. */
static int add_deleted_group(struct txn *txn, const struct terms *terms, struct job_draft *draft)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &volume_history_table, key_number(terms->worker_seq));
    const Volume__History *history;

    while (!draft->problem && scan_next(&scan, &history)) {
        Volume__Volume *other = NULL;

        if (strcmp(history->volume, draft->volume->name) != 0 && has_state(history, terms->time_ms))
            scan.error = read_deleted(txn, draft->volume->cluster_seq, history->volume, &other);
        if (other)
            scan.error = add_companion(txn, terms, other, draft);
    }
    return err_up(scan.error);
}

static int draft_group(struct txn *txn, const struct terms *terms, bool is_alone,
                       struct job_draft *draft)
{
    scope(volume_record_free) Volume__Volume *deleted = NULL;
    int r = draft_one(txn, terms, draft);

    if (r == 0 && terms->time_ms)
        r = read_deleted(txn, draft->volume->cluster_seq, draft->volume->name, &deleted);
    if (r < 0 || is_alone)
        return err_up(r);
    if (deleted)
        return err_up(add_deleted_group(txn, terms, draft));
    return draft->volume->standby ? err_up(add_group(txn, terms, draft)) : 0;
}

/* *out stays NULL unless the volume has a standby copy on a worker that `name` allows. */
static int read_holder(struct txn *txn, const Volume__Volume *volume, const char *name,
                       State__Worker **out)
{
    int r =
        standby_exists(volume) ? table_worker(txn, volume->standby->target_seq, out) : TABLE_ABSENT;

    if (r == 0 && ((*out)->removed_ms != 0 || names_other_worker(name, *out)))
        worker_record_free(steal(*out));
    return r < 0 ? err_up(r) : 0;
}

/* ---- a move */

int state_draft_move(struct txn *txn, const Operator__MoveVolumeRequest *request,
                     const struct job_fit *fit, struct job_draft *draft)
{
    scope(worker_record_free) State__Worker *holder = NULL;
    const bool is_named = request->worker && *request->worker;
    int r = request->to_pool ? 0 : read_holder(txn, draft->volume, request->worker, &holder);

    if (holder &&
        (is_named ? !*draft->volume->standby->problem : standby_follows_drain(draft->volume)))
        return err_up(draft_group(txn,
                                  &(struct terms){.kind = VOLUME__JOB_KIND__JOB_MOVE,
                                                  .worker_id = holder->id,
                                                  .fit = fit},
                                  false, draft));
    if (r == 0 && request->to_standby)
        refuse(draft, VOLUME__JOB_KIND__JOB_MOVE, mem_string("it has no current standby copy"));
    return err_up(r);
}

/* ---- a restore */

/* `holder` has the state that was found, or is NULL. */
static char *return_obstacle(const Operator__RestoreVolumeRequest *request,
                             const Volume__Volume *volume, const struct found_state *found,
                             const State__Worker *holder)
{
    if (!holder)
        return mem_format("no connected worker has %s: see `cais volumes history %.128s`",
                          found->oldest_ms ? "a state that old" : "a state of it", volume->name);
    if (volume_is_pooled(volume))
        return mem_string("it is in the pool: move it to a worker first");
    if (names_other_worker(request->worker, holder))
        return mem_format(
            "that state is on worker \"%s\": name no worker, and move the volume afterwards",
            holder->name);
    return NULL;
}

static int draft_return(struct txn *txn, const Operator__RestoreVolumeRequest *request,
                        struct job_draft *draft)
{
    scope(worker_record_free) State__Worker *holder = NULL;
    struct terms terms = {.kind = VOLUME__JOB_KIND__JOB_RESTORE, .needs_fence = !request->gone};
    struct found_state found;
    char *obstacle;
    int r = history_find(txn, draft->volume, 0, (uint64_t)request->time, &found);

    if (r == 0 && found.worker_seq)
        r = table_worker(txn, found.worker_seq, &holder);
    if (r < 0)
        return err_up(r);
    obstacle = return_obstacle(request, draft->volume, &found, holder);
    if (!holder || obstacle) {
        refuse(draft, terms.kind, obstacle);
        return 0;
    }
    terms.worker_id = holder->id;
    terms.worker_seq = holder->seq;
    terms.time_ms = found.state_ms;
    return err_up(draft_group(txn, &terms, request->alone, draft));
}

/* A request that names no backup gets the newest data that is left. */
static int prefers_standby(struct txn *txn, const Operator__RestoreVolumeRequest *request,
                           const Volume__Volume *volume, bool *out)
{
    scope(sites_fini) struct sites sites = {0};
    uint64_t delay_ms = 0;
    int r = sites_read(txn, volume, &sites);

    if (r == 0 && request->automatic)
        r = standby_failover_delay(txn, volume, &delay_ms);
    *out = r == 0 && !request->plan && !request->snapshot && delay_ms != UINT64_MAX &&
           standby_is_best_left(&sites);
    return err_up(r);
}

/* Unasked, writes are given up only if the tasks can then run. */
int state_draft_restore(struct txn *txn, const Operator__RestoreVolumeRequest *request,
                        const struct job_fit *fit, struct job_draft *draft)
{
    scope(worker_record_free) State__Worker *holder = NULL;
    struct terms terms = {.kind = VOLUME__JOB_KIND__JOB_RESTORE,
                          .fit = request->automatic ? fit : NULL,
                          .needs_fence = !request->gone};
    bool is_preferred = false;
    int r;

    if (request->has_time)
        return err_up(draft_return(txn, request, draft));
    r = read_holder(txn, draft->volume, request->worker, &holder);
    if (holder)
        r = prefers_standby(txn, request, draft->volume, &is_preferred);
    if (is_preferred) {
        terms.worker_id = holder->id;
        return err_up(draft_group(txn, &terms, false, draft));
    }
    if (r == 0 && request->automatic)
        refuse(draft, terms.kind, mem_string("nothing has asked for a failover"));
    return err_up(r);
}
