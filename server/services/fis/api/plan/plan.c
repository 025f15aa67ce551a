#include "server/services/fis/api/plan/plan.h"

#include "proto/codec/message.h"
#include "proto/limits/consensus.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/render.h"
#include "server/api/state/zones.h"
#include "server/base/rng.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"
#include "server/services/fis/api/names.h"
#include "server/services/fis/api/plan/candidates.h"
#include "server/services/fis/api/plan/visibility.h"

enum { PLAN_BYTES = LIMIT_COMMAND_BYTES / 2 };

struct planner {
    struct txn *txn;
    const State__Settings *settings;
    const struct plan_inputs *inputs;
    const Fis__Experiment *experiment;
    struct rng rng;
    struct candidates chosen[FIS_TARGETS]; /* One list per target. */
    Experiment__Plan *plan;
};

/* Record a problem, unless there already is one. Takes ownership of `problem`. */
static void fail(struct planner *planner, char *problem)
{
    if (*planner->plan->problem)
        free(problem);
    else
        message_set_text(&planner->plan->problem, problem);
}

static void select_random(struct planner *planner, struct candidates *candidates, size_t count)
{
    for (size_t i = 0; i < count && count < candidates->count; i++) {
        struct candidate *other =
            &candidates->items[i + rng_below(&planner->rng, candidates->count - i)];
        struct candidate held = candidates->items[i];

        candidates->items[i] = *other;
        *other = held;
    }
    candidates_truncate(candidates, count);
}

/* ---- targets */

static void list_resolved(struct planner *planner, const Fis__NamedTarget *target,
                          const struct candidate *candidate)
{
    Fis__ResolvedTarget *resolved = (void *)message_new(&fis__resolved_target__descriptor);

    resolved->resource_type = mem_string(target->value->resource_type);
    resolved->target_name = mem_string(target->name);
    ADD(resolved, target_information, map_entry_new("arn", candidate->arn));
    if (candidate->zone)
        ADD(resolved, target_information, map_entry_new("availabilityZone", candidate->zone));
    if (resource_type_named(resolved->resource_type)->kind == RESOURCE_TASK)
        ADD(resolved, target_information, map_entry_new("worker", candidate->name));
    ADD(planner->plan->targets, resolved, resolved);
}

static void fail_empty(struct planner *planner, const Fis__NamedTarget *target, size_t found)
{
    const char *type = target->value->resource_type;
    scope(text_free) char *permissions =
        resource_type_describe_permissions(resource_type_named(type));

    if (text_same(planner->experiment->experiment_options->empty_target_resolution_mode,
                  EMPTY_SKIPS))
        return;
    if (resource_type_named(type)->kind == RESOURCE_FOREIGN)
        fail(planner,
             mem_format("The target %s is empty, since Cais has no resources of the type %s for "
                        "experiments. Remove it, or set emptyTargetResolutionMode to skip.",
                        target->name, type));
    else if (found > 0)
        fail(planner,
             mem_format("The target %s is empty: %s of %zu is less than one. Use COUNT(1).",
                        target->name, target->value->selection_mode, found));
    else
        fail(planner, mem_format("The target %s is empty: no resource of the type %s fits it, or "
                                 "the role lacks %s. Correct that, or set "
                                 "emptyTargetResolutionMode to skip.",
                                 target->name, type, permissions));
}

/* Return whether an instance target means whole zones, including their managers. A manager has only
 * the tag of AWS's scenario, so any other tag or filter that narrows the target excludes
 * managers. */
static bool means_zones(const struct resource_type *type, const Fis__Target *target)
{
    bool has_zones = false;

    for (size_t i = 0; i < target->n_resource_tags; i++)
        if (!text_same(target->resource_tags[i]->key, POWER_TAG))
            return false;
    for (size_t i = 0; i < target->n_filters; i++) {
        int path = resource_type_path(type, target->filters[i]->path);

        if (path == resource_type_path(type, "Placement.AvailabilityZone"))
            has_zones = true;
        else if (path != resource_type_path(type, "State.Name"))
            return false;
    }
    return has_zones && target->n_resource_arns == 0 && text_same(target->selection_mode, "ALL");
}

/* Collect the zones whose managers go down with the target. */
static void add_zones(const Fis__Target *target, const struct candidates *chosen, struct zones *out)
{
    const struct resource_type *type = resource_type_named(target->resource_type);
    bool includes_zones = type->kind == RESOURCE_SUBNET ||
                          (type->kind == RESOURCE_INSTANCE && means_zones(type, target));

    for (size_t i = 0; includes_zones && i < chosen->count; i++)
        zones_add(out, chosen->items[i].zone);
}

