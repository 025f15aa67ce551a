#include "server/manager/features/scaling/scaler.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/features/scaling/scheduled_actions.h"
#include "server/system/log.h"

enum {
    MEASUREMENTS = 3, /* Minimum number of measurements before a service is scaled out. */
    INTERVAL_MIN_MS = 500,
    INTERVAL_MAX_MS = 10000,
};

struct scaler {
    struct controller controller;
    struct track_rules rules;
    struct scale_sources sources;
    unsigned period_ms;
    struct scale_memory *memory;
    struct scheduled_actions *scheduled;
};

/* Internal: clients cannot call these. */
static const struct operation scale_service = {.name = "ScaleService",
                                               .request = &command__scale_service__descriptor,
                                               .kind = OPERATION_CHANGES,
                                               .build = build_scale_service};
static const struct operation run_scheduled_action = {
    .name = "RunScheduledAction",
    .request = &command__run_scheduled_action__descriptor,
    .kind = OPERATION_CHANGES};

static struct scaler *scaler_of(struct controller *controller)
{
    return list_entry(controller, struct scaler, controller);
}

static void log_action(struct controller *controller, struct submission *submission)
{
    const Command__RunScheduledAction *run = (const void *)submission->request;

    (void)controller;
    if (submission->succeeded)
        log_info("schedule.done service=%" PRIu64 " action=%s at_ms=%" PRIu64, run->service_seq,
                 run->id, run->at_ms);
}

static int run_actions(struct controller *controller)
{
    Command__RunScheduledAction **due;
    size_t count;
    int r = scheduled_actions_find_due(scaler_of(controller)->scheduled, controller->host.env,
                                       controller->wall_ms, &due, &count);

    for (size_t i = 0; i < count; i++)
        controller_submit(controller, &run_scheduled_action, &due[i]->base, log_action, NULL);
    free(due);
    return err_up(r);
}

static void log_scaled(struct controller *controller, struct submission *submission)
{
    const Command__ScaleService *scale = (const void *)submission->request;

    (void)controller;
    if (submission->succeeded)
        log_info("service.scaled service=%" PRIu64 " from=%u to=%u cause=\"%s\"",
                 scale->service_seq, scale->from, scale->to, scale->cause);
}

/* Scheduled actions are submitted first, because they move the bounds within which policies act. */
static uint64_t scaler_run(struct controller *controller)
{
    struct scaler *scaler = scaler_of(controller);
    Command__ScaleService **scales;
    size_t count, policies;
    int r = scale_evaluate(scaler->memory, &scaler->rules, controller->host.env, &scaler->sources,
                           controller->now_ms, controller->wall_ms, &scales, &count, &policies);

    if (r == 0)
        r = run_actions(controller);
    if (r < 0)
        log_error("scaler.failed error=\"%s\"", strerror(-r));
    for (size_t i = 0; i < count; i++)
        controller_submit(controller, &scale_service, &scales[i]->base, log_scaled, NULL);
    free(scales);
    usages_want(scaler->sources.usages, USAGES_FOR_SCALING, policies > 0 ? scaler->period_ms : 0);
    return controller->now_ms + scaler->period_ms;
}

static uint64_t scaler_start(struct controller *controller)
{
    struct scaler *scaler = scaler_of(controller);

    scaler->memory = scale_memory_new();
    scaler->scheduled = scheduled_actions_new();
    return 0;
}

static void scaler_stop(struct controller *controller)
{
    struct scaler *scaler = scaler_of(controller);

    scale_memory_free(steal(scaler->memory));
    scheduled_actions_free(steal(scaler->scheduled));
}

static void scaler_free(struct controller *controller)
{
    free(scaler_of(controller));
}

static unsigned interval_ms(const struct track_rules *rules)
{
    uint64_t ms = rules->out_after_ms / MEASUREMENTS;

    if (ms < INTERVAL_MIN_MS)
        return INTERVAL_MIN_MS;
    return ms < INTERVAL_MAX_MS ? (unsigned)ms : INTERVAL_MAX_MS;
}

struct controller *scaler_new(const struct track_rules *rules, const struct scale_sources *sources)
{
    static const struct controller_type type = {
        .name = "scaler",
        .start = scaler_start,
        .run = scaler_run,
        .stop = scaler_stop,
        .free = scaler_free,
    };
    struct scaler *scaler = mem_new(struct scaler);

    scaler->controller.type = &type;
    scaler->rules = *rules;
    scaler->sources = *sources;
    scaler->period_ms = interval_ms(rules);
    return &scaler->controller;
}
