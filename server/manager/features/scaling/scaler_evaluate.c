#include "server/manager/features/scaling/scaler_evaluate.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/scaling.h"
#include "scheduler/view/textmap.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/predictive.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/application_autoscaling/tracked_group.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/scaling/forecast.h"
#include "server/manager/features/scaling/scaler_alarms.h"
#include "server/manager/features/scaling/scaler_backlog.h"
#include "server/manager/remote/usage_internal.h"
#include "server/model/task/target_health.h"

#define GROUP_OF_SERVICES "service:"

enum {
    COOLDOWN_S = 300, /* Application Auto Scaling's default for ECS services. */
    GROUP_BYTES = 2 * LIMIT_NAME_CHARS + 16,
    FORECAST_EVERY_MS = 60000,
    UNITS = 1024, /* CPU units per core. */
};

/* State kept for a policy, keyed by the id in its ARN. */
struct policy_state {
    struct track track;
    uint64_t last_round; /* The last evaluation that saw it. */
    /* The last received count of its queues, and since when they have been idle. */
    uint64_t received, idle_ms;
    uint32_t floor; /* A predictive policy's forecast, and when it is next computed. */
    uint64_t forecast_due_ms;
    char id[];
};

struct scale_memory {
    struct textmap policies;
    uint64_t round;
};

/* A scaled service: its data from the tables, and its workers' measurements. */
struct scaled {
    State__Scaling *scaling;
    char group[GROUP_BYTES]; /* "CLUSTER service:NAME" */
    uint32_t desired, running, pending;
    uint32_t serving; /* Running tasks of all deployments, which share the requests. */
    uint32_t cpu,
        memory; /* Reservation per task, or 0. While tasks are being replaced, the largest one. */
    bool deploys;
    uint64_t grace_ms; /* The service's healthCheckGracePeriodSeconds. */
    struct usages_rate rate;
    uint32_t tasks;
    struct tracked_group groups[LIMIT_SCALING_POLICIES]; /* One per policy. */
    struct backlog backlogs[LIMIT_SCALING_POLICIES];     /* One per policy. */
};

struct service_scan {
    struct usages_walk walk;
    struct txn *txn;
    uint64_t wall_ms, warm_up_ms;
    struct scaled *items;
    size_t count, capacity;
    struct textmap groups;
    struct alarm_calls *calls; /* NULL if no policy follows alarms. */
};

/* ---- the tables */

struct deployment_walk {
    struct txn *txn;
    struct scaled *out;
};

static int add_deployment(void *context, const State__Deployment *deployment)
{
    struct deployment_walk *deployment_walk = context;
    struct scaled *out = deployment_walk->out;
    State__TaskDefinition *definition;
    int r;

    out->serving += deployment->running_count;
    out->pending += deployment->pending_count;
    r = table_task_definition(deployment_walk->txn, deployment->family, deployment->revision,
                              &definition);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    out->cpu = definition->cpu > out->cpu ? definition->cpu : out->cpu;
    out->memory = definition->memory > out->memory ? definition->memory : out->memory;
    state__task_definition__free_unpacked(definition, NULL);
    return WALK_CONTINUE;
}

static int read_tasks(struct txn *txn, const State__Service *service, struct scaled *out)
{
    struct deployment_walk deployment_walk = {txn, out};
    State__Deployment *primary;
    int r = table_deployment(txn, service->seq, service->primary_deployment_seq, &primary);

    if (r != 0)
        return r < 0 ? err_up(r) : 0; /* The service has an EXTERNAL deployment controller. */
    out->deploys = primary->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS;
    out->running = primary->running_count;
    state__deployment__free_unpacked(primary, NULL);
    return err_up(table_deployments(txn, service->seq, add_deployment, &deployment_walk));
}

static const char *metric_of(const State__ScalingPolicy *policy)
{
    return policy->configuration->predefined_metric_specification->predefined_metric_type;
}

static bool tracks_predefined_metric(const State__ScalingPolicy *policy)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *config = policy->configuration;

    return config && config->predefined_metric_specification && metric_of(policy) &&
           config->target_value > 0;
}

static bool follows_alarms(const State__ScalingPolicy *policy)
{
    return policy->steps ||
           (policy->configuration && policy->configuration->customized_metric_specification &&
            policy->configuration->target_value > 0);
}

