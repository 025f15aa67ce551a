#include "server/api/fis/run/advance.h"

#include "server/api/fis/run/blast_radius.h"
#include "server/api/fis/run/effect.h"
#include "server/api/fis/run/experiment_log.h"
#include "server/api/fis/run/rights.h"
#include "server/api/fis/run/stop_conditions.h"
#include "server/api/fis/tables_write.h"

#define DAY_MS UINT64_C(86400000)

enum { OVERDUE_MS = 5 * 60 * 1000 };

static Fis__ExperimentAction *action_at(const struct run *run, size_t index)
{
    return run->shown->actions[index]->value;
}

static bool skips_all(const struct run *run)
{
    return text_same(run->shown->experiment_options->actions_mode, MODE_SKIP_ALL);
}

/* ---- the begin */

/* All that can be known beforehand is asked now, so that no experiment fails halfway for it. */
static int find_obstacle(struct run *run, char **out_why)
{
    int r = stop_conditions_problem(run->a->txn, run->shown, out_why);

    for (size_t i = 0; r == 0 && !*out_why && !skips_all(run) && i < run->shown->n_actions; i++)
        r = rights_of_action(run, i, out_why);
    if (r == 0 && !*out_why)
        r = blast_radius_of_managers(run, out_why);
    if (r == 0 && !*out_why)
        r = blast_radius_of_shares(run, out_why);
    return err_up(r);
}

static int begin(struct run *run)
{
    const Experiment__Plan *plan = run->command->plan;
    scope(text_free) char *why = NULL;
    int r;

    SET(run->shown, start_time, (int64_t)run->a->now_ms);
    experiment_log_start(run);
    r = stop_conditions_log(run);
    if (r == 0 && plan->targets) {
        experiment_log_targets(run, plan->targets);
        r = table_put_experiment_targets(run->a->txn, run->shown->id, plan->targets);
    }
    if (r < 0)
        return err_up(r);
    if (*plan->problem || plan->n_steps != run->shown->n_actions)
        return err_up(run_end(run, STATUS(failed),
                              text_or(plan->problem, "The plan does not fit the actions.")));
    for (size_t i = 0; i < plan->n_steps; i++)
        ADD(run->state, steps, (void *)message_copy(&plan->steps[i]->base));
    r = find_obstacle(run, &why);
    if (r < 0 || why)
        return err_up(r < 0 ? r : run_end(run, STATUS(failed), why));
    state_set(run->shown->state, STATUS(running), "The experiment is running.");
    return 0;
}

/* ---- actions */

static int fail_action(struct run *run, size_t index, const char *why)
{
    int r = run_end_action(run, index, STATUS(failed), why);

    return err_up(r < 0 ? r
                        : run_end(run, STATUS(failed),
                                  apply_text(run->a, "The action %s failed. %s",
                                             run->shown->actions[index]->name, why)));
}

static bool may_start(const struct run *run, const Fis__ExperimentAction *action)
{
    for (size_t i = 0; i < action->n_start_after; i++)
        for (size_t other = 0; other < run->shown->n_actions; other++)
            if (text_same(run->shown->actions[other]->name, action->start_after[i]) &&
                !status_is_final(action_at(run, other)->state->status))
                return false;
    return true;
}

/* NULL: it is not skipped. */
static const char *reason_to_skip(const struct run *run, size_t index)
{
    const struct action_type *type = action_type_named(action_at(run, index)->action_id);
    scope(text_free) char *rights = NULL;

    if (skips_all(run))
        return "The actionsMode is skip-all.";
    if (type->effect == EFFECT_FOREIGN)
        return apply_text(run->a, "Cais does not carry out %s: its target is always empty.",
                          type->id);
    if (!type->resource_type || run->state->steps[index]->n_arns > 0)
        return NULL;
    rights = resource_type_seen_by(resource_type_named(type->resource_type));
    return apply_text(run->a, "Its target is empty: nothing fits it, or the role lacks %s.",
                      rights);
}

/* The role and the managers may have changed since the experiment began. */
static int start_action(struct run *run, size_t index)
{
    Fis__ExperimentAction *action = action_at(run, index);
    Experiment__Step *step = run->state->steps[index];
    const char *skipped = reason_to_skip(run, index);
    scope(text_free) char *why = NULL;
    int r;

    if (skipped)
        return err_up(run_end_action(run, index, STATUS(skipped), skipped));
    r = rights_of_action(run, index, &why);
    if (r == 0 && !why && step->n_managers > 0)
        r = blast_radius_of_managers(run, &why);
    if (r == 0 && !why) {
        SET(action, start_time, (int64_t)run->a->now_ms);
        state_set(action->state, STATUS(running), "The action is running.");
        experiment_log_action_start(run, run->shown->actions[index], step);
        r = effect_of(action)->begin(run, action, step, &why);
    }
    return err_up(r == 0 && why ? fail_action(run, index, why) : r);
}

