/* Deployments that watch alarms: their start and completion, and FailDeployment. */
#include <errno.h>

#include "proto/codec/message.h"
#include "server/api/cloudwatch/alarms/plan.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/render.h"

enum {
    BAKE_MAX_MS = 5 * 60 * 1000,
    DETECTION_MS = 30 * 1000, /* Time for the leader to evaluate an alarm and then poll it. */
};

/* Return how long the alarm takes to fire if every point breaches from now on, to within one
 * period. */
static uint64_t bake_ms_of(const State__Alarm *alarm)
{
    struct alarm_plan plan;
    uint64_t ms;

    if (!alarm->metric || !alarm_plan_read(alarm->metric, &plan))
        return BAKE_MAX_MS;
    ms = ((uint64_t)alarm->metric->evaluation_periods + 1) * plan.period_ms + DETECTION_MS;
    return ms < BAKE_MAX_MS ? ms : BAKE_MAX_MS;
}

/* The state of a deployment's alarms. */
struct alarm_summary {
    const char *triggered; /* The name of an alarm in the ALARM state, or NULL. */
    struct buffer missing; /* Comma-separated names of the alarms that do not exist. */
    uint64_t bake_ms;
};

static void survey_fini_scoped(struct alarm_summary *alarm_summary)
{
    buffer_fini(&alarm_summary->missing);
}

static int summarize_alarm(struct txn *txn, const char *name, struct alarm_summary *alarm_summary)
{
    State__Alarm *alarm;
    int r = table_alarm(txn, name, &alarm);

    if (r == TABLE_ABSENT)
        buffer_append_format(&alarm_summary->missing, "%s%s",
                             alarm_summary->missing.len ? ", " : "", name);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (alarm->state == STATE__ALARM_STATE__ALARM_ALARM)
        alarm_summary->triggered = name;
    if (bake_ms_of(alarm) > alarm_summary->bake_ms)
        alarm_summary->bake_ms = bake_ms_of(alarm);
    message_free(&alarm->base);
    return 0;
}

static int summarize_alarms(struct txn *txn, const Ecs__DeploymentAlarms *alarms,
                            struct alarm_summary *out)
{
    int r = 0;

    for (size_t i = 0; i < alarms->n_alarm_names && r == 0; i++)
        r = summarize_alarm(txn, alarms->alarm_names[i], out);
    return err_up(r);
}

static int add_event(struct apply *a, struct loaded *service, const State__Deployment *deployment,
                     const char *text)
{
    return err_up(service_add_event(a, service, "",
                                    apply_text(a, "(service %s) (deployment %s) %s",
                                               service->service->name, deployment->id, text)));
}

int deployment_alarms_begin(struct apply *a, struct loaded *service, State__Deployment *deployment)
{
    const Ecs__CreateServiceRequest *spec = service->service->spec;
    const Ecs__DeploymentAlarms *alarms =
        deployment_alarms_of(spec ? spec->deployment_configuration : NULL);
    scope(survey_fini) struct alarm_summary alarm_summary = {0};
    struct loaded *record;
    int r = alarms ? summarize_alarms(a->txn, alarms, &alarm_summary) : 0;

    if (r < 0 || !alarms)
        return err_up(r);
    if (alarm_summary.triggered) /* As in ECS: this deployment may be the fix. */
        return err_up(
            add_event(a, service, deployment,
                      apply_text(a, "watches no alarms: %s is already in the state ALARM.",
                                 alarm_summary.triggered)));
    r = load_service_deployment(a, service->seq, deployment->seq, &record);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    record->service_deployment->watches_alarms = true;
    record->changed = true;
    deployment->bake_ms = alarm_summary.bake_ms;
    if (alarm_summary.missing.len == 0)
        return 0;
    return err_up(
        add_event(a, service, deployment,
                  apply_text(a,
                             "is not guarded by alarms that do not exist: %s. Create them, or "
                             "correct deploymentConfiguration.alarms.alarmNames.",
                             buffer_text(&alarm_summary.missing))));
}

int deployment_alarms_complete(struct apply *a, struct loaded *service,
                               const State__Deployment *deployment)
{
    scope(survey_fini) struct alarm_summary alarm_summary = {0};
    const Ecs__DeploymentAlarms *alarms;
    State__ServiceDeployment *record;
    struct loaded *loaded;
    int r = deployment->rolls_back_seq
                ? TABLE_ABSENT
                : load_service_deployment(a, service->seq, deployment->seq, &loaded);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    record = loaded->service_deployment;
    alarms = record->watches_alarms ? deployment_alarms_of(record->configuration) : NULL;
    r = alarms ? summarize_alarms(a->txn, alarms, &alarm_summary) : 0;
    if (r < 0 || alarm_summary.missing.len == 0)
        return err_up(r);
    text_set(&record->reason, apply_text(a, "Completed without alarms that do not exist: %s.",
                                         buffer_text(&alarm_summary.missing)));
    loaded->changed = true;
    return err_up(add_event(a, service, deployment, record->reason));
}

static bool is_watching(const State__Service *service, const State__ServiceDeployment *record)
{
    return service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
           service->primary_deployment_seq == record->deployment_seq && record->watches_alarms &&
           record->course == STATE__COURSE__COURSE_IN_PROGRESS &&
           deployment_alarms_of(record->configuration);
}

int apply_fail_deployment(struct apply *a, const Command__FailDeployment *body)
{
    struct rollout_failure failure = {.cause = "ECS deployment", .what = "alarm detected"};
    struct loaded *service, *loaded;
    State__ServiceDeployment *record;
    int r = load_service(a, body->service_seq, &service);

    if (r == 0)
        r = load_service_deployment(a, body->service_seq, body->deployment_seq, &loaded);
    if (r < 0)
        return err_up(r);
    if (r > 0 || !is_watching(service->service, loaded->service_deployment))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "The service deployment has already ended.");
    record = loaded->service_deployment;
    for (size_t i = 0; i < body->n_alarm_names; i++)
        ADD(record, triggered_alarms, mem_string(body->alarm_names[i]));
    loaded->changed = true;
    failure.roll_back = record->configuration->alarms->rollback;
    return err_up(rollout_fail(a, service, &failure));
}
