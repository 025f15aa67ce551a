#include "server/api/volumes/move_draft.h"

#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/job_ties.h"
#include "server/migrations/state/levels.h"

/* One that is in the pool or out of reach is not separated by this move. */
static bool would_stay_behind(const struct sites *sites, uint64_t target_seq)
{
    const struct site *target = sites_find(sites, target_seq), *newest = sites_newest(sites);
    const Volume__Job *job = sites->volume->job;

    if ((target && copy_is_usable(target->copy)) || (job && job->target_seq == target_seq))
        return false;
    return newest && newest->is_connected && copy_is_usable(newest->copy);
}

/* A volume that moves may hold other services too, so its ties are added to `ties`. */
static int visit(struct txn *txn, uint64_t volume_seq, bool is_drafted, const State__Worker *target,
                 struct job_ties *ties, struct job_draft *draft)
{
    scope(job_draft_fini) struct job_draft other = {0};
    scope(sites_fini) struct sites sites = {0};
    int r = table_get(txn, &volume_table, key_number(volume_seq), &other.volume);

    if (r == 0)
        r = sites_read(txn, other.volume, &sites);
    if (r != 0 || (!is_drafted && !would_stay_behind(&sites, target->seq)))
        return r < 0 ? err_up(r) : 0;
    r = job_ties_read(txn, &sites, ties);
    if (r < 0 || is_drafted)
        return err_up(r);
    job_draft_add_job(&other, VOLUME__JOB_KIND__JOB_MOVE, VOLUME__STEP__STEP_LISTEN);
    r = job_draft_add_target(txn, &other, target->id, NULL);
    job_draft_add_companion(draft, &other);
    return err_up(r);
}

/* ties->holding starts with the volumes that move already. */
static int add_others(struct txn *txn, struct job_ties *ties, uint64_t target_seq,
                      struct job_draft *draft)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(worker_record_free) State__Worker *target = NULL;
    const size_t drafted_count = ties->holding.count;
    int r = table_settings(txn, &settings);

    if (r == 0)
        r = table_worker(txn, target_seq, &target);
    if (r != 0 || settings_are_before(settings, LEVEL_ONE_WRITER))
        return r < 0 ? err_up(r) : 0;
    for (size_t i = 0; i < ties->holding.count && r == 0 && !draft->problem; i++)
        r = visit(txn, ties->holding.items[i], i < drafted_count, target, ties, draft);
    return err_up(r);
}

int move_draft_add_others(struct txn *txn, struct job_draft *draft)
{
    scope(job_ties_fini) struct job_ties ties = {0};

    seq_set_add(&ties.holding, draft->volume->seq);
    for (size_t i = 0; i < draft->companion_count; i++)
        seq_set_add(&ties.holding, draft->companions[i].volume->seq);
    return draft->problem ? 0 : err_up(add_others(txn, &ties, draft->job->target_seq, draft));
}

int move_draft_check_others(struct txn *txn, const Volume__PlaceStandby *group, char **out_obstacle)
{
    scope(job_ties_fini) struct job_ties ties = {0};
    scope(job_draft_fini) struct job_draft draft = {0};
    int r;

    for (size_t i = 0; i < group->n_volume_seqs; i++)
        seq_set_add(&ties.holding, group->volume_seqs[i]);
    r = add_others(txn, &ties, group->target_seq, &draft);
    if (r == 0 && draft.problem)
        *out_obstacle = mem_string(draft.problem->text);
    return err_up(r);
}
