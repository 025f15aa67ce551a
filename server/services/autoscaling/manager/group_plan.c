#include "server/services/autoscaling/manager/group_plan.h"

#include <sys/param.h>

#include "server/api/volumes/policy.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/capacity/capacity_machines.h"

enum { STOP_MS = 3 * 60 * 1000 }; /* Time for tasks to exit after the drain's deadline. */

/* ---- reading */

static int read_member(struct txn *txn, const struct group_view *view, struct group_member *member)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    struct pool_machine machine = {0};
    int r = asg_instance_status(txn, view->group, member->instance, &member->status);

    if (r < 0 || !member->status.is_registered)
        return err_up(r);
    r = table_worker(txn, member->instance->worker_seq, &worker);
    if (r == 0)
        r = capacity_machine_describe(txn, worker, view->wall_ms, &machine);
    if (r == 0)
        r = policy_holds_on_worker(txn, worker, &member->holds_volume);
    member->is_ready = machine.state == MACHINE_READY;
    member->is_spare = machine.is_spare;
    return err_up(r);
}

int group_view_read(struct env *env, const char *name, struct group_view *view)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = table_get(txn, &asg_table, key_text(name), &view->group);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    view->members = mem_new_array(struct group_member, view->group->n_instances + 1);
    for (size_t i = 0; i < view->group->n_instances && r == 0; i++) {
        view->members[i].instance = view->group->instances[i];
        r = read_member(txn, view, &view->members[i]);
    }
    return err_up(r);
}

void group_view_fini(struct group_view *view)
{
    asg_free(view->group);
    free(view->members);
}

bool group_member_is_drained(const struct group_member *member, uint64_t wall_ms)
{
    uint64_t since_ms = member->instance->terminating_ms;

    return since_ms && (!member->status.is_healthy || !member->status.has_tasks ||
                        wall_ms >= since_ms + ASG_DRAIN_MS + STOP_MS);
}

static bool has_elapsed(const struct group_view *view, uint64_t since_ms, int32_t seconds)
{
    return view->wall_ms >= since_ms + (uint64_t)seconds * 1000;
}

/* ---- termination */

/* Return why the instance must go whatever the group's size is, or NULL. */
static const char *required_cause(const struct group_view *view, const struct group_member *member)
{
    const Fleet__Group *group = view->group;

    if (group->is_deleted)
        return "The group is being deleted.";
    if (asg_is_suspended(group, "HealthCheck") || asg_is_suspended(group, "ReplaceUnhealthy"))
        return NULL;
    if (!member->status.is_registered)
        return "Its worker was deregistered, or has left the pool.";
    if (!member->status.is_healthy && !member->holds_volume &&
        view->wall_ms >= member->status.silent_ms + view->in_after_ms &&
        has_elapsed(view, member->instance->joined_ms, group->spec->health_check_grace_period))
        return "Its worker is lost.";
    return NULL;
}

static bool may_scale_in(const struct group_member *member)
{
    return !member->instance->terminating_ms && !member->instance->is_protected &&
           !member->holds_volume;
}

/* The instance with the highest score goes first: unhealthy, in the largest zone, then idle. */
static size_t scale_in_score(const Fleet__Group *group, const struct group_member *member,
                             bool prefers_idle)
{
    size_t in_zone = 0;

    if (!member->status.is_healthy)
        return SIZE_MAX;
    for (size_t i = 0; i < group->n_instances; i++)
        in_zone += !group->instances[i]->terminating_ms &&
                   text_equals(group->instances[i]->zone, member->instance->zone);
    return 2 * in_zone + (prefers_idle && member->is_spare);
}

static const struct group_member *choose_surplus(const struct group_view *view)
{
    const char *policy = view->group->spec->termination_policies[0];
    bool prefers_new = text_equals(policy, "NewestInstance");
    bool prefers_idle = !prefers_new && !text_starts_with(policy, "Oldest");
    const struct group_member *chosen = NULL;
    size_t best = 0;

    for (size_t i = 0, count = view->group->n_instances; i < count; i++) {
        const struct group_member *member = &view->members[prefers_new ? count - 1 - i : i];
        size_t score = may_scale_in(member) ? scale_in_score(view->group, member, prefers_idle) : 0;

        if (score > best) {
            best = score;
            chosen = member;
        }
    }
    return chosen;
}