static bool follows_requests(const State__ScalingPolicy *policy)
{
    return strcmp(metric_of(policy), SCALING_REQUESTS) == 0;
}

/* The service's target groups may have changed since the policy was created. */
static int read_groups(struct txn *txn, const State__Scaling *scaling, struct scaled *out)
{
    for (size_t i = 0; i < scaling->n_policies && i < LIMIT_SCALING_POLICIES; i++) {
        const State__ScalingPolicy *policy = scaling->policies[i];
        int r = 0;

        if (tracks_predefined_metric(policy) && follows_requests(policy))
            r = tracked_group_find(
                txn, policy->configuration->predefined_metric_specification->resource_label,
                scaling->service_seq, &out->groups[i]);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

static int read_backlogs(struct txn *txn, const struct scaling_resource *parts, struct scaled *item)
{
    const struct backlog_service service = {parts->cluster, parts->service, item->desired,
                                            item->serving, item->pending};
    int r = 0;

    for (size_t i = 0; i < item->scaling->n_policies && i < LIMIT_SCALING_POLICIES && r == 0; i++)
        r = backlog_read(txn, item->scaling->policies[i], &service, &item->backlogs[i]);
    return err_up(r);
}

static int add_scaled(struct service_scan *service_scan, const State__Scaling *scaling)
{
    struct scaling_resource parts;
    State__Service *service;
    struct scaled *item;
    int r;

    if (scaling->n_policies == 0 || !scaling_resource_parse(scaling->resource_id, &parts))
        return 0;
    r = table_service(service_scan->txn, scaling->service_seq, &service);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    mem_reserve(service_scan->items, service_scan->count, service_scan->capacity);
    item = &service_scan->items[service_scan->count++];
    *item = (struct scaled){.scaling = (State__Scaling *)message_copy(&scaling->base),
                            .desired = service->desired_count};
    if (service->spec)
        item->grace_ms = (uint64_t)service->spec->health_check_grace_period_seconds * 1000;
    snprintf(item->group, sizeof item->group, "%s " GROUP_OF_SERVICES "%s", parts.cluster,
             parts.service);
    r = read_tasks(service_scan->txn, service, item);
    if (r == 0)
        r = read_groups(service_scan->txn, scaling, item);
    if (r == 0)
        r = read_backlogs(service_scan->txn, &parts, item);
    state__service__free_unpacked(service, NULL);
    return r < 0 ? err_up(r) : 0;
}

static bool any_follows_alarms(const struct service_scan *service_scan)
{
    for (size_t i = 0; i < service_scan->count; i++)
        for (size_t j = 0; j < service_scan->items[i].scaling->n_policies; j++)
            if (follows_alarms(service_scan->items[i].scaling->policies[j]))
                return true;
    return false;
}

static int read_tables(struct service_scan *service_scan)
{
    scope(scan_fini) struct scan scan = scan_all(service_scan->txn, &scaling_table);
    const State__Scaling *scaling;

    while (scan_next(&scan, &scaling))
        scan.error = add_scaled(service_scan, scaling);
    return scan.error < 0 || !any_follows_alarms(service_scan)
               ? err_up(scan.error)
               : err_up(alarm_calls_read(service_scan->txn, &service_scan->calls));
}

/* ---- usage */

/* A starting task's high usage says nothing about the service's load, and every task added because
 * of it would ask for more. A task that has become unhealthy does count, because it may be
 * overloaded. */
static bool warms_up(const struct service_scan *service_scan, const struct scaled *item,
                     const Worker__TaskUsage *task)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    char id[2 * USAGES_ID_BYTES + 1];
    State__HealthState targets;
    uint64_t seq;

    if (task->id.len != USAGES_ID_BYTES ||
        table_task_seq(service_scan->txn, hex_put(task->id.data, task->id.len, id), &seq) != 0 ||
        table_task_status(service_scan->txn, seq, &status) != 0)
        return false;
    targets = targets_health(status);
    return status->state < STATE__TASK_STATE__TASK_RUNNING ||
           service_scan->wall_ms < status->started_ms + service_scan->warm_up_ms ||
           status->health == STATE__HEALTH_STATE__HEALTH_UNKNOWN ||
           targets == STATE__HEALTH_STATE__HEALTH_UNKNOWN ||
           (targets == STATE__HEALTH_STATE__HEALTH_UNHEALTHY &&
            service_scan->wall_ms < status->started_ms + item->grace_ms);
}

static void add_usage(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                      const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                      const struct usages_rate *rate)
{
    struct service_scan *service_scan = (struct service_scan *)walk;
    char name[GROUP_BYTES];
    struct scaled *item;

    (void)worker;
    if (container || walk->is_new) /* A new task's usage is known only next time. */
        return;
    if ((size_t)snprintf(name, sizeof name, "%s %s", group->cluster, group->name) >= sizeof name)
        return;
    item = textmap_get(&service_scan->groups, name);
    if (!item || warms_up(service_scan, item, task))
        return;
    usages_add(&item->rate, rate);
    item->tasks++;
}

/* Read the tables and the workers' reports. */
static int measure(struct service_scan *service_scan, struct env *env, struct usages *usages,
                   uint64_t now_ms)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    service_scan->txn = txn;
    if (r == 0)
        r = read_tables(service_scan);
    if (r < 0)
        return err_up(r);
    service_scan->walk.now_ms = now_ms;
    service_scan->walk.each = add_usage;
    for (size_t i = 0; i < service_scan->count; i++)
        textmap_add(&service_scan->groups, service_scan->items[i].group, &service_scan->items[i]);
    if (service_scan->count > 0)
        usages_walk(usages, &service_scan->walk);
    return 0;
}

