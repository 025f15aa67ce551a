/*
 * Traffic-shifting deployments: writes the scheduler's decisions
 * (scheduler/service/traffic_shift.h) and users' ContinueServiceDeployment actions into the
 * service deployment's record.
 *
 * A rollback works like any other (apply_rollout.c): the source becomes the primary deployment
 * again. But until it is finished, the stages decide which tasks run and which get traffic.
 */
#include <errno.h>
#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/deployment/shift_rules.h"
#include "server/api/ecs/deployment/shift_source.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/elbv2/listener/forward_share.h"
#include "server/base/mem.h"

#define MINUTE_MS           UINT64_C(60000)
#define BLOCKED_RETRY_MS    UINT64_C(10000) /* Delay before a blocked step is retried. */
#define PAUSE_MINUTES       1440            /* ECS's defaults. */
#define PAUSE_DEFAULT_AFTER ECS__DEPLOYMENT_LIFECYCLE_HOOK_ACTION__VALUE__ROLLBACK

#define HOOK_ID_BASE (UINT64_C(1) << 32) /* Id numbers start here; events use smaller ones. */

enum shift_outcome { SHIFT_NONE = 1 }; /* The service has no traffic shift in progress. */

static int load_shift(struct apply *a, const State__Service *service, struct loaded **out)
{
    int r;

    if (service->shifting_deployment_seq == 0)
        return SHIFT_NONE;
    r = load_service_deployment(a, service->seq, service->shifting_deployment_seq, out);
    if (r == 0 && (*out)->service_deployment->shift)
        return 0;
    return r < 0 ? err_up(r) : err_new(-EUCLEAN);
}

/* Make the scheduler evaluate the service again. */
static void reschedule(struct loaded *service)
{
    service->service->steady = false;
    service->changed = true;
}

static void end_shift(struct loaded *service)
{
    service->service->shifting_deployment_seq = 0;
    reschedule(service);
}

/* ---- starting a shift */

struct others {
    uint64_t source_seq;
    uint64_t target_seq;
    bool found;
};

static int each_deployment(void *context, const State__Deployment *deployment)
{
    struct others *others = context;

    others->found |= deployment->seq != others->source_seq &&
                     deployment->seq != others->target_seq &&
                     deployment->running_count + deployment->pending_count > 0;
    return 0;
}

static bool is_shifted(const Ecs__DeploymentConfiguration *configuration)
{
    return configuration && configuration->has_strategy &&
           configuration->strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING;
}

static Ecs__DeploymentLifecycleHookDetail *pause_new(struct apply *a, const State__Service *service,
                                                     const Ecs__DeploymentLifecycleHook *hook,
                                                     uint64_t number)
{
    const Ecs__DeploymentLifecycleHookTimeoutConfiguration *timeout = hook->timeout_configuration;
    Ecs__DeploymentLifecycleHookDetail *pause = mem_new(Ecs__DeploymentLifecycleHookDetail);
    int32_t minutes =
        timeout && timeout->has_timeout_in_minutes ? timeout->timeout_in_minutes : PAUSE_MINUTES;

    ecs__deployment_lifecycle_hook_detail__init(pause);
    pause->hook_id = apply_uuid(a, service->seq, HOOK_ID_BASE + number);
    pause->has_target_type = pause->has_status = true;
    pause->target_type = ECS__DEPLOYMENT_LIFECYCLE_HOOK_TARGET_TYPE__VALUE__PAUSE;
    pause->status = ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__AWAITING_ACTION;
    pause->has_expires_at = pause->has_timeout_action = true;
    pause->expires_at = (int64_t)(a->now_ms + (minutes > 0 ? (uint64_t)minutes : 0) * MINUTE_MS);
    pause->timeout_action = timeout && timeout->has_action ? timeout->action : PAUSE_DEFAULT_AFTER;
    return pause;
}

/* Return whether the hook applies to this stage. ECS numbers hook stages differently: there is no
 * SCALE_UP before TEST_TRAFFIC_SHIFT. */
