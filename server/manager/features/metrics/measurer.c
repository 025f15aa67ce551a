#include "server/manager/features/metrics/measurer.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/components/component.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/cost/cost_collector.h"
#include "server/manager/features/metrics/broadcast.h"
#include "server/manager/features/metrics/enhanced.h"
#include "server/manager/features/metrics/measure.h"
#include "server/system/log.h"

enum { SAMPLE_MS = 10000, MINUTE_MS = 60000 };

struct measurer {
    struct controller controller;
    struct measurer_config config;
    uint64_t every_ms, sample_ms;
    uint64_t at_ms;          /* The time of the last run, rounded to sample_ms. */
    struct broadcast points; /* Not sent yet. */
    bool has_logged_unmeasured;

    /* Only set while this manager leads. */
    struct measured *measured;
    struct measured_groups groups;
    struct measured_proxies *proxies;
    void *memories[COMPONENTS_MAX]; /* For component.measure. */
    struct enhanced *enhanced;
    struct cost_collector *accountant; /* NULL if this manager stores no metrics. */
};

static struct measurer *measurer_of(struct controller *controller)
{
    return list_entry(controller, struct measurer, controller);
}

static bool ends_period(const struct measurer *measurer)
{
    return measurer->at_ms % measurer->every_ms == 0;
}

static uint32_t period_begin_s(const struct measurer *measurer)
{
    return (uint32_t)((measurer->at_ms - measurer->every_ms) / 1000);
}

/* `r` is the result of measuring. */
static void send_points(struct measurer *measurer, int r)
{
    if (r < 0)
        log_error("metrics.unmeasured error=\"%s\"", strerror(-r));
    if (!measurer->controller.is_stopping &&
        broadcast_send(&measurer->points, measurer->controller.host.inquiries) > 0)
        log_error("metrics.unmeasured error=\"too much is waiting to be sent to other managers\"");
}

static struct measurement measurement_of(struct measurer *measurer)
{
    return (struct measurement){.env = measurer->config.sources.env,
                                .core = measurer->controller.host.handle.core,
                                .from_ms = measurer->at_ms - measurer->sample_ms,
                                .to_ms = measurer->at_ms,
                                .points = &measurer->points,
                                .measured = measurer->measured,
                                .ends_period = ends_period(measurer)};
}

static void measure_local(struct measurer *measurer)
{
    const struct measurement measurement = measurement_of(measurer);

    for (size_t i = 0; i < component_count; i++)
        if (component_catalog[i]->measure_local)
            component_catalog[i]->measure_local(&measurement);
    send_points(measurer, 0);
}

static void measure_resources(struct measurer *measurer)
{
    const struct measure_sources *sources = &measurer->config.sources;
    const struct measurement measurement = measurement_of(measurer);
    int r = measure_tasks(sources, core_loop_now_ms(), measurer->measured);

    if (r == 0)
        r = measure_balancers(sources, &measurer->groups, measurer->measured, &measurer->points);
    if (r == 0)
        r = measure_connect(sources, measurer->proxies, core_loop_now_ms(), measurer->measured);
    for (size_t i = 0; i < component_count && r == 0; i++)
        if (component_catalog[i]->measure)
            r = component_catalog[i]->measure(&measurement, &measurer->memories[i]);
    measure_capacity(measurer->controller.host.handle.core, measurer->measured);
    if (ends_period(measurer))
        measured_broadcast(measurer->measured, period_begin_s(measurer),
                           measurer->every_ms < MINUTE_MS, &measurer->points);
    send_points(measurer, r);
}

