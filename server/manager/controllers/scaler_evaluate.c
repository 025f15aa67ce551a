#include "server/manager/controllers/scaler_evaluate.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/codec/message.h"
#include "proto/limits/scaling.h"
#include "proto/task/target_health.h"
#include "scheduler/view/textmap.h"
#include "server/api/autoscaling/followed_group.h"
#include "server/api/autoscaling/names.h"
#include "server/api/autoscaling/tables.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/render.h"
#include "server/manager/controllers/scaler_alarms.h"
#include "server/manager/controllers/scaler_backlog.h"
#include "server/manager/core/visibility.h"
#include "server/manager/remote/usage_internal.h"

#define GROUP_OF_SERVICES "service:"

enum {
    COOLDOWN_S = 300, /* Application Auto Scaling's default for ECS services. */
    GROUP_BYTES = 2 * LIMIT_NAME_CHARS + 16,
    UNITS = 1024, /* Of CPU, in a core. */
};

/* A policy, by the id in its ARN. */
struct remembered {
    struct track track;
    uint64_t look;              /* The last evaluation that saw it. */
    uint64_t received, idle_ms; /* Of its queues: the last count, and since when they are unused. */
    char id[];
};

struct scale_memory {
    struct textmap policies;
    uint64_t looks;
};

/* A scaled service: what the tables have, and what its workers measure. */
struct scaled {
    State__Scaling *scaling;
    char group[GROUP_BYTES]; /* "CLUSTER service:NAME" */
    uint32_t desired, running, pending;
    uint32_t serving; /* Running tasks of all deployments: they share the requests. */
    uint32_t cpu,
        memory; /* What each task reserves; 0: nothing. While tasks are replaced: the most. */
    bool deploys;
    uint64_t grace_ms; /* The service's healthCheckGracePeriodSeconds. */
    struct usages_rate rate;
    uint32_t tasks;
    struct followed_group groups[LIMIT_SCALING_POLICIES]; /* For each policy, */
    struct backlog backlogs[LIMIT_SCALING_POLICIES];      /* as are these. */
};

struct look {
    struct usages_walk walk;
    struct txn *txn;
    uint64_t wall_ms, warm_up_ms;
    struct scaled *items;
    size_t count, room;
    struct textmap groups;
    struct alarm_calls *calls; /* NULL: no policy follows alarms. */
};

/* ---- the tables */

struct reserving {
    struct txn *txn;
    struct scaled *out;
};

static int add_deployment(void *context, const State__Deployment *deployment)
{
    struct reserving *reserving = context;
    struct scaled *out = reserving->out;
    State__TaskDefinition *definition;
    int r;

    out->serving += deployment->running_count;
    out->pending += deployment->pending_count;
    r = table_task_definition(reserving->txn, deployment->family, deployment->revision,
                              &definition);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_ON;
    out->cpu = definition->cpu > out->cpu ? definition->cpu : out->cpu;
    out->memory = definition->memory > out->memory ? definition->memory : out->memory;
    state__task_definition__free_unpacked(definition, NULL);
    return WALK_ON;
}

static int read_tasks(struct txn *txn, const State__Service *service, struct scaled *out)
{
    struct reserving reserving = {txn, out};
    State__Deployment *primary;
    int r = table_deployment(txn, service->seq, service->primary_deployment_seq, &primary);

    if (r != 0)
        return r < 0 ? err_up(r) : 0; /* EXTERNAL. */
    out->deploys = primary->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS;
    out->running = primary->running_count;
    state__deployment__free_unpacked(primary, NULL);
    return err_up(table_deployments(txn, service->seq, add_deployment, &reserving));
}

static const char *metric_of(const State__ScalingPolicy *policy)
{
    return policy->configuration->predefined_metric_specification->predefined_metric_type;
}

static bool is_whole(const State__ScalingPolicy *policy)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *how = policy->configuration;

    return how && how->predefined_metric_specification && metric_of(policy) &&
           how->target_value > 0;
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

