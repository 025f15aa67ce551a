#include "server/lab/check_zones/zone_cut.h"

#include <stdarg.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/control.h"
#include "server/lab/rehearsal/interactive/live_run.h"
#include "server/lab/report/report.h"
#include "server/lab/world.h"

#define REQUEST_TIMEOUT "5s"

enum { POLL_MS = 250, BASELINE_TIMEOUT_MS = 15 * 1000, RESTORE_TIMEOUT_MS = 30 * 1000 };

/* A service under load. */
struct probed {
    struct deployed_service *service;
    struct zone_evidence evidence;
    uint64_t cut_us;  /* On the clock of its requests; 0 before the cut. */
    int64_t short_ms; /* When it was last seen without all its tasks. */
};

struct cutting {
    const struct zone_cut *cut;
    struct live_run *run;
    struct probed probed[SCENARIO_SERVICES_MAX];
    size_t count;
};

/* Loop over the services that are still being measured. */
#define each_measured(name, cutting)                                                               \
    for (struct probed * (name) = (cutting)->probed;                                               \
         (name) < (cutting)->probed + (cutting)->count; (name)++)                                  \
        if (!(name)->evidence.obstacle)

/* Run a statement. Returns NULL, or why it failed, which the caller frees. */
__attribute__((format(printf, 2, 3))) static char *play(struct cutting *cutting, const char *format,
                                                        ...)
{
    json_auto_t *output = json_array(), *failures = json_array(), *statement;
    char *problem;
    va_list args;

    va_start(args, format);
    statement = json_vsprintf(format, args);
    va_end(args);
    problem = live_run_play(cutting->run, json_string_value(statement), output, failures);
    return problem ? problem : mem_string(json_string_value(json_array_get(failures, 0)));
}

/* Stop measuring all services, unless `reason` is NULL. */
static void set_obstacle(struct cutting *cutting, const char *reason)
{
    each_measured (probed, cutting)
        probed->evidence.obstacle = mem_string(reason);
}

static void fetch_requests(struct cutting *cutting, struct probed *probed)
{
    struct zone_evidence *evidence = &probed->evidence;

    load_stats_fini(&evidence->stats);
    evidence->stats = live_run_requests(cutting->run, probed->service->name, &evidence->cut);
    evidence->cut.from_us = MAX(evidence->cut.from_us, probed->cut_us);
}

/* ---- before the cut */

/* Each path is requested at least once a second, so that every span of evidence covers it. */
static void start_load(struct cutting *cutting, struct probed *probed)
{
    struct deployed_service *service = probed->service;

    probed->evidence.obstacle =
        play(cutting, "load %s %u/s%s timeout " REQUEST_TIMEOUT, service->name,
             MAX(cutting->cut->rate, service->chosen_count), buffer_text(&service->paths));
}

/* Many an API has nothing at `/`. */
static void try_health_path(struct cutting *cutting, struct probed *probed)
{
    struct deployed_service *service = probed->service;
    const struct load_stats_span span = probed->evidence.cut;
    scope(text_free) char *path = NULL;

    if (!service->health_path || span.until_us < span.from_us + ZONE_BASELINE_MS * UINT64_C(1000) ||
        load_stats_summary(&probed->evidence.stats, span).answered > 0)
        return;
    path = steal(service->health_path);
    buffer_clear(&service->paths);
    buffer_append_format(&service->paths, " path %s", path);
    start_load(cutting, probed);
}

static void await_baseline(struct cutting *cutting, struct probed *probed)
{
    int64_t until_ms = timeline_now_ms() + BASELINE_TIMEOUT_MS;

    while (!probed->evidence.obstacle) {
        fetch_requests(cutting, probed);
        if (zone_has_baseline(&probed->evidence))
            break;
        if (timeline_now_ms() < until_ms && live_run_sleep(cutting->run, POLL_MS)) {
            try_health_path(cutting, probed);
        } else {
            const struct load_stats_summary sum =
                load_stats_summary(&probed->evidence.stats, probed->evidence.cut);
            scope(text_free) char *summary = load_stats_format(&sum);

            probed->evidence.obstacle = mem_format("it failed before the cut at%s: %s",
                                                   buffer_text(&probed->service->paths), summary);
        }
    }
    free(steal(probed->service->health_path)); /* A path that fails later is not replaced. */
}