static void list_managers(struct planner *planner, const Fis__NamedTarget *target,
                          const struct candidates *chosen)
{
    scope(zones_fini) struct zones zones = {0};
    const Experiment__Targets *targets = planner->plan->targets;

    add_zones(target->value, chosen, &zones);
    for (size_t i = 0; i < planner->inputs->manager_count; i++) {
        const Experiment__Manager *manager = planner->inputs->managers[i];
        scope(text_free) char *arn = machine_arn(planner->settings, manager->name);

        if (!zones_have(&zones, manager->zone))
            continue;
        list_resolved(planner, target, &(struct candidate){.arn = arn, .zone = manager->zone});
        ADD(targets->resolved[targets->n_resolved - 1], target_information,
            map_entry_new("manager", manager->name));
    }
}

static int resolve(struct planner *planner, const Fis__NamedTarget *target, struct candidates *out)
{
    struct selection selection = {0};
    size_t found;
    int r = candidates_find(planner->txn, planner->settings, target->value, out);

    if (r == 0)
        r = visibility_filter(planner->txn, planner->settings, planner->experiment, target, out);
    if (r < 0)
        return err_up(r);
    found = out->count;
    (void)selection_parse(target->value->selection_mode, &selection);
    select_random(planner, out, selection_size(selection, found));
    if (out->count == 0)
        fail_empty(planner, target, found);
    if (out->count > FIS_RESOURCES) {
        fail(planner, mem_format("The target %s has %zu resources, and the limit is %d. Choose "
                                 "fewer with selectionMode.",
                                 target->name, out->count, FIS_RESOURCES));
        return 0;
    }
    for (size_t i = 0; i < out->count; i++)
        list_resolved(planner, target, &out->items[i]);
    list_managers(planner, target, out);
    return 0;
}

/* ---- steps */

static void target_workers(Experiment__Step *step, const struct candidates *workers)
{
    for (size_t i = 0; i < workers->count; i++) {
        ADD(step, arns, mem_string(workers->items[i].arn));
        ADD(step, worker_seqs, workers->items[i].seq);
    }
}

static void target_tasks(Experiment__Step *step, const struct candidates *tasks)
{
    for (size_t i = 0; i < tasks->count; i++) {
        ADD(step, arns, mem_string(tasks->items[i].arn));
        ADD(step, task_seqs, tasks->items[i].seq);
    }
}

static void target_alarms(const struct planner *planner, Experiment__Step *step, const char *list)
{
    for (;;) {
        scope(text_free) char *arn = comma_list_next(&list);

        if (!arn)
            return;
        ADD(step, arns, alarm_arn(planner->settings, alarm_name_from_arn(arn)));
    }
}

/* Collects the container instances of a cluster, which excludes Fargate workers, or else the
 * workers of some zones. */
struct collector {
    const State__Settings *settings;
    const struct candidate *cluster;
    const struct zones *zones;
    struct candidates *workers;
};

static int collect_worker(void *context, const State__Worker *worker)
{
    const struct collector *state = context;

    if (state->cluster && worker->cluster_seq == state->cluster->seq &&
        worker->status == STATE__WORKER_STATUS__WORKER_ACTIVE &&
        !provider_is_fargate(worker->capacity_provider))
        candidates_add(state->workers,
                       arn_container_instance(state->settings, state->cluster->name, worker->id),
                       worker->zone, worker->name, worker->seq);
    else if (state->zones && zones_have(state->zones, worker->zone))
        candidates_add(state->workers, machine_arn(state->settings, worker->name), worker->zone,
                       worker->name, worker->seq);
    return WALK_CONTINUE;
}

/* Select a percentage of the cluster's workers, rounded down but at least one. */
static int target_worker_share(struct planner *planner, Experiment__Step *step,
                               const struct candidate *cluster, uint32_t percent)
{
    scope(candidates_fini) struct candidates workers = {0};
    int r = connected_workers(planner->txn, collect_worker,
                              &(struct collector){planner->settings, cluster, NULL, &workers});
    size_t share = workers.count * percent / 100;

    if (workers.count == 0)
        fail(planner,
             mem_format("The cluster %s has no ACTIVE container instance to drain: cais workers.",
                        cluster->name));
    select_random(planner, &workers, share > 0 ? share : 1);
    target_workers(step, &workers);
    return err_up(r);
}