static bool hook_has_stage(const Ecs__DeploymentLifecycleHook *hook, State__ShiftStage stage)
{
    static const State__ShiftStage stages[] = {
        [ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__RECONCILE_SERVICE] =
            STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE,
        [ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__PRE_SCALE_UP] =
            STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP,
        [ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__POST_SCALE_UP] =
            STATE__SHIFT_STAGE__SHIFT_POST_SCALE_UP,
        [ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__TEST_TRAFFIC_SHIFT] =
            STATE__SHIFT_STAGE__SHIFT_TEST_TRAFFIC_SHIFT,
        [ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__POST_TEST_TRAFFIC_SHIFT] =
            STATE__SHIFT_STAGE__SHIFT_POST_TEST_TRAFFIC_SHIFT,
        [ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__PRE_PRODUCTION_TRAFFIC_SHIFT] =
            STATE__SHIFT_STAGE__SHIFT_PRE_PRODUCTION_TRAFFIC_SHIFT,
        [ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__PRODUCTION_TRAFFIC_SHIFT] =
            STATE__SHIFT_STAGE__SHIFT_PRODUCTION_TRAFFIC_SHIFT,
        [ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__POST_PRODUCTION_TRAFFIC_SHIFT] =
            STATE__SHIFT_STAGE__SHIFT_POST_PRODUCTION_TRAFFIC_SHIFT,
    };

    for (size_t i = 0; i < hook->n_lifecycle_stages; i++) {
        size_t row = (size_t)hook->lifecycle_stages[i];

        if (row < sizeof stages / sizeof *stages && stages[row] == stage)
            return true;
    }
    return false;
}

static void hooks_free(State__Shift *shift)
{
    for (size_t i = 0; i < shift->n_hooks; i++)
        ecs__deployment_lifecycle_hook_detail__free_unpacked(shift->hooks[i], NULL);
    free(shift->hooks);
    shift->hooks = NULL;
    shift->n_hooks = 0;
}

/* Enter a stage now, and create the pause hooks configured for it. */
static void enter_stage(struct apply *a, const State__Service *service,
                        const State__ServiceDeployment *record, State__ShiftStage stage)
{
    const Ecs__DeploymentConfiguration *configuration = record->configuration;
    State__Shift *shift = record->shift;

    shift->stage = stage;
    shift->since_ms = a->now_ms;
    shift->step++;
    hooks_free(shift);
    for (size_t i = 0; configuration && i < configuration->n_lifecycle_hooks; i++) {
        if (!hook_has_stage(configuration->lifecycle_hooks[i], stage))
            continue;
        shift->hooks = mem_resize(shift->hooks, shift->n_hooks + 1, sizeof *shift->hooks);
        shift->hooks[shift->n_hooks++] =
            pause_new(a, service, configuration->lifecycle_hooks[i], i);
    }
}

/* An unfinished deployment that serves traffic replaces the last completed one as the blue
 * deployment and rollback target. A rolling deployment needs this only to stay in the groups that
 * the rules forward to. */
static int choose_source(struct apply *a, State__Service *service, bool shifts)
{
    struct shift_source source;
    int r = shift_source_find(a, service, &source);

    if (r == 0 && (shifts || source.holds_rules))
        service->completed_deployment_seq = source.seq;
    return err_up(r);
}