static int end_if_done(struct run *run, size_t index)
{
    struct progress progress = {0};
    int r = effect_look(run->a->txn, action_at(run, index), run->state->steps[index],
                        run->a->now_ms, &progress);

    if (r == 0 && progress.problem)
        r = fail_action(run, index, progress.problem);
    else if (r == 0 && progress.is_done)
        r = run_end_action(run, index, STATUS(completed), NULL);
    free(progress.problem);
    return err_up(r);
}

static size_t count_actions(const struct run *run, Fis__Status__Value status)
{
    size_t count = 0;

    for (size_t i = 0; i < run->shown->n_actions; i++)
        count += action_at(run, i)->state->status == status;
    return count;
}

static int complete(struct run *run)
{
    size_t skipped = count_actions(run, STATUS(skipped));
    const char *reason = "The experiment has completed.";
    int r = stop_conditions_log(run);

    if (skipped == run->shown->n_actions)
        reason = "All actions were skipped: nothing was done.";
    else if (skipped > 0)
        reason = apply_text(run->a, "%s Actions skipped: %zu of %zu.", reason, skipped,
                            run->shown->n_actions);
    return err_up(r < 0 ? r : run_end(run, STATUS(completed), reason));
}

/* An action that ends may let one start that comes before it in the list. */
static int go_on(struct run *run)
{
    scope(text_free) char *why = NULL;
    bool has_moved = true;
    int r = stop_conditions_problem(run->a->txn, run->shown, &why);

    if (r == 0 && why)
        return err_up(run_end(run, STATUS(failed), why));
    while (r == 0 && has_moved) {
        has_moved = false;
        for (size_t i = 0; r == 0 && !run_has_ended(run) && i < run->shown->n_actions; i++) {
            const Fis__ExperimentAction *action = action_at(run, i);
            Fis__Status__Value was = action->state->status;

            if (was == STATUS(pending) && may_start(run, action))
                r = start_action(run, i);
            else if (was == STATUS(running))
                r = end_if_done(run, i);
            has_moved |= action->state->status != was;
        }
    }
    if (r < 0 || run_has_ended(run) || count_actions(run, STATUS(running)) > 0)
        return err_up(r);
    return err_up(complete(run));
}

/* ---- the command */

/* Should an action have started long ago? Nobody expects it now, least of all in a cluster that is
 * coming back from a disaster. */
static bool is_overdue(const struct run *run)
{
    uint64_t now_ms = run->a->now_ms;

    if (run->shown->state->status == STATUS(pending))
        return now_ms > (uint64_t)run->shown->creation_time + OVERDUE_MS;
    for (size_t i = 0; i < run->state->n_steps; i++)
        if (action_at(run, i)->state->status == STATUS(running) &&
            now_ms > run->state->steps[i]->until_ms + OVERDUE_MS)
            return count_actions(run, STATUS(pending)) > 0;
    return false;
}

bool experiment_has_expired(const Fis__Experiment *experiment, uint64_t now_ms)
{
    return status_is_final(experiment->state->status) &&
           now_ms > (uint64_t)experiment->end_time + FIS_KEPT_DAYS * DAY_MS;
}

int experiment_is_due(struct txn *txn, const Fis__Experiment *experiment,
                      const Experiment__Run *run, uint64_t now_ms, bool *out)
{
    struct progress progress = {0};
    int r = stop_conditions_problem(txn, experiment, &progress.problem);

    for (size_t i = 0; r == 0 && !progress.is_done && !progress.problem && i < run->n_steps; i++)
        if (experiment->actions[i]->value->state->status == STATUS(running))
            r = effect_look(txn, experiment->actions[i]->value, run->steps[i], now_ms, &progress);
    *out = progress.is_done || progress.problem;
    free(progress.problem);
    return err_up(r);
}

int experiment_advance(struct apply *a, const Command__AdvanceExperiment *command)
{
    scope(run_fini) struct run run = {.command = command};
    int r = run_load(a, command->id, &run);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (experiment_has_expired(run.shown, a->now_ms))
        return err_up(table_del_experiment(a->txn, command->id));
    if (!run.state)
        return 0;
    experiment_log_forget(&run, command->delivered);
    if (is_overdue(&run))
        r = run_end(&run, STATUS(failed),
                    "Its next action is more than five minutes late: the cluster had no leader, "
                    "or was restored from a backup. Start the experiment again.");
    else if (run.shown->state->status == STATUS(pending) && command->plan)
        r = begin(&run);
    if (r == 0 && run.shown->state->status == STATUS(running))
        r = go_on(&run);
    return err_up(r < 0 ? r : run_save(&run));
}