static int target_machines(struct planner *planner, Experiment__Step *step,
                           const Fis__Target *target, const struct candidates *chosen)
{
    scope(candidates_fini) struct candidates zone_workers = {0};
    scope(zones_fini) struct zones zones = {0};
    bool is_subnet = resource_type_named(target->resource_type)->kind == RESOURCE_SUBNET;
    int r = 0;

    add_zones(target, chosen, &zones);
    if (is_subnet)
        r = connected_workers(planner->txn, collect_worker,
                              &(struct collector){planner->settings, NULL, &zones, &zone_workers});
    target_workers(step, is_subnet ? &zone_workers : chosen);
    for (size_t i = 0; i < zones.count; i++)
        ADD(step, zones, mem_string(zones.names[i]));
    for (size_t i = 0; i < planner->inputs->manager_count; i++) {
        const Experiment__Manager *manager = planner->inputs->managers[i];

        if (zones_have(&zones, manager->zone)) {
            ADD(step, arns, machine_arn(planner->settings, manager->name));
            ADD(step, managers, manager->id);
        }
    }
    return err_up(r);
}

static int plan_step(struct planner *planner, const Fis__ExperimentAction *action,
                     Experiment__Step *step)
{
    const Fis__Experiment *experiment = planner->experiment;
    const struct candidates *chosen;
    size_t at = 0;
    int r = 0;

    while (action->n_targets > 0 &&
           !text_same(experiment->targets[at]->name, action->targets[0]->value))
        at++;
    chosen = &planner->chosen[at];
    switch (action_type_named(action->action_id)->effect) {
    case EFFECT_ASSERT_ALARMS:
        target_alarms(planner, step, action_parameter(action, "alarmArns"));
        break;
    case EFFECT_STOP_TASKS:
    case EFFECT_REBOOT_DATABASES: /* Their tasks count against the limit. */
    case EFFECT_IN_TASKS:
        target_tasks(step, chosen);
        break;
    case EFFECT_DRAIN:
        for (size_t i = 0; r == 0 && i < chosen->count; i++)
            r = target_worker_share(
                planner, step, &chosen->items[i],
                parameter_number(action_parameter(action, "drainagePercentage")));
        break;
    case EFFECT_INTERRUPT_SPOT:
        target_workers(step, chosen);
        break;
    case EFFECT_POWER_LOSS:
        r = target_machines(planner, step, experiment->targets[at]->value, chosen);
        break;
    case EFFECT_WAIT:
    case EFFECT_FOREIGN:
        break;
    }
    return err_up(r);
}

/* ---- the whole plan */

static int count_worker(void *context, const State__Worker *worker)
{
    (void)worker;
    ++*(uint32_t *)context;
    return WALK_CONTINUE;
}

static int build_plan(struct planner *planner)
{
    const Fis__Experiment *experiment = planner->experiment;
    Experiment__Plan *plan = planner->plan;
    int r = connected_workers(planner->txn, count_worker, &plan->workers);

    if (r == 0)
        r = candidates_count_tasks(planner->txn, &plan->tasks);
    plan->limit_percent = planner->inputs->limit_percent;
    plan->targets = (void *)message_new(&experiment__targets__descriptor);
    for (size_t i = 0; r == 0 && i < experiment->n_targets; i++)
        r = resolve(planner, experiment->targets[i], &planner->chosen[i]);
    for (size_t i = 0; r == 0 && !*plan->problem && i < experiment->n_actions; i++) {
        ADD(plan, steps, (void *)message_new(&experiment__step__descriptor));
        r = plan_step(planner, experiment->actions[i]->value, plan->steps[i]);
    }
    return err_up(r);
}

int experiment_plan(struct txn *txn, const State__Settings *settings,
                    const struct plan_inputs *inputs, const Fis__Experiment *experiment,
                    uint64_t seed, Experiment__Plan **out)
{
    scope(message_free) ProtobufCMessage *plan = message_new(&experiment__plan__descriptor);
    struct planner planner = {txn, settings, inputs, experiment, .plan = (Experiment__Plan *)plan};
    int r;

    rng_seed(&planner.rng, seed);
    r = build_plan(&planner);
    for (size_t i = 0; i < FIS_TARGETS; i++)
        candidates_fini(&planner.chosen[i]);
    if (r < 0)
        return err_up(r);
    if (protobuf_c_message_get_packed_size(plan) <= PLAN_BYTES) {
        *out = (Experiment__Plan *)steal(plan);
        return 0;
    }
    *out = (void *)message_new(&experiment__plan__descriptor);
    (*out)->problem = mem_string(
        "The actions are aimed at too many resources in all. Choose fewer with selectionMode.");
    return 0;
}