/* Returns whether a service is ready for the cut. */
static bool prepare(struct cutting *cutting)
{
    bool is_ready = false;

    each_measured (probed, cutting)
        start_load(cutting, probed);
    each_measured (probed, cutting)
        await_baseline(cutting, probed);
    each_measured (probed, cutting) {
        fetch_requests(cutting, probed);
        probed->cut_us = probed->evidence.cut.until_us;
        is_ready = true;
    }
    return is_ready;
}

/* ---- during the cut */

/* While the managers elect a leader, the last observation stands. */
static void count_tasks(const struct cutting *cutting, struct probed *probed)
{
    const struct service_api *api = &cutting->cut->application->api;
    long desired = service_desired_count(api, probed->service->name), count = 0;
    struct service_tasks tasks = {0};

    if (desired >= 0 && service_tasks_list(api, probed->service->name, &tasks)) {
        for (size_t i = 0; i < tasks.count; i++)
            count += !text_equals(tasks.all[i].zone, cutting->cut->trial.zone);
        free(steal(probed->evidence.shortfall));
        if (count < desired)
            probed->evidence.shortfall =
                mem_format("only %ld of its %ld tasks run in other zones", count, desired);
        service_tasks_fini(&tasks);
    }
    if (probed->evidence.shortfall)
        probed->short_ms = timeline_now_ms();
}

static bool have_all_recovered(struct cutting *cutting)
{
    bool have_all = true;

    each_measured (probed, cutting) {
        count_tasks(cutting, probed);
        have_all &= timeline_now_ms() >= probed->short_ms + ZONE_PROOF_MS;
        fetch_requests(cutting, probed);
        have_all &= zone_outage_has_ended(&probed->evidence);
    }
    return have_all;
}

/* Tasks that have only just appeared may be about to crash again. */
static void explain_shortfall(const struct cutting *cutting, struct probed *probed)
{
    scope(text_free) char *shortfall = steal(probed->evidence.shortfall), *event = NULL;

    if (!shortfall && timeline_now_ms() >= probed->short_ms + ZONE_PROOF_MS)
        return;
    event = service_failure_event(&cutting->cut->application->api, probed->service->name);
    probed->evidence.shortfall =
        mem_format("%s%s%s", shortfall ? shortfall : "its tasks were not replaced in time",
                   event ? ": " : "", event ? event : "");
}

/* Some failures come late, as when a database's failover breaks its clients. */
static void hold(struct cutting *cutting)
{
    int64_t now_ms = timeline_now_ms();
    int64_t min_ms = now_ms + world_recovery_ms(cutting->cut->trial.aws_speed);
    int64_t max_ms = now_ms + cutting->cut->timeout_ms + ZONE_PROOF_MS;

    each_measured (probed, cutting) {
        probed->evidence.shortfall = mem_string("no manager reports its tasks");
        probed->short_ms = now_ms;
    }
    while (now_ms < max_ms && live_run_sleep(cutting->run, POLL_MS)) {
        now_ms = timeline_now_ms();
        if (have_all_recovered(cutting) && now_ms >= min_ms)
            return;
    }
    each_measured (probed, cutting)
        explain_shortfall(cutting, probed);
}

/* This is no statement, because a signal must not prevent it. The next settle_lab() notices if it
 * fails. */
static void restore_zone(const struct zone_cut *cut)
{
    json_auto_t *request =
        json_pack("{s:s, s:[s]}", "verb", "restore-zone", "args", cut->trial.zone);
    json_auto_t *response = NULL;

    (void)control_request(cut->dir, request, RESTORE_TIMEOUT_MS, &response);
}

/* ---- the result */