/* Returns false if there are no measurements or no reservation. */
static bool usage_of(const struct scaled *item, const State__ScalingPolicy *policy,
                     struct track_load *out)
{
    bool is_cpu = strcmp(metric_of(policy), SCALING_CPU) == 0;
    double used = is_cpu ? item->rate.cpu / 1000 * UNITS : (double)item->rate.memory / (1 << 20);
    uint32_t reserved = is_cpu ? item->cpu : item->memory;

    if (item->tasks == 0 || reserved == 0)
        return false;
    *out = (struct track_load){used / reserved * 100, item->tasks,
                               item->deploys || item->tasks < item->running};
    return true;
}

/* Returns false if no node has counted yet, or no task is serving. */
static bool requests_of(const struct scaled *item, const struct tracked_group *group,
                        struct group_traffic *traffic, uint64_t now_ms, struct track_load *out)
{
    double rate = 0, other = 0;
    bool is_measured = group->seq && group_traffic_rate(traffic, group->seq, now_ms, &rate);

    if (group->alternate_seq && group_traffic_rate(traffic, group->alternate_seq, now_ms, &other))
        is_measured = true;
    if (!is_measured || item->serving == 0)
        return false;
    rate += other;
    if (group->healthy_targets > item->serving) /* Other targets get their share. */
        rate *= (double)item->serving / group->healthy_targets;
    *out = (struct track_load){rate, item->serving, item->deploys};
    return true;
}

/* ---- deciding */

static struct policy_state *find_or_add_policy(struct scale_memory *memory, const char *id)
{
    struct policy_state *known = textmap_get(&memory->policies, id);

    if (!known) {
        known = mem_zeroed(1, sizeof *known + strlen(id) + 1);
        memcpy(known->id, id, strlen(id) + 1);
        textmap_add(&memory->policies, known->id, known);
    }
    known->last_round = memory->round;
    return known;
}

static void drop_deleted_policies(struct scale_memory *memory)
{
    size_t at = 0;

    while (at < memory->policies.cap) {
        struct policy_state *known =
            memory->policies.slots[at].key ? memory->policies.slots[at].value : NULL;

        if (!known || known->last_round == memory->round) {
            at++;
            continue;
        }
        textmap_remove(&memory->policies, known->id); /* This may move another entry to `at`. */
        free(known);
    }
}

/* A count that a policy wants instead of the desired one. */
struct recommendation {
    const State__ScalingPolicy *policy; /* NULL if no policy wants a change. */
    const State__Alarm *alarm;          /* The alarm that invoked the policy, or NULL. */
    uint32_t wanted;
    bool goes_on;
    double value;                  /* The metric's value, if there is no alarm. */
    const struct backlog *backlog; /* The backlog that the tasks are wanted for, or NULL. */
};

/* The largest recommendations of a service's policies. Target tracking policies scale in only
 * together. */