/* The service may have other target groups than when the policy was put. */
static int read_groups(struct txn *txn, const State__Scaling *scaling, struct scaled *out)
{
    for (size_t i = 0; i < scaling->n_policies && i < LIMIT_SCALING_POLICIES; i++) {
        const State__ScalingPolicy *policy = scaling->policies[i];
        int r = 0;

        if (is_whole(policy) && follows_requests(policy))
            r = followed_group_find(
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

static int add_scaled(void *context, const State__Scaling *scaling)
{
    struct look *look = context;
    struct scaling_resource parts;
    State__Service *service;
    struct scaled *item;
    int r;

    if (scaling->n_policies == 0 || !scaling_resource_parse(scaling->resource_id, &parts))
        return WALK_ON;
    r = table_service(look->txn, scaling->service_seq, &service);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_ON;
    if (look->count == look->room) {
        look->room = look->room ? 2 * look->room : 16;
        look->items = mem_resize(look->items, look->room, sizeof *look->items);
    }
    item = &look->items[look->count++];
    *item = (struct scaled){.scaling = (State__Scaling *)message_copy(&scaling->base),
                            .desired = service->desired_count};
    if (service->spec)
        item->grace_ms = (uint64_t)service->spec->health_check_grace_period_seconds * 1000;
    snprintf(item->group, sizeof item->group, "%s " GROUP_OF_SERVICES "%s", parts.cluster,
             parts.service);
    r = read_tasks(look->txn, service, item);
    if (r == 0)
        r = read_groups(look->txn, scaling, item);
    if (r == 0)
        r = read_backlogs(look->txn, &parts, item);
    state__service__free_unpacked(service, NULL);
    return r < 0 ? err_up(r) : WALK_ON;
}

static bool any_follows_alarms(const struct look *look)
{
    for (size_t i = 0; i < look->count; i++)
        for (size_t j = 0; j < look->items[i].scaling->n_policies; j++)
            if (follows_alarms(look->items[i].scaling->policies[j]))
                return true;
    return false;
}

static int read_tables(struct look *look)
{
    int r = table_scalings(look->txn, 0, add_scaled, look);

    return r < 0 || !any_follows_alarms(look) ? err_up(r)
                                              : err_up(alarm_calls_read(look->txn, &look->calls));
}

/* ---- what they use */

/* A task that starts uses much that says nothing of the service's load, and each task that was
 * added for it would ask for more. One that has become unhealthy counts: it may be overloaded. */
static bool warms_up(const struct look *look, const struct scaled *item,
                     const Worker__TaskUsage *task)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    char id[2 * USAGES_ID_BYTES + 1];
    State__HealthState targets;
    uint64_t seq;

    if (task->id.len != USAGES_ID_BYTES ||
        table_task_seq(look->txn, hex_put(task->id.data, task->id.len, id), &seq) != 0 ||
        table_task_status(look->txn, seq, &status) != 0)
        return false;
    targets = targets_health(status);
    return status->state < STATE__TASK_STATE__TASK_RUNNING ||
           look->wall_ms < status->started_ms + look->warm_up_ms ||
           status->health == STATE__HEALTH_STATE__HEALTH_UNKNOWN ||
           targets == STATE__HEALTH_STATE__HEALTH_UNKNOWN ||
           (targets == STATE__HEALTH_STATE__HEALTH_UNHEALTHY &&
            look->wall_ms < status->started_ms + item->grace_ms);
}

static void add_usage(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                      const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                      const struct usages_rate *rate)
{
    struct look *look = (struct look *)walk;
    char name[GROUP_BYTES];
    struct scaled *item;

    (void)worker;
    if (container || walk->is_new) /* What a new task uses is known the next time. */
        return;
    if ((size_t)snprintf(name, sizeof name, "%s %s", group->cluster, group->name) >= sizeof name)
        return;
    item = textmap_get(&look->groups, name);
    if (!item || warms_up(look, item, task))
        return;
    usages_add(&item->rate, rate);
    item->tasks++;
}

/* Read the tables and the workers' reports. */
static int measure(struct look *look, struct env *env, struct usages *usages, uint64_t now_ms)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    look->txn = txn;
    if (r == 0)
        r = read_tables(look);
    if (r < 0)
        return err_up(r);
    look->walk.now_ms = now_ms;
    look->walk.each = add_usage;
    for (size_t i = 0; i < look->count; i++)
        textmap_add(&look->groups, look->items[i].group, &look->items[i]);
    if (look->count > 0)
        usages_walk(usages, &look->walk);
    return 0;
}

/* False: there are no measurements, or no reservation. */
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

/* False: no node has counted yet, or nobody could have answered. */
static bool requests_of(const struct scaled *item, const struct followed_group *group,
                        struct group_traffic *traffic, uint64_t now_ms, struct track_load *out)
{
    double rate = 0, other = 0;
    bool is_measured = group->seq && group_traffic_rate(traffic, group->seq, now_ms, &rate);

    if (group->other && group_traffic_rate(traffic, group->other, now_ms, &other))
        is_measured = true;
    if (!is_measured || item->serving == 0)
        return false;
    rate += other;
    if (group->targets > item->serving) /* Others have their share. */
        rate *= (double)item->serving / group->targets;
    *out = (struct track_load){rate, item->serving, item->deploys};
    return true;
}

/* ---- what follows */

static struct remembered *remember(struct scale_memory *memory, const char *id)
{
    struct remembered *known = textmap_get(&memory->policies, id);

    if (!known) {
        known = mem_zeroed(1, sizeof *known + strlen(id) + 1);
        memcpy(known->id, id, strlen(id) + 1);
        textmap_add(&memory->policies, known->id, known);
    }
    known->look = memory->looks;
    return known;
}

static void forget_gone(struct scale_memory *memory)
{
    size_t at = 0;

    while (at < memory->policies.cap) {
        struct remembered *known =
            memory->policies.slots[at].key ? memory->policies.slots[at].value : NULL;

        if (!known || known->look == memory->looks) {
            at++;
            continue;
        }
        textmap_remove(&memory->policies, known->id); /* This may move another entry to `at`. */
        free(known);
    }
}

/* A count that a policy wants instead of the desired one. */
struct wish {
    const State__ScalingPolicy *by; /* NULL: nobody. */
    const State__Alarm *alarm;      /* That called it, or NULL. */
    uint32_t wanted;
    bool goes_on;
    double value;                  /* Without an alarm: of the metric. */
    const struct backlog *backlog; /* That it wants them for, or NULL. */
};

/* The largest wishes of a service's policies. Those that track a target scale in together. */
struct wishes {
    struct wish out, in, steps_in;
    bool all_in;       /* All that track a target and may scale in want fewer tasks. */
    uint64_t after_ms; /* The cooldown: no scaling in before. */
};

static void prefer(struct wish *best, const struct wish *wish)
{
    if (!best->by || wish->wanted > best->wanted)
        *best = *wish;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t cooled_ms(uint64_t since_ms, bool has, int32_t seconds)
{
    return since_ms ? since_ms + (has ? (uint64_t)seconds : (uint64_t)COOLDOWN_S) * 1000 : 0;
}

/* What the policies of one evaluation are decided by. */
struct evaluation {
    struct scale_memory *memory;
    const struct track_rules *rules;
    struct group_traffic *traffic;
    struct metrics *metrics;
    const struct alarm_calls *calls; /* NULL: no policy follows alarms. */
    uint64_t now_ms, wall_ms;
};

/* Add what a policy that tracks its target without alarms wants, also if that is no change. */
static void add_wish(const struct scaled *item, const struct wish *wish, struct wishes *wishes)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *how = wish->by->configuration;

    if (wish->wanted <= item->desired && how->disable_scale_in)
        return;
    wishes->all_in &= wish->wanted < item->desired;
    wishes->after_ms = later(
        wishes->after_ms,
        later(
            cooled_ms(item->scaling->out_ms, how->has_scale_out_cooldown, how->scale_out_cooldown),
            cooled_ms(item->scaling->in_ms, how->has_scale_in_cooldown, how->scale_in_cooldown)));
    if (wish->wanted != item->desired)
        prefer(wish->wanted > item->desired ? &wishes->out : &wishes->in, wish);
}

static void ask(const struct evaluation *now, const struct scaled *item, size_t at,
                struct wishes *wishes)
{
    const State__ScalingPolicy *policy = item->scaling->policies[at];
    const Scaling__TargetTrackingScalingPolicyConfiguration *how = policy->configuration;
    struct track *track = &remember(now->memory, policy->id)->track;
    struct track_load load;
    uint32_t wanted;

    if (follows_requests(policy)
            ? !requests_of(item, &item->groups[at], now->traffic, now->now_ms, &load)
            : !usage_of(item, policy, &load)) {
        track_forget(track);
        wishes->all_in = false;
        return;
    }
    track_note(track, now->rules, now->now_ms, &load, how->target_value);
    wanted = track_wanted(track, now->rules, now->now_ms, item->desired);
    add_wish(item, &(struct wish){.by = policy, .wanted = wanted, .value = load.sum / load.tasks},
             wishes);
}

/* Have its queues been empty and unused for as long as it takes to scale in? */
static bool stays_idle(const struct evaluation *now, const struct backlog *backlog,
                       struct remembered *known)
{
    if (backlog->visible + backlog->in_flight > 0 || backlog->value > 0)
        known->idle_ms = 0;
    else if (known->idle_ms == 0 || backlog->received != known->received)
        known->idle_ms = now->now_ms;
    known->received = backlog->received;
    return known->idle_ms != 0 && now->now_ms >= known->idle_ms + now->rules->in_after_ms;
}

/* The same of a policy whose backlog has a value. The first tasks come at once. Messages in flight
 * keep tasks, and add none that the policy does not ask for. */
static void ask_backlog(const struct evaluation *now, const struct scaled *item, size_t at,
                        struct wishes *wishes)
{
    const struct backlog *backlog = &item->backlogs[at];
    struct wish wish = {
        .by = item->scaling->policies[at], .value = backlog->value, .backlog = backlog};
    struct remembered *known = remember(now->memory, wish.by->id);
    double target = wish.by->configuration->target_value;
    double each = fmax(backlog->value, fmin(backlog->held_value, target));
    const struct track_load load = {each * backlog->tasks, backlog->tasks, item->deploys};

    track_note(&known->track, now->rules, now->now_ms, &load, target);
    if (stays_idle(now, backlog, known))
        wish.wanted = 0;
    else if (item->desired > 0)
        wish.wanted = track_wanted(&known->track, now->rules, now->now_ms, item->desired);
    else if (backlog->value > (backlog->visible > 0 ? 0 : target))
        wish.wanted = (uint32_t)fmin(ceil(backlog->value * backlog->tasks / target), INT32_MAX);
    add_wish(item, &wish, wishes);
}

/* The same of a policy that alarms call. */
static void ask_alarms(const struct evaluation *now, const struct scaled *item, size_t at,
                       struct wishes *wishes)
{
    const State__ScalingPolicy *policy = item->scaling->policies[at];
    const struct backlog *backlog = &item->backlogs[at];
    bool tracks = policy->configuration != NULL;
    struct alarm_wish asked;
    struct wish wish;

    alarm_calls_ask(now->calls, now->metrics, item->scaling, policy, item->desired, now->wall_ms,
                    &asked);
    if (asked.wanted == 0 && backlog->visible + backlog->in_flight > 0)
        asked.wanted = item->desired > 0;           /* The last task stays. */
    if (item->desired == 0 && backlog->visible > 0) /* Its alarms may have no data. */
        prefer(&wishes->out, &(struct wish){.by = policy, .wanted = 1, .backlog = backlog});
    wish = (struct wish){
        .by = policy, .alarm = asked.alarm, .wanted = asked.wanted, .goes_on = asked.goes_on};
    if (asked.alarm && asked.wanted > item->desired)
        prefer(&wishes->out, &wish);
    if (tracks && policy->configuration->disable_scale_in)
        return;
    if (asked.alarm && asked.wanted < item->desired)
        prefer(tracks ? &wishes->in : &wishes->steps_in, &wish);
    else if (tracks)
        wishes->all_in = false;
}

/* The wish that counts: more tasks if anybody wants them, and otherwise the fewest cut. */
static const struct wish *choose(const struct scaled *item, struct wishes *wishes, uint64_t wall_ms)
{
    const Scaling__SuspendedState *suspended = item->scaling->suspended;

    if (wishes->out.by)
        return suspended && suspended->dynamic_scaling_out_suspended ? NULL : &wishes->out;
    if (item->deploys || (suspended && suspended->dynamic_scaling_in_suspended))
        return NULL;
    if (wishes->in.by && wishes->all_in && wall_ms >= wishes->after_ms)
        prefer(&wishes->steps_in, &wishes->in);
    return wishes->steps_in.by ? &wishes->steps_in : NULL;
}

static char *cause_of(const struct wish *wish)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *how = wish->by->configuration;
    const char *unit;

    if (wish->alarm)
        return mem_format("monitor alarm %s in state %s triggered policy %s", wish->alarm->name,
                          alarm_state_name(wish->alarm->state), wish->by->name);
    if (wish->backlog && !wish->backlog->has_value)
        return mem_format("policy %s: messages wait, and the service has no task", wish->by->name);
    if (wish->backlog)
        return mem_format("policy %s: the backlog for a task is %.1f, and the target %.1f",
                          wish->by->name, wish->value, how->target_value);
    unit = follows_requests(wish->by) ? "a minute" : "%";
    return mem_format("policy %s: %s is %.1f %s, and the target %.1f %s", wish->by->name,
                      metric_of(wish->by), wish->value, unit, how->target_value, unit);
}