static void measure_single_tasks(struct measurer *measurer)
{
    size_t unmeasured = 0; /* Tasks beyond ENHANCED_MAX. */
    int r = enhanced_sample(measurer->enhanced, &measurer->config.sources, core_loop_now_ms(),
                            &unmeasured);
    int cost_r = 0;

    if (ends_period(measurer))
        enhanced_end_period(measurer->enhanced, period_begin_s(measurer),
                            measurer->every_ms < MINUTE_MS, &measurer->points);
    if (measurer->accountant)
        cost_r = cost_collector_sample(measurer->accountant, (uint32_t)(measurer->at_ms / 1000),
                                       core_loop_now_ms(), &measurer->points);
    send_points(measurer, cost_r < 0 ? cost_r : r);
    if (unmeasured > 0 && !measurer->has_logged_unmeasured)
        log_warning("metrics.too_many_tasks tasks=%zu help=\"at most %d tasks and containers are "
                    "measured individually: set containerInsights to enabled for some clusters\"",
                    unmeasured, ENHANCED_MAX);
    measurer->has_logged_unmeasured = unmeasured > 0;
}

/* Return the next multiple of sample_ms on the wall clock, which may have been adjusted. A run that
 * started slightly early has already covered that time. */
static uint64_t next_run_ms(const struct measurer *measurer)
{
    uint64_t wall_ms = core_loop_wall_ms();
    uint64_t left_ms = measurer->sample_ms - wall_ms % measurer->sample_ms;

    if (wall_ms + left_ms == measurer->at_ms)
        left_ms += measurer->sample_ms;
    return core_loop_now_ms() + left_ms;
}

/* Alarms wait for the resource points, so those are sent before
 * the many per-task points are built. */
static uint64_t measurer_run(struct controller *controller)
{
    struct measurer *measurer = measurer_of(controller);
    uint64_t sample_ms = measurer->sample_ms;

    measurer->at_ms = (controller->wall_ms + sample_ms / 2) / sample_ms * sample_ms;
    measure_local(measurer);
    if (controller->is_leader) {
        measure_resources(measurer);
        measure_single_tasks(measurer);
    }
    return next_run_ms(measurer);
}

static struct cost_collector *new_accountant(const struct measurer *measurer)
{
    const struct cost_collector_config config = {.env = measurer->config.sources.env,
                                                 .usages = measurer->config.sources.usages,
                                                 .metrics = measurer->config.metrics,
                                                 .sample_s = (uint32_t)(measurer->sample_ms / 1000),
                                                 .period_s = (uint32_t)(measurer->every_ms / 1000)};

    return config.metrics ? cost_collector_new(&config) : NULL;
}

static uint64_t measurer_start(struct controller *controller)
{
    struct measurer *measurer = measurer_of(controller);

    measurer->measured = measured_new();
    measurer->proxies = measured_proxies_new(controller->now_ms);
    measurer->enhanced = enhanced_new(ENHANCED_MAX);
    measurer->accountant = new_accountant(measurer);
    return controller->due_ms;
}

static void measurer_stop(struct controller *controller)
{
    struct measurer *measurer = measurer_of(controller);

    measured_free(steal(measurer->measured));
    measured_groups_fini(&measurer->groups);
    measured_proxies_free(steal(measurer->proxies));
    for (size_t i = 0; i < component_count; i++)
        if (measurer->memories[i])
            component_catalog[i]->forget(steal(measurer->memories[i]));
    enhanced_free(steal(measurer->enhanced));
    cost_collector_free(steal(measurer->accountant));
}

static void measurer_free(struct controller *controller)
{
    broadcast_fini(&measurer_of(controller)->points);
    free(measurer_of(controller));
}

struct controller *measurer_new(const struct measurer_config *config)
{
    static const struct controller_type type = {
        .name = "measurer",
        .runs_on_followers = true,
        .start = measurer_start,
        .run = measurer_run,
        .stop = measurer_stop,
        .free = measurer_free,
    };
    struct measurer *measurer = mem_new(struct measurer);

    measurer->config = *config;
    measurer->every_ms = config->every_ms / 1000 * 1000;
    measurer->sample_ms = measurer->every_ms % SAMPLE_MS == 0 ? SAMPLE_MS : measurer->every_ms;
    if (measurer->sample_ms < SAMPLE_MS)
        usages_want(config->sources.usages, USAGES_FOR_METRICS, (unsigned)measurer->sample_ms);
    measurer->controller.type = &type;
    measurer->controller.due_ms = next_run_ms(measurer);
    return &measurer->controller;
}