struct recommendations {
    struct recommendation out, in, steps_in;
    struct recommendation floor; /* The largest forecast. */
    bool all_in;       /* All target tracking policies that may scale in want fewer tasks. */
    uint64_t after_ms; /* End of the cooldown; no scaling in before this. */
};

static void prefer(struct recommendation *best, const struct recommendation *recommendation)
{
    if (!best->policy || recommendation->wanted > best->wanted)
        *best = *recommendation;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t cooldown_end_ms(uint64_t since_ms, bool has_cooldown, int32_t seconds)
{
    return since_ms ? since_ms + (has_cooldown ? (uint64_t)seconds : (uint64_t)COOLDOWN_S) * 1000
                    : 0;
}

/* The inputs of one evaluation. */
struct evaluation {
    struct scale_memory *memory;
    const struct track_rules *rules;
    struct group_traffic *traffic;
    struct metrics *metrics;
    const struct alarm_calls *calls; /* NULL if no policy follows alarms. */
    uint64_t now_ms, wall_ms;
};

/* Add the recommendation of a target tracking policy without alarms, even if it is no change. */
static void add_recommendation(const struct scaled *item,
                               const struct recommendation *recommendation,
                               struct recommendations *recommendations)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *config =
        recommendation->policy->configuration;

    if (recommendation->wanted <= item->desired && config->disable_scale_in)
        return;
    recommendations->all_in &= recommendation->wanted < item->desired;
    recommendations->after_ms =
        later(recommendations->after_ms,
              later(cooldown_end_ms(item->scaling->out_ms, config->has_scale_out_cooldown,
                                    config->scale_out_cooldown),
                    cooldown_end_ms(item->scaling->in_ms, config->has_scale_in_cooldown,
                                    config->scale_in_cooldown)));
    if (recommendation->wanted != item->desired)
        prefer(recommendation->wanted > item->desired ? &recommendations->out
                                                      : &recommendations->in,
               recommendation);
}

static void evaluate_tracking(const struct evaluation *now, const struct scaled *item, size_t at,
                              struct recommendations *recommendations)
{
    const State__ScalingPolicy *policy = item->scaling->policies[at];
    const Scaling__TargetTrackingScalingPolicyConfiguration *config = policy->configuration;
    struct track *track = &find_or_add_policy(now->memory, policy->id)->track;
    struct track_load load;
    uint32_t wanted;

    if (follows_requests(policy)
            ? !requests_of(item, &item->groups[at], now->traffic, now->now_ms, &load)
            : !usage_of(item, policy, &load)) {
        track_reset(track);
        recommendations->all_in = false;
        return;
    }
    track_record(track, now->rules, now->now_ms, &load, config->target_value);
    wanted = track_wanted(track, now->rules, now->now_ms, item->desired);
    add_recommendation(item,
                       &(struct recommendation){
                           .policy = policy, .wanted = wanted, .value = load.sum / load.tasks},
                       recommendations);
}

/* Return whether the policy's queues have been empty and unused for the scale-in delay. */
static bool stays_idle(const struct evaluation *now, const struct backlog *backlog,
                       struct policy_state *known)
{
    if (backlog->visible + backlog->in_flight > 0 || backlog->value > 0)
        known->idle_ms = 0;
    else if (known->idle_ms == 0 || backlog->received != known->received)
        known->idle_ms = now->now_ms;
    known->received = backlog->received;
    return known->idle_ms != 0 && now->now_ms >= known->idle_ms + now->rules->in_after_ms;
}

/* Evaluate a policy whose backlog has a value. Scaling up from zero is immediate. In-flight
 * messages keep tasks, but add none beyond what the policy requests. */
static void evaluate_backlog(const struct evaluation *now, const struct scaled *item, size_t at,
                             struct recommendations *recommendations)
{
    const struct backlog *backlog = &item->backlogs[at];
    struct recommendation recommendation = {
        .policy = item->scaling->policies[at], .value = backlog->value, .backlog = backlog};
    struct policy_state *known = find_or_add_policy(now->memory, recommendation.policy->id);
    double target = recommendation.policy->configuration->target_value;
    double each = fmax(backlog->value, fmin(backlog->held_value, target));
    const struct track_load load = {each * backlog->tasks, backlog->tasks, item->deploys};