static Command__ScaleService *command_new(const struct scaled *item, const struct wish *wish,
                                          uint32_t to)
{
    Command__ScaleService *command = mem_new(Command__ScaleService);

    command__scale_service__init(command);
    command->service_seq = item->scaling->service_seq;
    command->from = item->desired;
    command->to = to;
    command->goes_on = wish->goes_on;
    command->cause = cause_of(wish);
    return command;
}

/* The change that the service's policies ask for, or NULL. Gives. */
static Command__ScaleService *decide(const struct evaluation *now, const struct scaled *item)
{
    const State__Scaling *scaling = item->scaling;
    struct wishes wishes = {.all_in = true};
    const struct wish *wish;
    uint32_t to;

    for (size_t i = 0; i < scaling->n_policies && i < LIMIT_SCALING_POLICIES; i++) {
        if (is_whole(scaling->policies[i]))
            ask(now, item, i, &wishes);
        else if (item->backlogs[i].has_value)
            ask_backlog(now, item, i, &wishes);
        else if (now->calls && follows_alarms(scaling->policies[i]))
            ask_alarms(now, item, i, &wishes);
    }
    wish = choose(item, &wishes, now->wall_ms);
    if (!wish)
        return NULL;
    to = wish->wanted < scaling->min_capacity ? scaling->min_capacity : wish->wanted;
    to = to > scaling->max_capacity ? scaling->max_capacity : to;
    if (to == item->desired || (wish == &wishes.out && to < item->desired))
        return NULL;
    for (size_t i = 0; i < scaling->n_policies; i++)
        track_forget(&remember(now->memory, scaling->policies[i]->id)->track);
    return command_new(item, wish, to);
}

