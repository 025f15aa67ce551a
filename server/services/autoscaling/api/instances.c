/*
 * The life of an instance: its worker registers and joins, its termination drains the worker, and
 * after its machine is removed the worker is deregistered. Each step is recorded as an activity.
 */
#include "server/api/ecs/instance/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/group/worker_targets.h"
#include "server/api/elbv2/task_targets.h"
#include "server/api/kit/peek.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/network/worker_groups.h"
#include "server/model/task/attributes.h"
#include "server/services/autoscaling/api/apply.h"

enum {
    ACTIVITIES_KEPT = 20,
    INSTANCES_MAX = 2 * ASG_SIZE_MAX, /* Each instance and its replacement. */
    STRAGGLER_MS = 30 * 1000,         /* A failed command may have started some machines. */
};

/* Free an item of a repeated message field, and close the gap. */
static void remove_item(void *list, size_t *count, size_t at)
{
    ProtobufCMessage **items = list;

    message_free(items[at]);
    memmove(items + at, items + at + 1, (--*count - at) * sizeof *items);
}

/* Return the index of the worker's instance, or n_instances. */
static size_t index_of(const Fleet__Group *group, uint64_t worker_seq)
{
    size_t at = 0;

    while (at < group->n_instances && group->instances[at]->worker_seq != worker_seq)
        at++;
    return at;
}

/* ---- activities */

static Asg__Activity *start_activity(struct apply *a, Fleet__Group *group, const char *description,
                                     const char *cause)
{
    Asg__Activity *activity = (Asg__Activity *)message_new(&asg__activity__descriptor);

    activity->activity_id = apply_uuid(a, 0, ++group->activity_count);
    activity->auto_scaling_group_name = mem_string(group->name);
    activity->description = mem_string(description);
    activity->cause = mem_format("%.*s", TEXT_REASON_BYTES, cause);
    activity->status_code = mem_string("InProgress");
    SET_TIME(activity, start_time, a->now_ms);
    SET(activity, progress, 0);
    if (group->n_activities == ACTIVITIES_KEPT)
        remove_item(group->activities, &group->n_activities, 0);
    ADD(group, activities, activity);
    return activity;
}

/* `failure` is NULL on success. */
static void end_activity(Asg__Activity *activity, const char *failure)
{
    message_set_text(&activity->status_code, mem_string(failure ? "Failed" : "Successful"));
    message_set_text(&activity->status_message, mem_string(failure));
    text_cut(activity->status_message, TEXT_REASON_BYTES);
    activity->progress = 100;
}

/* ---- effects on workers and target groups */

/* *out is NULL unless the worker is registered in the group's pool. */
static int load_member(struct apply *a, const Fleet__Group *group, uint64_t seq,
                       struct loaded **out)
{
    int r = load_worker(a, seq, out);

    if (r != 0 || (*out)->worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE ||
        !text_equals((*out)->worker->capacity_provider, group->name))
        *out = NULL;
    return r < 0 ? err_up(r) : 0;
}

/* With "", the worker has the groups of its own flag again. */
static void set_security_groups(struct loaded *loaded, const char *ids)
{
    State__Worker *worker = loaded->worker;
    Ecs__Attribute *attribute;

    loaded->changed = true;
    for (size_t i = worker->n_put_attributes; i-- > 0;)
        if (text_equals(worker->put_attributes[i]->name, WORKER_GROUPS_ATTRIBUTE))
            remove_item(worker->put_attributes, &worker->n_put_attributes, i);
    if (!*ids)
        return;
    attribute = (Ecs__Attribute *)message_new(&ecs__attribute__descriptor);
    attribute->name = mem_string(WORKER_GROUPS_ATTRIBUTE);
    attribute->value = mem_string(ids);
    ADD(worker, put_attributes, attribute);
}