    track_record(&known->track, now->rules, now->now_ms, &load, target);
    if (stays_idle(now, backlog, known))
        recommendation.wanted = 0;
    else if (item->desired > 0)
        recommendation.wanted = track_wanted(&known->track, now->rules, now->now_ms, item->desired);
    else if (backlog->value > (backlog->visible > 0 ? 0 : target))
        recommendation.wanted =
            (uint32_t)fmin(ceil(backlog->value * backlog->tasks / target), INT32_MAX);
    add_recommendation(item, &recommendation, recommendations);
}

/* Evaluate a policy that alarms invoke. */
static void evaluate_alarms(const struct evaluation *now, const struct scaled *item, size_t at,
                            struct recommendations *recommendations)
{
    const State__ScalingPolicy *policy = item->scaling->policies[at];
    const struct backlog *backlog = &item->backlogs[at];
    bool tracks = policy->configuration != NULL;
    struct alarm_scale_request requested;
    struct recommendation recommendation;

    alarm_calls_evaluate(now->calls, now->metrics, item->scaling, policy, item->desired,
                         now->wall_ms, &requested);
    if (requested.wanted == 0 && backlog->visible + backlog->in_flight > 0)
        requested.wanted = item->desired > 0;       /* Keep the last task. */
    if (item->desired == 0 && backlog->visible > 0) /* Its alarms may have no data. */
        prefer(&recommendations->out,
               &(struct recommendation){.policy = policy, .wanted = 1, .backlog = backlog});
    recommendation = (struct recommendation){.policy = policy,
                                             .alarm = requested.alarm,
                                             .wanted = requested.wanted,
                                             .goes_on = requested.goes_on};
    if (requested.alarm && requested.wanted > item->desired)
        prefer(&recommendations->out, &recommendation);
    if (tracks && policy->configuration->disable_scale_in)
        return;
    if (requested.alarm && requested.wanted < item->desired)
        prefer(tracks ? &recommendations->in : &recommendations->steps_in, &recommendation);
    else if (tracks)
        recommendations->all_in = false;
}

/* A forecast scales out, and limits how far other policies scale in. */
static void evaluate_forecast(const struct evaluation *now, const struct scaled *item, size_t at,
                              struct recommendations *recommendations)
{
    const State__ScalingPolicy *policy = item->scaling->policies[at];
    struct policy_state *known = find_or_add_policy(now->memory, policy->id);
    struct recommendation recommendation = {.policy = policy};

    if (!now->metrics || !text_equals(policy->predictive->mode, PREDICTIVE_SCALES))
        return;
    if (now->now_ms >= known->forecast_due_ms) {
        known->floor = forecast_floor(now->metrics, item->scaling->resource_id, policy->predictive,
                                      now->wall_ms);
        known->forecast_due_ms = now->now_ms + FORECAST_EVERY_MS;
    }
    recommendation.wanted = known->floor;
    prefer(&recommendations->floor, &recommendation);
    if (recommendation.wanted > item->desired)
        prefer(&recommendations->out, &recommendation);
}

/* Choose the winning recommendation: scale out if any policy wants to, or else the smallest
 * reduction. */
static const struct recommendation *
choose(const struct scaled *item, struct recommendations *recommendations, uint64_t wall_ms)
{
    const Scaling__SuspendedState *suspended = item->scaling->suspended;

    if (recommendations->out.policy)
        return suspended && suspended->dynamic_scaling_out_suspended ? NULL : &recommendations->out;
    if (item->deploys || (suspended && suspended->dynamic_scaling_in_suspended))
        return NULL;
    if (recommendations->in.policy && recommendations->all_in &&
        wall_ms >= recommendations->after_ms)
        prefer(&recommendations->steps_in, &recommendations->in);
    return recommendations->steps_in.policy ? &recommendations->steps_in : NULL;
}