/* `probed` is NULL for a subject without a load. */
static void judge(const struct cutting *cutting, const char *subject, const struct probed *probed,
                  json_t *rows)
{
    const struct zone_trial *trial = &cutting->cut->trial;
    struct live_check check = {.service = probed ? probed->service->name : NULL};
    json_t *row = zone_verdict(trial, subject, probed ? &probed->evidence : NULL, &check.evidence);
    scope(text_free) char *text = mem_format("%s survives %s", subject, trial->zone);
    scope(text_free) char *outage = mem_format("its outage was %s", reply_text(row, "outage"));

    check.text = text;
    check.outcome = reply_text(row, "cause") ? reply_text(row, "cause") : outage;
    check.mark = report_is(row, "result", "survived") ? TIMELINE_PASSED
                 : report_is(row, "result", "failed") ? TIMELINE_FAILED
                                                      : TIMELINE_INFO;
    live_run_check(cutting->run, &check);
    json_array_append_new(rows, row);
}

static void judge_all(const struct cutting *cutting, json_t *rows)
{
    const struct zone_cut *cut = cutting->cut;
    json_auto_t *judged = json_object();
    const json_t *finding;
    size_t i;

    for (i = 0; i < cutting->count; i++) {
        judge(cutting, cutting->probed[i].service->subject, &cutting->probed[i], rows);
        json_object_set_new(judged, cutting->probed[i].service->subject, json_true());
    }
    json_array_foreach(cut->trial.findings, i, finding)
    {
        const char *subject = zone_finding_affects(finding, cut->trial.zone);

        if (!subject || json_object_get(judged, subject) ||
            application_skips(cut->application, subject))
            continue;
        judge(cutting, subject, NULL, rows);
        json_object_set_new(judged, subject, json_true());
    }
}

/* The checks that held must not hide a service that was not tested. */
static void doubt_untested(const json_t *rows, json_t *result)
{
    json_t *doubt;

    if (!report_is(result, "verdict", "held") && !report_is(result, "verdict", "unchecked"))
        return;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        if (!report_is(row, "result", "untested"))
            continue;
        doubt = json_sprintf("%s was not tested: %s", reply_text(row, "service"),
                             reply_text(row, "cause"));
        json_object_set_new(result, "verdict", json_string("inconclusive"));
        json_object_set_new(result, "summary",
                            json_sprintf("%s; inconclusive: %s", reply_text(result, "summary"),
                                         json_string_value(doubt)));
        json_array_append_new(json_object_get(result, "doubts"), doubt);
    }
}

json_t *zone_cut_run(const struct zone_cut *cut, json_t *rows)
{
    const struct application *application = cut->application;
    const struct rehearsal_options options = {
        .dir = cut->dir, .endpoint = application->api.endpoint, .seed = 1};
    struct cutting cutting = {.cut = cut, .run = live_run_open(&cut->layout->options, &options)};
    const struct live_test test = {.name = cut->trial.zone,
                                   .command = cut->command,
                                   .logs_dir = cut->logs_dir,
                                   .has_own_checks = true};
    json_auto_t *own_rows = json_array(), *report = NULL;
    json_t *result;
    bool is_cut;

    for (size_t i = 0; i < application->count; i++)
        if (application->services[i].paths.len > 0)
            cutting.probed[cutting.count++].service = &application->services[i];
    set_obstacle(&cutting, cut->obstacle);
    is_cut = prepare(&cutting);
    if (is_cut) {
        scope(text_free) char *problem = play(&cutting, "fail-zone %s", cut->trial.zone);

        set_obstacle(&cutting, problem);
        hold(&cutting);
    }
    if (!live_run_sleep(cutting.run, 1))
        set_obstacle(&cutting, "the check was interrupted");
    judge_all(&cutting, own_rows);
    report = live_run_close(cutting.run, &test);
    result = json_incref(json_array_get(json_object_get(report, "scenarios"), 0));
    if (is_cut)
        restore_zone(cut);
    if (report_is(result, "verdict", "busy"))
        zone_rows_excuse(own_rows);
    doubt_untested(own_rows, result);
    json_array_extend(rows, own_rows);
    for (size_t i = 0; i < cutting.count; i++)
        zone_evidence_fini(&cutting.probed[i].evidence);
    return result;
}