/* Instances expire one at a time, and only while the group is complete and healthy. */
static const struct group_member *choose_expired(const struct group_view *view)
{
    const Fleet__Group *group = view->group;
    int32_t lifetime_s = group->spec->max_instance_lifetime;
    const struct group_member *chosen = NULL;

    if (!lifetime_s || group->n_instances != (size_t)group->spec->desired_capacity ||
        asg_is_suspended(group, "Launch"))
        return NULL;
    for (size_t i = 0; i < group->n_instances; i++) {
        const struct group_member *member = &view->members[i];

        if (member->instance->terminating_ms || !member->status.is_healthy)
            return NULL;
        if (!chosen && may_scale_in(member) &&
            has_elapsed(view, member->instance->joined_ms, lifetime_s))
            chosen = member;
    }
    return chosen;
}

static bool terminate(Fleet__Step *step, const struct group_member *member, const char *cause)
{
    if (!member || !cause || member->instance->terminating_ms)
        return false;
    ADD(step, terminate, member->instance->worker_seq);
    message_set_text(&step->cause, mem_string(cause));
    return true;
}

bool group_plan_termination(const struct group_view *view, Fleet__Step *step)
{
    const Fleet__Group *group = view->group;

    if (asg_is_suspended(group, "Terminate") && !group->is_deleted)
        return false;
    for (size_t i = 0; i < group->n_instances; i++)
        if (terminate(step, &view->members[i], required_cause(view, &view->members[i])))
            return true;
    if (asg_size(group) > (size_t)group->spec->desired_capacity)
        return terminate(step, choose_surplus(view), "The group has more instances than desired.");
    return terminate(step, choose_expired(view), "It has reached MaxInstanceLifetime.");
}

/* ---- managed scaling */

/* The group itself replaces lost machines and removes drained ones, so managed scaling sees them as
 * unavailable. */
static struct pool_machine machine_of(const struct group_view *view,
                                      const struct group_member *member,
                                      const struct managed_pool *pool)
{
    const Fleet__Instance *instance = member->instance;
    bool is_ready = member->is_ready && text_equals(instance->cluster, pool->cluster);

    return (struct pool_machine){
        .state = is_ready ? MACHINE_READY : MACHINE_UNAVAILABLE,
        .age_ms = view->wall_ms > instance->joined_ms ? view->wall_ms - instance->joined_ms : 0,
        .zone = instance->zone,
        .is_spare = member->is_spare && (!instance->is_protected || pool->manages_protection),
    };
}

/* Terminate the machines that the pool does not need and stop requesting more, as far as MinSize
 * allows. */
static void scale_in(const struct group_view *view, const struct pool *pool, Fleet__Step *step)
{
    const Fleet__Group *group = view->group;
    uint32_t size = (uint32_t)asg_size(group);

    if (asg_is_suspended(group, "Terminate") ||
        !has_elapsed(view, group->resized_ms, group->spec->default_cooldown))
        return;
    for (size_t i = 0; i < pool->machine_count && size > (uint32_t)group->spec->min_size; i++)
        if (pool->machines[i].action == MACHINE_DRAIN)
            size -= terminate(step, &view->members[i], "Managed scaling does not need it.");
    if (size < (uint32_t)group->spec->min_size)
        size = (uint32_t)group->spec->min_size;
    if (size < step->desired)
        step->desired = size;
}

bool group_plan_resize(const struct group_view *view, const struct managed_pool *managed,
                       struct pool_memory *memory, uint64_t now_ms, Fleet__Step *step)
{
    const Fleet__Group *group = view->group;
    uint32_t desired = (uint32_t)group->spec->desired_capacity,
             max = (uint32_t)group->spec->max_size;
    struct pool pool = {.rules = managed->rules,
                        .in_after_ms = view->in_after_ms,
                        .needed = managed->reservation.needed,
                        .machines = mem_new_array(struct pool_machine, group->n_instances + 1),
                        .machine_count = group->n_instances};
    uint32_t ready = 0, size = (uint32_t)asg_size(group);

    for (size_t i = 0; i < group->n_instances; i++) {
        pool.machines[i] = machine_of(view, &view->members[i], managed);
        ready += pool.machines[i].state == MACHINE_READY;
    }
    step->desired = desired;
    /* Ignore a reservation that counted other machines, or predates a client's change. */
    if (ready == managed->reservation.machines && managed->resized_ms == group->resized_ms &&
        !asg_is_suspended(group, "AlarmNotification")) {
        uint32_t total = pool_decide(&pool, memory, now_ms);

        if (total > 0 && size >= desired)
            step->desired = MIN(size + total - (uint32_t)pool.machine_count, max);
        else if (ready >= pool_count_wanted(&pool))
            scale_in(view, &pool, step);
    }
    free(pool.machines);
    step->resizes = step->desired != desired || step->n_terminate > 0;
    return step->resizes;
}