int scale_look(struct scale_memory *memory, const struct track_rules *rules, struct env *env,
               const struct scale_sources *sources, uint64_t now_ms, uint64_t wall_ms,
               Command__ScaleService ***out, size_t *out_count, size_t *out_policies)
{
    struct look look = {.wall_ms = wall_ms, .warm_up_ms = rules->warm_up_ms};
    int r = measure(&look, env, sources->usages, now_ms);
    const struct evaluation now = {memory,     rules,  sources->traffic, sources->metrics,
                                   look.calls, now_ms, wall_ms};

    *out = mem_new_array(Command__ScaleService *, look.count + 1);
    *out_count = *out_policies = 0;
    memory->looks++;
    for (size_t i = 0; i < look.count; i++) {
        Command__ScaleService *command = r == 0 ? decide(&now, &look.items[i]) : NULL;

        if (command)
            (*out)[(*out_count)++] = command;
        *out_policies += look.items[i].scaling->n_policies;
        state__scaling__free_unpacked(look.items[i].scaling, NULL);
    }
    forget_gone(memory);
    alarm_calls_free(look.calls);
    textmap_fini(&look.groups);
    free(look.items);
    return err_up(r);
}

/* ---- life */

struct scale_memory *scale_memory_new(void)
{
    return mem_new(struct scale_memory);
}

void scale_memory_free(struct scale_memory *memory)
{
    if (!memory)
        return;
    memory->looks++;
    forget_gone(memory);
    textmap_fini(&memory->policies);
    free(memory);
}