int shift_begin(struct apply *a, struct loaded *service, const State__Deployment *target)
{
    State__Service *record = service->service;
    bool shifts = is_shifted(record->spec ? record->spec->deployment_configuration : NULL);
    struct others others = {.target_seq = target->seq};
    struct loaded *loaded;
    int r = choose_source(a, record, shifts);

    if (r < 0)
        return err_up(r);
    service->changed = true;
    if (!shifts)
        return err_up(shift_rules_begin(a, record, target->seq, NULL));
    others.source_seq = record->completed_deployment_seq;
    r = load_service_deployment(a, record->seq, target->seq, &loaded);
    if (r == 0)
        r = table_deployments(a->txn, record->seq, each_deployment, &others);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    loaded->service_deployment->shift = mem_new(State__Shift);
    state__shift__init(loaded->service_deployment->shift);
    loaded->service_deployment->shift->source_seq = record->completed_deployment_seq;
    enter_stage(a, record, loaded->service_deployment,
                others.found ? STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE
                             : STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
    loaded->changed = true;
    record->shifting_deployment_seq = target->seq;
    return err_up(shift_rules_begin(a, record, target->seq, loaded->service_deployment->shift));
}

/* ---- ending a shift from outside the scheduler */

/* Route all traffic back to the source, unless someone else has changed the rules; then they are
 * left alone. */
static int restore_source_traffic(struct apply *a, struct loaded *loaded)
{
    State__Shift *shift = loaded->service_deployment->shift;
    scope(text_free) char *changed = NULL;
    int r = shift_rules_update(a, shift, 0, 0, &changed);

    if (r < 0 || changed || shift->n_rules == 0)
        return err_up(r);
    shift->production = shift->test = 0;
    loaded->changed = true;
    return 0;
}

/* Return whether the service keeps the target, no matter what ends the shift now. */
static bool is_target_final(const State__Shift *shift)
{
    return !shift->back && (shift->stage == STATE__SHIFT_STAGE__SHIFT_CLEAN_UP ||
                            (shift->halted && shift->production == SHARE_ALL));
}

int shift_leave(struct apply *a, struct loaded *service)
{
    struct shift_source source;
    struct loaded *loaded;
    int r = load_shift(a, service->service, &loaded);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    end_shift(service);
    if (is_target_final(loaded->service_deployment->shift))
        return err_up(rollout_complete(a, service));
    r = shift_source_find(a, service->service, &source);
    if (r < 0 || source.seq == loaded->seq) /* Only the target has tasks to receive the traffic. */
        return err_up(r);
    return err_up(restore_source_traffic(a, loaded));
}

int shift_halt(struct apply *a, struct loaded *service, const char *reason)
{
    struct loaded *loaded, *target;
    int r = load_shift(a, service->service, &loaded);

    if (r == 0)
        r = load_deployment(a, service->seq, loaded->seq, &target);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    loaded->service_deployment->shift->halted = true;
    loaded->changed = true;
    reschedule(service);
    return err_up(record_stop(a, target->deployment, reason));
}

int shift_skip_bake(struct apply *a, struct loaded *service, bool *out_done)
{
    struct loaded *loaded;
    int r = load_shift(a, service->service, &loaded);

    *out_done = false;
    if (r != 0 || loaded->service_deployment->shift->production < SHARE_ALL)
        return r > 0 ? 0 : err_up(r);
    loaded->service_deployment->shift->baked = true;
    *out_done = true;
    loaded->changed = true;
    reschedule(service);
    return 0;
}

int shift_resume(struct apply *a, struct loaded *service, bool *out_done)
{
    State__Shift *shift;
    struct loaded *loaded;
    int r = load_shift(a, service->service, &loaded);

    *out_done = false;
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    shift = loaded->service_deployment->shift;
    for (size_t i = 0; !shift->back && i < shift->n_hooks; i++) {
        if (shift->hooks[i]->status !=
            ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__AWAITING_ACTION)
            continue;
        shift->hooks[i]->status = ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__SUCCEEDED;
        *out_done = true;
    }
    loaded->changed |= *out_done;
    reschedule(service);
    return 0;
}

int shift_request_rollback(struct apply *a, struct loaded *service,
                           const struct rollout_failure *failure, bool *out_rollback_requested)
{
    State__ServiceDeployment *record;
    struct loaded *loaded;
    int r = load_shift(a, service->service, &loaded);

    *out_rollback_requested = false;
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    record = loaded->service_deployment;
    if (record->shift->back) { /* The rollback has failed too. */
        end_shift(service);
        return 0;
    }
    *out_rollback_requested = true;
    if (record->shift->given_up || record->shift->halted)
        return 0;
    record->shift->given_up = true;
    record->shift->held_until_ms = 0;
    text_set(&record->shift->cause, failure->cause);
    text_set(&record->shift->what, failure->what);
    record->course = STATE__COURSE__COURSE_ROLLBACK_REQUESTED;
    record->updated_ms = a->now_ms;
    loaded->changed = true;
    reschedule(service);
    return 0;
}

/* ---- the scheduler's decisions */

static void mark_expired(const struct apply *a, const State__Shift *shift)
{
    for (size_t i = 0; i < shift->n_hooks; i++)
        if (shift->hooks[i]->status ==
                ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__AWAITING_ACTION &&
            (uint64_t)shift->hooks[i]->expires_at <= a->now_ms)
            shift->hooks[i]->status = ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__TIMED_OUT;
}

static struct rollout_failure failure_of(const State__Shift *shift)
{
    struct rollout_failure failure = {.cause = "ECS deployment", .roll_back = true};

    failure.what = "the new revision did not become healthy, or stay so";
    for (size_t i = 0; i < shift->n_hooks; i++)
        if (shift->hooks[i]->status == ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__FAILED ||
            shift->hooks[i]->status == ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__TIMED_OUT)
            failure.what = "a lifecycle hook did not let it continue";
    if (shift->given_up) {
        failure.cause = shift->cause;
        failure.what = shift->what;
    }
    return failure;
}

static int finish(struct apply *a, struct loaded *service, const State__Shift *shift,
                  Command__ShiftEnd how)
{
    struct rollout_failure failure = failure_of(shift);

    end_shift(service);
    if (how == COMMAND__SHIFT_END__SHIFT_END_SUCCEEDED ||
        how == COMMAND__SHIFT_END__SHIFT_END_WENT_BACK)
        return err_up(rollout_complete(a, service));
    failure.roll_back = false;
    return err_up(rollout_fail_now(a, service, &failure));
}

static int start_rollback(struct apply *a, struct loaded *service, const State__Shift *shift)
{
    struct rollout_failure failure = failure_of(shift);

    return err_up(rollout_fail_now(a, service, &failure));
}

/* The step is blocked: add an event with the reason, once, and retry later. */
static int postpone_step(struct apply *a, struct loaded *service, State__Shift *shift,
                         const char *changed)
{
    scope(text_free) char *text =
        mem_format("(service %s) waits with its deployment, since somebody else has changed how "
                   "requests are forwarded. To go on, %s.",
                   service->service->name, changed);
    bool is_reported = shift->held_until_ms != 0;

    shift->held_until_ms = a->now_ms + BLOCKED_RETRY_MS;
    reschedule(service);
    return is_reported ? 0 : err_up(service_add_event(a, service, "", text));
}

int shift_advance(struct apply *a, struct loaded *service, const Command__ShiftStep *step)
{
    scope(text_free) char *changed = NULL;
    State__Shift *shift;
    struct loaded *loaded;
    bool starts_rollback;
    int r = load_shift(a, service->service, &loaded);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    shift = loaded->service_deployment->shift;
    if (shift->step != step->from_step)
        return 0;
    loaded->changed = true;
    mark_expired(a, shift);
    if (step->end != COMMAND__SHIFT_END__SHIFT_END_NONE)
        return err_up(finish(a, service, shift, step->end));
    r = shift_rules_update(a, shift, step->production, step->test, &changed);
    if (r < 0 || changed)
        return r < 0 ? err_up(r) : err_up(postpone_step(a, service, shift, changed));
    shift->held_until_ms = 0;
    starts_rollback = step->back && !shift->back;
    shift->production = step->production;
    shift->test = step->test;
    shift->back = step->back;
    if (step->back) {
        shift->stage = step->stage;
        shift->since_ms = a->now_ms;
        shift->step++;
    } else {
        enter_stage(a, service->service, loaded->service_deployment, step->stage);
    }
    loaded->service_deployment->updated_ms = a->now_ms;
    reschedule(service);
    return starts_rollback ? err_up(start_rollback(a, service, shift)) : 0;
}

/* ---- ContinueServiceDeployment */

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

/* `shift` is NULL if the deployment has ended or does not shift traffic. */
static int find_pause(struct apply *a, const State__Shift *shift, const char *id,
                      Ecs__DeploymentLifecycleHookDetail **out)
{
    for (size_t i = 0; id && shift && !shift->back && i < shift->n_hooks; i++) {
        if (strcmp(shift->hooks[i]->hook_id, id) != 0)
            continue;
        *out = shift->hooks[i];
        if ((*out)->status != ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__AWAITING_ACTION)
            return invalid(a, "The lifecycle hook is not awaiting an action.");
        return 0;
    }
    return invalid(a, "The service deployment is not paused at this lifecycle hook.");
}

int apply_continue_service_deployment(struct apply *a, const void *message)
{
    const Command__ContinueServiceDeployment *body = message;
    const Ecs__ContinueServiceDeploymentRequest *request = body->request;
    Ecs__DeploymentLifecycleHookDetail *pause;
    struct loaded *service, *record;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    r = find_service_deployment(a, request->service_deployment_arn, &service, &record);
    if (r == 0)
        r = find_pause(a,
                       service->service->shifting_deployment_seq == record->seq
                           ? record->service_deployment->shift
                           : NULL,
                       request->hook_id, &pause);
    if (r != 0)
        return out_up(r);
    pause->status =
        request->has_action &&
                request->action == ECS__DEPLOYMENT_LIFECYCLE_HOOK_ACTION__VALUE__ROLLBACK
            ? ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__FAILED
            : ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__SUCCEEDED;
    record->changed = true;
    reschedule(service);
    return 0;
}