int asg_set_targets(struct apply *a, const char *target_group_arn,
                    Fleet__Instance *const *instances, size_t count, bool is_registered)
{
    struct worker_target *targets = mem_new_array(struct worker_target, count + 1);
    size_t used = 0;
    int r;

    for (size_t i = 0; i < count; i++)
        if (!instances[i]->terminating_ms)
            targets[used++] = (struct worker_target){instances[i]->name, instances[i]->worker_seq};
    r = worker_targets_set(a, target_group_arn, targets, used, is_registered);
    free(targets);
    return err_up(r);
}

static int set_all_targets(struct apply *a, const Fleet__Group *group,
                           Fleet__Instance *const *instances, size_t count, bool is_registered)
{
    int r = 0;

    for (size_t i = 0; i < group->spec->n_target_group_arns && r == 0; i++)
        r = asg_set_targets(a, group->spec->target_group_arns[i], instances, count, is_registered);
    return err_up(r);
}

/* ---- termination */

static int terminate(struct apply *a, Fleet__Group *group, Fleet__Instance *instance,
                     const char *cause)
{
    const char *description = apply_text(a, "Terminating instance: %s", instance->name);
    uint64_t deadline_ms = a->now_ms + ASG_DRAIN_MS;
    struct loaded *loaded = NULL;
    int r;

    if (instance->terminating_ms)
        return 0;
    r = set_all_targets(a, group, &instance, 1, false);
    instance->terminating_ms = a->now_ms;
    text_set(&instance->activity_id, start_activity(a, group, description, cause)->activity_id);
    if (r == 0)
        r = load_member(a, group, instance->worker_seq, &loaded);
    if (loaded)
        r = worker_set_status(a, loaded, STATE__WORKER_STATUS__WORKER_DRAINING);
    if (r < 0 || !loaded || loaded->worker->reclaimed)
        return err_up(r);
    loaded->worker->drain_deadline_ms = deadline_ms;
    loaded->changed = true;
    return err_up(task_targets_shorten_drain(a, loaded->seq, deadline_ms));
}

static int remove_instance(struct apply *a, Fleet__Group *group, uint64_t worker_seq)
{
    size_t at = index_of(group, worker_seq);
    struct loaded *loaded;
    int r;

    if (at == group->n_instances || !group->instances[at]->terminating_ms)
        return 0;
    for (size_t i = 0; i < group->n_activities; i++)
        if (text_equals(group->activities[i]->activity_id, group->instances[at]->activity_id))
            end_activity(group->activities[i], NULL);
    remove_item(group->instances, &group->n_instances, at);
    r = load_member(a, group, worker_seq, &loaded);
    if (!loaded)
        return err_up(r);
    if (*group->launch->security_groups)
        set_security_groups(loaded, "");
    r = worker_deregister(a, loaded);
    return err_up(r < 0 ? r : worker_lose_all(a, loaded, "The instance was terminated."));
}

int asg_terminate_requested(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__TerminateInstanceInAutoScalingGroupRequest *request = message;
    Asg__TerminateInstanceInAutoScalingGroupResponse response =
        ASG__TERMINATE_INSTANCE_IN_AUTO_SCALING_GROUP_RESPONSE__INIT;
    Fleet__Instance *instance = asg_instance_named(group, request->instance_id);
    int r;

    if (instance->terminating_ms)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "The instance %s is already terminating.", instance->name);
    if (request->should_decrement_desired_capacity &&
        --group->spec->desired_capacity < group->spec->min_size)
        return asg_refuse(a,
                          "Terminating the instance without replacement would violate the group's "
                          "min size of %d.",
                          group->spec->min_size);
    r = terminate(a, group, instance, "A user requested it.");
    response.activity = group->activities[group->n_activities - 1];
    apply_answer(a, &response.base);
    return err_up(r);
}

