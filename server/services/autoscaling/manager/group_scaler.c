#include "server/services/autoscaling/manager/group_scaler.h"

#include "server/api/operation.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/services/autoscaling/api/launch.h"
#include "server/services/autoscaling/manager/group_plan.h"
#include "server/system/log.h"

enum { TURN_MS = 2000 }; /* Then the next group gets its turn. */

struct known {
    struct list link;
    char *name;
    bool is_seen;     /* Seen in the current run. */
    bool has_ordered; /* This leader has run `grow`. */
    uint64_t resized_ms;
    uint64_t failed_seq; /* The worker whose removal failed last. */
    struct pool_memory memory;
    struct capacity_backoff grow, remove;
};

/* One evaluation of a group, which results in at most one step. */
struct evaluation {
    struct group_scaler *scaler;
    struct known *known;
    struct group_view view;
    Fleet__Step *step;
};

static void evaluation_fini_scoped(struct evaluation *e)
{
    group_view_fini(&e->view);
    message_free(&e->step->base);
}

/* ---- steps. Each function returns whether it has changed the group. */

/* A decision depends on the group's revision. A report of what has happened has the revision 0. */
static bool submit(const struct evaluation *e, Fleet__Step step, uint64_t revision)
{
    /* Clients cannot call it, and it is not forwarded to another manager. */
    static const struct operation operation = {.name = "StepScalingGroup",
                                               .request = &fleet__step__descriptor,
                                               .kind = OPERATION_CHANGES,
                                               .build = command_wrap_request};

    step.group = e->known->name;
    step.revision = revision;
    return controller_call(e->scaler->controller, &operation, &step.base);
}

static bool report_failure(const struct evaluation *e, const char *failure)
{
    Fleet__Step step = FLEET__STEP__INIT;

    step.failure = (char *)failure;
    return submit(e, step, 0);
}

/* Return false if the machine now runs another worker, or serves another pool. */
static bool owns_machine(const Fleet__Group *group, const struct group_member *member)
{
    return !member->status.has_moved &&
           asg_instance_named(group, member->instance->name) == member->instance;
}

static bool remove_machine(const struct evaluation *e, const struct group_member *member)
{
    const Fleet__Instance *instance = member->instance;
    const struct capacity_order order = {"remove", instance->cluster, e->known->name,
                                         .argument = instance->name};
    Fleet__Step step = FLEET__STEP__INIT;

    if (e->scaler->command->line && owns_machine(e->view.group, member) &&
        !capacity_command_run(e->scaler->command, &order, &e->known->remove)) {
        e->known->failed_seq = instance->worker_seq;
        return false;
    }
    step.removed = instance->worker_seq;
    return submit(e, step, 0);
}

/* Start after the machine that failed last, so that it does not block the others. */
static bool remove_drained(const struct evaluation *e)
{
    size_t count = e->view.group->n_instances, first = 0;

    for (size_t i = 0; i < count; i++)
        if (e->view.members[i].instance->worker_seq == e->known->failed_seq)
            first = i + 1;
    for (size_t i = 0; i < count && core_loop_now_ms() >= e->known->remove.until_ms; i++)
        if (group_member_is_drained(&e->view.members[(first + i) % count], e->view.wall_ms))
            return remove_machine(e, &e->view.members[(first + i) % count]);
    return false;
}

/* Update group->launch. `check` gets the reason if no machine can be launched. */
static int prepare_launch(const struct group_scaler *scaler, Fleet__Group *group,
                          struct check *check)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(scaler->controller->host.env, &txn);

    if (r == 0)
        r = asg_resolve_launch(txn, group, check);
    if (r == 0)
        r = table_cluster_by_name(txn, group->launch->cluster, &cluster);
    if (r < 0)
        return err_up(r);
    if (!cluster || cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        check_parameter(check, "The cluster " QUOTED " does not exist.", group->launch->cluster);
    if (group->launch->encrypted && !scaler->is_lab)
        check_parameter(
            check, "Ebs.Encrypted is not supported outside a lab, because Cais does not create the "
                   "machines' disks. Encrypt them yourself, and remove the setting.");
    if (!scaler->command->line)
        check_parameter(check, "The managers have no --capacity-command, and so cannot start "
                               "machines. In a lab, use --spare-workers.");
    return 0;
}

/* Run `grow` for `missing` more machines. The caller frees *out_problem. */
static bool order_machines(const struct evaluation *e, size_t missing, char **out_problem)
{
    const Fleet__Group *group = e->view.group;
    scope(text_free) char *type =
        mem_format("CAPACITY_INSTANCE_TYPE=%s", group->launch->instance_type);
    scope(text_free) char *image = mem_format("CAPACITY_IMAGE_ID=%s", group->launch->image_id);
    scope(buffer_fini) struct buffer zones = {0};
    scope(text_free) char *count = NULL;
    const char *encrypted = group->launch->encrypted ? "CAPACITY_ENCRYPTED=true" : NULL;
    size_t total = missing;

    for (size_t i = 0; i < group->spec->n_availability_zones; i++)
        buffer_append_format(&zones, "%s%s",
                             i ? "," : "CAPACITY_ZONES=", group->spec->availability_zones[i]);
    for (size_t i = 0; i < group->n_instances; i++)
        total += owns_machine(group, &e->view.members[i]) &&
                 text_equals(group->instances[i]->cluster, group->launch->cluster);
    count = mem_format("%zu", total);
    return capacity_command_run(
        e->scaler->command,
        &(struct capacity_order){
            "grow", group->launch->cluster, group->name, count,
            (const char *const[]){buffer_text(&zones), type, image, encrypted, NULL}, out_problem},
        &e->known->grow);
}

