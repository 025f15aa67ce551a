/* DescribeTargetHealth: lists a target group's manually registered targets and the tasks of its ECS
 * services. */
#include <jansson.h>
#include <string.h>

#include "server/api/elbv2/api.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/find.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/targets.h"

struct report {
    struct render *render;
    const State__TargetGroup *group;
    json_t *requested; /* "PORT ID" of each target in the request: whether it is in the response. */
};

/* ---- one target */

struct health_status {
    const char *state, *reason, *description;
};

static struct health_status health_status_of(const struct report *report, uint64_t drain_until_ms,
                                             const State__TargetHealth *health)
{
    State__HealthState state = health ? health->state : STATE__HEALTH_STATE__HEALTH_UNKNOWN;

    if (drain_until_ms != 0)
        return (struct health_status){"draining", "Target.DeregistrationInProgress",
                                      "Target deregistration is in progress"};
    if (report->group->load_balancer_seq == 0)
        return (struct health_status){
            "unused", "Target.NotInUse",
            "Target group is not configured to receive traffic from the load "
            "balancer"};
    if (state == STATE__HEALTH_STATE__HEALTH_HEALTHY)
        return (struct health_status){"healthy", NULL, NULL};
    if (state != STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
        return (struct health_status){"initial", "Elb.InitialHealthChecking",
                                      "Initial health checks in progress"};
    return (struct health_status){
        "unhealthy", *health->reason ? health->reason : "Target.FailedHealthChecks",
        *health->description ? health->description : "Health checks failed"};
}

/* Takes ownership of `id`. */
static Elbv2__TargetHealthDescription *target_of(const struct report *report, char *id,
                                                 uint32_t port, struct health_status health_status)
{
    const char *check_port = report->group->spec->health_check_port;
    Elbv2__TargetHealthDescription *item = mem_new(Elbv2__TargetHealthDescription);

    elbv2__target_health_description__init(item);
    item->target = mem_new(Elbv2__TargetDescription);
    elbv2__target_description__init(item->target);
    item->target->id = id;
    SET(item->target, port, (int32_t)port);
    item->health_check_port =
        text_equals(check_port, "traffic-port") ? mem_format("%u", port) : mem_string(check_port);
    item->target_health = mem_new(Elbv2__TargetHealth);
    elbv2__target_health__init(item->target_health);
    item->target_health->state = mem_string(health_status.state);
    item->target_health->reason = health_status.reason ? mem_string(health_status.reason) : NULL;
    item->target_health->description =
        health_status.description ? mem_string(health_status.description) : NULL;
    return item;
}

/* ---- filtering by the request */

static uint32_t port_of(const struct report *report, const Elbv2__TargetDescription *requested)
{
    return (uint32_t)(requested->has_port ? requested->port : report->group->spec->port);
}

/* The caller frees the result. */
static char *key_of(const char *id, uint32_t port)
{
    return mem_format("%u %s", port, id ? id : "");
}

static void index_requested(const struct report *report)
{
    const Elbv2__DescribeTargetHealthRequest *request = report->render->request;

    for (size_t i = 0; i < request->n_targets; i++) {
        scope(text_free) char *key =
            key_of(request->targets[i]->id, port_of(report, request->targets[i]));

        json_object_set_nocheck(report->requested, key, json_false());
    }
}

/* Return whether a target belongs in the response, and note that it is there. A request without
 * targets selects all of them. */
static bool select_target(const struct report *report, const char *id, uint32_t port)
{
    scope(text_free) char *key = key_of(id, port);

    if (!json_object_get(report->requested, key))
        return json_object_size(report->requested) == 0;
    json_object_set_nocheck(report->requested, key, json_true());
    return true;
}

/* Add a target to the response if it was requested. Takes ownership of `id`. */
static void add_target(const struct report *report, char *id, uint32_t port, const char *zone,
                       struct health_status health_status)
{
    Elbv2__DescribeTargetHealthResponse *response = report->render->response;
    Elbv2__TargetHealthDescription *item;

    if (!select_target(report, id, port)) {
        free(id);
        return;
    }
    item = target_of(report, id, port, health_status);
    if (*zone)
        item->target->availability_zone = mem_string(zone);
    ADD(response, target_health_descriptions, item);
}

/* ---- manually registered targets */

/* A re-registered target hides its draining predecessor. */
static bool is_hidden(const State__TargetGroup *group, const State__Target *target)
{
    for (size_t i = 0; i < group->n_targets && target->drain_until_ms != 0; i++) {
        const State__Target *other = group->targets[i];

        if (other->number > target->number && other->port == target->port &&
            strcmp(other->id, target->id) == 0)
            return true;
    }
    return false;
}

/* Set *out to whether the target is a machine that no longer exists. */
static int is_gone(const struct report *report, const State__Target *target, bool *out)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = text_equals(report->group->spec->target_type, "instance")
                ? table_target_worker(report->render->txn, target, &worker)
                : 0;

    *out = r > 0;
    return r < 0 ? err_up(r) : 0;
}

static int add_registered(const struct report *report)
{
    const struct health_status gone = {"unused", "Target.InvalidState",
                                       "Target is in the stopped state"};
    const State__TargetGroup *group = report->group;
    int r = 0;

    for (size_t i = 0; i < group->n_targets && r == 0; i++) {
        const State__Target *target = group->targets[i];
        bool worker_is_gone = false;

        if (is_hidden(group, target))
            continue;
        r = is_gone(report, target, &worker_is_gone);
        if (r == 0)
            add_target(report, mem_string(target->id), target->port, target->availability_zone,
                       worker_is_gone
                           ? gone
                           : health_status_of(report, target->drain_until_ms, target->health));
    }
    return err_up(r);
}

/* ---- tasks */

static int each_target(void *context, const struct target *target)
{
    const struct report *report = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r;

    if (target->task_seq == 0)
        return WALK_CONTINUE;
    r = table_worker(report->render->txn, target->worker_seq, &worker);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    add_target(report,
               mem_string(text_equals(report->group->spec->target_type, "instance")
                              ? worker->name
                              : target->address),
               target->port, worker->zone,
               health_status_of(report, target->drain_until_ms, target->health));
    return WALK_CONTINUE;
}

/* ---- DescribeTargetHealth */

/* Report each requested target that is not in the group as not registered. */
static void add_missing(const struct report *report)
{
    const Elbv2__DescribeTargetHealthRequest *request = report->render->request;
    const struct health_status health_status = {"unused", "Target.NotRegistered",
                                                "Target is not registered to the target group"};

    for (size_t i = 0; i < request->n_targets; i++) {
        const Elbv2__TargetDescription *requested = request->targets[i];
        scope(text_free) char *key = key_of(requested->id, port_of(report, requested));

        if (json_is_false(json_object_get(report->requested, key)))
            add_target(report, mem_string(requested->id), port_of(report, requested), "",
                       health_status);
    }
}

int render_describe_target_health(struct render *render)
{
    const Elbv2__DescribeTargetHealthRequest *request = render->request;
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    json_auto_t *requested = json_object();
    struct report report = {.render = render, .requested = requested};
    int r = render_find_group(render, request->target_group_arn, &group);

    if (r != 0)
        return render_up(r);
    report.group = group;
    index_requested(&report);
    r = add_registered(&report);
    if (r == 0)
        r = targets_read(render->txn, group, each_target, &report);
    if (r == 0)
        add_missing(&report);
    return err_up(r);
}