static char *cause_of(const struct recommendation *recommendation)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *config =
        recommendation->policy->configuration;
    const char *unit;

    if (recommendation->policy->predictive)
        return mem_format("policy %s: the forecast load needs %u tasks",
                          recommendation->policy->name, recommendation->wanted);
    if (recommendation->alarm)
        return mem_format(
            "monitor alarm %s in state %s triggered policy %s", recommendation->alarm->name,
            alarm_state_name(recommendation->alarm->state), recommendation->policy->name);
    if (recommendation->backlog && !recommendation->backlog->has_value)
        return mem_format("policy %s: messages wait, and the service has no task",
                          recommendation->policy->name);
    if (recommendation->backlog)
        return mem_format("policy %s: the backlog for a task is %.1f, and the target %.1f",
                          recommendation->policy->name, recommendation->value,
                          config->target_value);
    unit = follows_requests(recommendation->policy) ? "a minute" : "%";
    return mem_format("policy %s: %s is %.1f %s, and the target %.1f %s",
                      recommendation->policy->name, metric_of(recommendation->policy),
                      recommendation->value, unit, config->target_value, unit);
}

static Command__ScaleService *command_new(const struct scaled *item,
                                          const struct recommendation *recommendation, uint32_t to)
{
    Command__ScaleService *command = mem_new(Command__ScaleService);

    command__scale_service__init(command);
    command->service_seq = item->scaling->service_seq;
    command->from = item->desired;
    command->to = to;
    command->goes_on = recommendation->goes_on;
    command->cause = cause_of(recommendation);
    return command;
}

/* Return the change that the service's policies request, or NULL. The caller frees the result. */
static Command__ScaleService *decide(const struct evaluation *now, const struct scaled *item)
{
    const State__Scaling *scaling = item->scaling;
    struct recommendations recommendations = {.all_in = true};
    const struct recommendation *recommendation;
    uint32_t to;

    for (size_t i = 0; i < scaling->n_policies && i < LIMIT_SCALING_POLICIES; i++) {
        if (tracks_predefined_metric(scaling->policies[i]))
            evaluate_tracking(now, item, i, &recommendations);
        else if (scaling->policies[i]->predictive)
            evaluate_forecast(now, item, i, &recommendations);
        else if (item->backlogs[i].has_value)
            evaluate_backlog(now, item, i, &recommendations);
        else if (now->calls && follows_alarms(scaling->policies[i]))
            evaluate_alarms(now, item, i, &recommendations);
    }
    recommendation = choose(item, &recommendations, now->wall_ms);
    if (!recommendation)
        return NULL;
    to = recommendation->wanted < scaling->min_capacity ? scaling->min_capacity
                                                        : recommendation->wanted;
    to = to < recommendations.floor.wanted ? recommendations.floor.wanted : to;
    to = to > scaling->max_capacity ? scaling->max_capacity : to;
    if (to == item->desired || (recommendation == &recommendations.out && to < item->desired))
        return NULL;
    for (size_t i = 0; i < scaling->n_policies; i++)
        track_reset(&find_or_add_policy(now->memory, scaling->policies[i]->id)->track);
    return command_new(item, recommendation, to);
}

int scale_evaluate(struct scale_memory *memory, const struct track_rules *rules, struct env *env,
                   const struct scale_sources *sources, uint64_t now_ms, uint64_t wall_ms,
                   Command__ScaleService ***out, size_t *out_count, size_t *out_policies)
{
    struct service_scan service_scan = {.wall_ms = wall_ms, .warm_up_ms = rules->warm_up_ms};
    int r = measure(&service_scan, env, sources->usages, now_ms);
    const struct evaluation now = {
        memory, rules, sources->traffic, sources->metrics, service_scan.calls, now_ms, wall_ms};

    *out = mem_new_array(Command__ScaleService *, service_scan.count + 1);
    *out_count = *out_policies = 0;
    memory->round++;
    for (size_t i = 0; i < service_scan.count; i++) {
        Command__ScaleService *command = r == 0 ? decide(&now, &service_scan.items[i]) : NULL;

        if (command)
            (*out)[(*out_count)++] = command;
        *out_policies += service_scan.items[i].scaling->n_policies;
        state__scaling__free_unpacked(service_scan.items[i].scaling, NULL);
    }
    drop_deleted_policies(memory);
    alarm_calls_free(service_scan.calls);
    textmap_fini(&service_scan.groups);
    free(service_scan.items);
    return err_up(r);
}

/* ---- lifecycle */

struct scale_memory *scale_memory_new(void)
{
    return mem_new(struct scale_memory);
}

void scale_memory_free(struct scale_memory *memory)
{
    if (!memory)
        return;
    memory->round++;
    drop_deleted_policies(memory);
    textmap_fini(&memory->policies);
    free(memory);
}