static bool launch(const struct evaluation *e, uint32_t missing)
{
    Fleet__Group *group = e->view.group;
    Fleet__Step step = FLEET__STEP__INIT;
    scope(text_free) char *problem = NULL;
    struct check check = {0};
    int r = prepare_launch(e->scaler, group, &check);
    scope(message_free) ProtobufCMessage *refusal = (ProtobufCMessage *)check.problem;

    if (r < 0 || refusal) {
        capacity_back_off(&e->known->grow);
        return report_failure(e, r < 0 ? strerror(-r) : check.problem->text);
    }
    step.launch = group->launch;
    step.launching = missing > group->launching ? missing : group->launching;
    if (!submit(e, step, group->revision))
        return false;
    e->known->has_ordered = order_machines(e, missing, &problem);
    /* The output of an operator's command is not for API users. */
    return e->known->has_ordered ||
           report_failure(
               e, e->scaler->is_lab && problem
                      ? problem
                      : "The capacity command failed. See capacity.failed in the leader's log.");
}

static bool launch_missing(const struct evaluation *e)
{
    const Fleet__Group *group = e->view.group;
    int64_t missing = group->spec->desired_capacity - (int64_t)asg_size(group);

    if (group->launching > 0 && e->view.wall_ms >= group->launch_deadline_ms)
        return report_failure(e, "A requested machine has not registered as a worker in time.");
    if (e->known->resized_ms != group->resized_ms) /* A client waits for the outcome. */
        e->known->grow = (struct capacity_backoff){0};
    e->known->resized_ms = group->resized_ms;
    if (missing <= (e->known->has_ordered ? group->launching : 0) ||
        asg_is_suspended(group, "Launch") || core_loop_now_ms() < e->known->grow.until_ms)
        return false;
    return launch(e, (uint32_t)missing);
}

static bool plan_resize(const struct evaluation *e)
{
    struct managed_pool pool;

    for (size_t i = 0; core_managed_pool(e->scaler->controller->host.handle.core, i, &pool); i++)
        if (text_equals(pool.name, e->known->name) &&
            text_equals(pool.cluster, e->view.group->launch->cluster))
            return group_plan_resize(&e->view, &pool, &e->known->memory, core_loop_now_ms(),
                                     e->step);
    return false;
}

static bool advance(struct group_scaler *scaler, struct known *known)
{
    scope(evaluation_fini) struct evaluation e = {
        .scaler = scaler,
        .known = known,
        .view = {.wall_ms = core_loop_wall_ms(), .in_after_ms = scaler->in_after_ms},
        .step = (Fleet__Step *)message_new(&fleet__step__descriptor),
    };
    int r = group_view_read(scaler->controller->host.env, known->name, &e.view);
    const Fleet__Group *group = e.view.group;

    if (r < 0)
        log_error("capacity.unread pool=%s error=\"%s\"", known->name, strerror(-r));
    if (r < 0 || !group)
        return false;
    if (asg_deletion_is_complete(group, e.view.wall_ms) ||
        group_plan_termination(&e.view, e.step) || plan_resize(&e))
        return submit(&e, *e.step, group->revision);
    return remove_drained(&e) || launch_missing(&e);
}

/* ---- runs */

static struct known *find_known(struct group_scaler *scaler, const char *name)
{
    list_each (link, &scaler->known)
        if (text_equals(list_entry(link, struct known, link)->name, name))
            return list_entry(link, struct known, link);
    return NULL;
}

static int find_groups(struct group_scaler *scaler)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(scan_fini) struct scan scan = {0};
    const Fleet__Group *group;
    int r = read_stale(scaler->controller->host.env, &txn);

    if (r < 0)
        return err_up(r);
    scan = scan_all(txn, &asg_table);
    while (scan_next(&scan, &group)) {
        struct known *known = find_known(scaler, group->name);

        if (!known) {
            known = mem_new(struct known);
            known->name = mem_string(group->name);
            list_append(&scaler->known, &known->link);
        }
        known->is_seen = true;
    }
    return err_up(scan.error);
}

static void forget(struct known *known)
{
    list_remove(&known->link);
    free(known->name);
    free(known);
}

void group_scaler_run(struct group_scaler *scaler)
{
    int r = find_groups(scaler);

    if (r < 0) {
        log_error("capacity.unread pool=* error=\"%s\"", strerror(-r));
        return;
    }
    list_each (link, &scaler->known) {
        struct known *known = list_entry(link, struct known, link);
        uint64_t until_ms = core_loop_now_ms() + TURN_MS;

        if (!known->is_seen) {
            forget(known);
            continue;
        }
        known->is_seen = false;
        while (controller_leads(scaler->controller) && core_loop_now_ms() < until_ms)
            if (!advance(scaler, known))
                break;
    }
}

void group_scaler_stop(struct group_scaler *scaler)
{
    list_each (link, &scaler->known)
        forget(list_entry(link, struct known, link));
}

bool group_is_absent(struct txn *txn, const char *name)
{
    return table_has(txn, &asg_table, key_text(name)) == TABLE_ABSENT;
}