int asg_protect(struct apply *a, Fleet__Group *group, const void *message)
{
    const Asg__SetInstanceProtectionRequest *request = message;
    bool has_any = false;

    for (size_t i = 0; i < request->n_instance_ids; i++) {
        Fleet__Instance *instance = asg_instance_named(group, request->instance_ids[i]);

        /* Terraform unprotects all instances while they are being removed, and does not retry. So
         * one that is gone must not leave the others protected. */
        bool is_required =
            request->protected_from_scale_in || (!has_any && i + 1 == request->n_instance_ids);

        if (!instance && is_required)
            return asg_refuse(a, "The instance %.64s is not part of Auto Scaling group %s.",
                              request->instance_ids[i], group->name);
        if (instance)
            instance->is_protected = request->protected_from_scale_in;
        has_any |= instance != NULL;
    }
    return 0;
}

/* ---- joining */

/* The activity states what the template requests but the instance does not get. */
static void record_launch(struct apply *a, Fleet__Group *group, const char *name,
                          const State__Worker *worker)
{
    bool is_unguarded =
        *group->launch->security_groups && !attribute_find(worker, SECURITY_GROUPS_ATTRIBUTE);
    const char *cause = apply_text(
        a, "Its worker has registered. Cais has not run user data, and has not attached disks.%s",
        is_unguarded ? " The worker cannot filter traffic, so its security groups are not enforced."
                     : "");

    end_activity(
        start_activity(a, group, apply_text(a, "Launching a new instance: %s", name), cause), NULL);
}

static int join(struct apply *a, Fleet__Group *group, uint64_t worker_seq)
{
    Fleet__Instance *instance, *former;
    struct loaded *loaded;
    const char *name;
    int r = load_member(a, group, worker_seq, &loaded);

    if (!loaded || group->n_instances >= INSTANCES_MAX)
        return err_up(r);
    /* A worker chooses its own name, which becomes an argument of the capacity command. */
    name = name_is_valid(loaded->worker->name) ? loaded->worker->name : loaded->worker->id;
    former = asg_instance_named(group, name);
    if (former)
        r = terminate(a, group, former, "Another worker has registered with its name.");
    instance = (Fleet__Instance *)message_new(&fleet__instance__descriptor);
    instance->worker_seq = worker_seq;
    instance->name = mem_string(name);
    instance->zone = mem_string(loaded->worker->zone);
    instance->cluster = mem_string(group->launch->cluster);
    instance->joined_ms = a->now_ms;
    /* A machine that arrives after its group was emptied must not block the deletion. */
    instance->is_protected =
        group->spec->new_instances_protected_from_scale_in && group->spec->max_size > 0;
    ADD(group, instances, instance);
    if (*group->launch->security_groups)
        set_security_groups(loaded, group->launch->security_groups);
    if (group->launching > 0 && --group->launching == 0)
        group->launch_deadline_ms = 0;
    record_launch(a, group, name, loaded->worker);
    return err_up(r);
}

int asg_on_registration(struct apply *a, uint64_t worker_seq, const char *pool, const char *cluster)
{
    scope(asg_free) Fleet__Group *group = NULL;
    size_t at;
    int r = table_get(a->txn, &asg_table, key_text(pool), &group);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    at = index_of(group, worker_seq);
    if (at < group->n_instances || !text_equals(cluster, group->launch->cluster))
        return 0;
    r = join(a, group, worker_seq);
    if (r == 0 && at < group->n_instances && !asg_is_suspended(group, "AddToLoadBalancer"))
        r = set_all_targets(a, group, &group->instances[at], 1, true);
    return err_up(r < 0 ? r : asg_store(a, group));
}

struct adoption {
    struct apply *a;
    Fleet__Group *group;
};

static int adopt(void *context, struct txn *txn, uint64_t seq)
{
    const struct adoption *adoption = context;
    bool is_in_pool;
    int r = table_peek_equals(txn, &worker_table, seq, "capacity_provider", adoption->group->name,
                              &is_in_pool);

    return err_up(r == 0 && is_in_pool ? join(adoption->a, adoption->group, seq) : r);
}

int asg_adopt_workers(struct apply *a, Fleet__Group *group)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster_by_name(a->txn, group->launch->cluster, &cluster);

    if (r == 0)
        r = table_workers(a->txn, cluster->seq, 0, adopt, &(struct adoption){a, group});
    return err_up(r < 0 ? r
                        : set_all_targets(a, group, group->instances, group->n_instances, true));
}

