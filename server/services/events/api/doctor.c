/* Checks the permissions of rules and schedules as an invocation would. Nobody receives the error
 * of a real invocation, so a job whose role lacks a permission would otherwise stop unnoticed. */
#include "proto/codec/message.h"
#include "server/api/ecs/definition/pin.h"
#include "server/base/text.h"
#include "server/model/doctor/findings.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/targets/rights.h"
#include "server/services/events/api/targets/run_task.h"
#include "server/services/events/api/targets/target.h"

enum { TARGETS_CHECKED_MAX = 10000 }; /* Each check parses the policies of a role. */

struct search {
    const struct render *render;
    Operator__Inspection *inspection;
    size_t target_count;
};

/* A rule's event is not known, so only constant input counts as the task's overrides. */
static int find_task_refusal(const struct target_rights *rights, char **out_error)
{
    const Events__Target *target = rights->backlog->target;
    scope(message_free) ProtobufCMessage *request = NULL;
    scope(text_free) char *invalid =
        run_task_request(target, text_or(target->input, NULL), &request);
    int r;

    if (invalid)
        return 0;
    r = definition_pin(rights->txn, request);
    return r < 0 ? err_up(r) : err_up(target_refusal(rights, request, out_error));
}

/* Set *out_error, which the caller frees, if the invocation would be refused. */
static int find_refusal(const struct render *render, const State__TargetBacklog *backlog,
                        char **out_error)
{
    struct target_rights rights = {
        .txn = render->txn, .settings = render->settings, .backlog = backlog};
    int r = target_rights_read(&rights);

    if (r == 0)
        r = target_kind_of(backlog->target->arn) == TARGET_CLUSTER
                ? find_task_refusal(&rights, out_error)
                : target_refusal(&rights, NULL, out_error);
    target_rights_fini(&rights);
    return err_up(r);
}

static int check_target(struct search *search, const State__TargetBacklog *backlog)
{
    static const char fix[] = "Grant that permission. To start a task, a role needs ecs:RunTask, "
                              "iam:PassRole on the task's roles, and ecs:TagResource for tags.";
    static const struct finding_kind refused = {SEVERITY_PROBLEM, "target", fix};
    scope(text_free) char *error = NULL;
    int r = find_refusal(search->render, backlog, &error);

    search->target_count++;
    if (error)
        inspection_add(search->inspection, &refused, backlog->source_arn,
                       "it may not invoke %s: %s", backlog->target->arn, error);
    return err_up(r);
}

static int check_rule(struct search *search, const State__EventRule *rule)
{
    scope(text_free) char *arn = event_rule_arn(search->render->settings, rule->spec->name);
    int r = 0;

    for (size_t i = 0; i < rule->n_targets && r == 0; i++) {
        State__TargetBacklog backlog = STATE__TARGET_BACKLOG__INIT;
        Events__Target target = target_of_rule(rule->spec, rule->targets[i]->spec);

        backlog.source_arn = arn;
        backlog.target = &target;
        r = check_target(search, &backlog);
    }
    return err_up(r);
}

static int check_schedule(struct search *search, const Scheduler__CreateScheduleRequest *spec)
{
    scope(text_free) char *arn =
        schedule_arn(search->render->settings, spec->group_name, spec->name);
    scope(event_target_free) Events__Target *target = target_of_schedule(spec->target);
    State__TargetBacklog backlog = STATE__TARGET_BACKLOG__INIT;
    bool is_deleted;
    int r = table_schedules_are_deleted(search->render->txn, spec->group_name, &is_deleted);

    if (r < 0 || is_deleted)
        return err_up(r);
    backlog.source_arn = arn;
    backlog.target = target;
    backlog.event = spec->target->event_bridge_parameters;
    return err_up(check_target(search, &backlog));
}

static int scan_rules(struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &event_rule_table);
    const State__EventRule *rule;

    while (search->target_count <= TARGETS_CHECKED_MAX && scan_next(&scan, &rule))
        if (!text_equals(rule->spec->state, "DISABLED"))
            scan.error = check_rule(search, rule);
    return err_up(scan.error);
}

static int scan_schedules(struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &schedule_table);
    const State__Schedule *schedule;

    while (search->target_count <= TARGETS_CHECKED_MAX && scan_next(&scan, &schedule))
        if (!text_equals(schedule->spec->state, "DISABLED"))
            scan.error = check_schedule(search, schedule->spec);
    return err_up(scan.error);
}

int inspect_event_targets(const struct render *render, Operator__Inspection *inspection)
{
    static const struct finding_kind too_many = {
        SEVERITY_UNCHECKED, "target",
        "Check the other roles with `aws iam simulate-principal-policy`."};
    struct search search = {render, inspection, 0};
    int r = scan_rules(&search);

    if (r == 0)
        r = scan_schedules(&search);
    if (search.target_count > TARGETS_CHECKED_MAX)
        inspection_add(inspection, &too_many, NULL,
                       "only the first %d targets of rules and schedules were checked",
                       TARGETS_CHECKED_MAX);
    return err_up(r);
}