/* ---- DeleteCluster */

/* Add the number of the provider's instances in the cluster to *count, or if it is NULL, deregister
 * their workers. */
static int visit_provider(struct apply *a, uint64_t cluster_seq, const char *provider,
                          size_t *count)
{
    scope(asg_free) Fleet__Group *group = NULL;
    scope(text_free) char *pool = NULL;
    int r = table_provider_pool(a->txn, provider, &pool);

    if (r == 0)
        r = table_get(a->txn, &asg_table, key_text(pool), &group);
    for (size_t i = 0; r == 0 && i < group->n_instances; i++) {
        struct loaded *loaded;

        r = load_member(a, group, group->instances[i]->worker_seq, &loaded);
        if (!loaded || loaded->worker->cluster_seq != cluster_seq)
            continue;
        if (count)
            ++*count;
        else
            r = worker_deregister(a, loaded);
    }
    return r < 0 ? err_up(r) : 0;
}

int asg_release_cluster(struct apply *a, const State__Cluster *cluster, size_t worker_count)
{
    char *const *providers = cluster->capacity_providers;
    size_t count = 0;
    int r = 0;

    for (size_t i = 0; i < cluster->n_capacity_providers && r == 0; i++)
        if (!text_in_array(providers[i], providers, i))
            r = visit_provider(a, cluster->seq, providers[i], &count);
    for (size_t i = 0; i < cluster->n_capacity_providers && r == 0 && count == worker_count; i++)
        r = visit_provider(a, cluster->seq, providers[i], NULL);
    return err_up(r);
}

/* ---- the leader's steps */

static int check_step(struct apply *a, const Fleet__Group *group, const Fleet__Step *step)
{
    bool is_valid = !step->revision || step->revision == group->revision;
    int r = 0;

    if (step->resizes && (step->desired < (uint32_t)group->spec->min_size ||
                          step->desired > (uint32_t)group->spec->max_size))
        is_valid = false;
    for (size_t i = 0; i < step->n_terminate && is_valid && r == 0; i++) {
        struct loaded *loaded = NULL;

        is_valid = index_of(group, step->terminate[i]) < group->n_instances;
        if (is_valid && step->resizes)
            r = load_member(a, group, step->terminate[i], &loaded);
        if (loaded)
            r = worker_is_idle(a->txn, loaded->worker, &is_valid);
    }
    return r == 0 && !is_valid ? asg_refuse(a, "The group has changed.") : err_up(r);
}

int asg_step(struct apply *a, Fleet__Group *group, const void *message)
{
    const Fleet__Step *step = message;
    int r = check_step(a, group, step);

    for (size_t i = 0; i < step->n_terminate && r == 0; i++)
        r = terminate(a, group, group->instances[index_of(group, step->terminate[i])], step->cause);
    if (r != 0)
        return out_up(r);
    if (step->resizes)
        group->spec->desired_capacity = (int32_t)step->desired;
    if (step->launch) {
        message_free(&group->launch->base);
        group->launch = (Fleet__Launch *)message_copy(&step->launch->base);
        group->launching = step->launching;
        group->launch_deadline_ms = a->now_ms + ASG_ARRIVAL_MS;
    }
    if (*step->failure) {
        end_activity(start_activity(a, group, "Launching a new instance",
                                    "The group has fewer instances than desired."),
                     step->failure);
        group->launching = 0;
        if (group->launch_deadline_ms > a->now_ms + STRAGGLER_MS)
            group->launch_deadline_ms = a->now_ms + STRAGGLER_MS;
        if (group->standalone && asg_size(group) == 0) { /* EC2 does not try again. */
            text_set(&group->failure, group->activities[group->n_activities - 1]->status_message);
            asg_mark_deleted(group);
        }
    }
    return err_up(remove_instance(a, group, step->removed));
}
