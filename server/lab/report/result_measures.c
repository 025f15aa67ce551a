/*
 * Adds the measurements of the watch and the load to a result: leaders, zones and services.
 */
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/report/result.h"
#include "server/lab/world.h"

enum { COLUMNS_MAX = 150 }; /* Maximum length of a load's series. */

/* Extend the last span to `to_ms` if it has this value, or else add a span. Takes ownership of
 * `value`. */
static void add_span(json_t *spans, unsigned from_ms, unsigned to_ms, json_t *value)
{
    json_t *last = json_array_get(spans, json_array_size(spans) - 1);

    if (json_equal(json_object_get(last, "value"), value)) {
        json_object_set_new(last, "toMs", json_integer(to_ms));
        json_decref(value);
        return;
    }
    json_array_append_new(spans, json_pack("{s:I, s:I, s:o}", "fromMs", (json_int_t)from_ms, "toMs",
                                           (json_int_t)to_ms, "value", value));
}

/* ---- the lab */

static unsigned end_of(const struct watched *watched, size_t index)
{
    return index + 1 < watched->count ? watched->observations[index + 1].at_ms : watched->end_ms;
}

static json_t *leaders_of(const struct layout *layout, const struct watched *watched)
{
    json_t *spans = json_array();

    for (size_t i = 0; i < watched->count; i++) {
        int leader = watched->observations[i].leader;

        add_span(spans, watched->observations[i].at_ms, end_of(watched, i),
                 leader < 0 ? json_null() : json_string(layout->nodes[leader].name));
    }
    return spans;
}

static json_t *zones_of(const struct layout *layout, const struct watched *watched)
{
    json_t *zones = json_array();

    for (unsigned zone = 0; zone < layout->options.zones; zone++) {
        json_t *spans = json_array();

        for (size_t i = 0; i < watched->count; i++)
            add_span(spans, watched->observations[i].at_ms, end_of(watched, i),
                     json_integer(watched->observations[i].tasks[zone]));
        json_array_append_new(zones,
                              json_pack("{s:s, s:o}", "name", layout->zones[zone], "tasks", spans));
    }
    return zones;
}

/* ---- the watch's probes of a service */

static json_t *answers_of(const struct watched *watched, size_t service)
{
    static const char *const names[] = {[WATCH_NO_TARGET] = "unasked",
                                        [WATCH_SILENT] = "silent",
                                        [WATCH_PARTIAL] = "partly",
                                        [WATCH_ANSWERED] = "answered"};
    const struct watched_service *seen = &watched->services[service];
    json_t *spans = json_array();

    for (size_t i = 0; i < seen->count; i++)
        add_span(spans, seen->observations[i].at_ms,
                 i + 1 < seen->count ? seen->observations[i + 1].at_ms : watched->end_ms,
                 json_string(names[seen->observations[i].answer]));
    return spans;
}

static json_t *partial_summary(const struct watched *watched, size_t service)
{
    const struct watched_service *seen = &watched->services[service];
    unsigned longest_ms = watched_longest_ms(watched, service, WATCH_PARTIAL), run_ms = 0;
    struct service_observation worst = {0}; /* Within the longest span. */

    for (size_t i = 0; i < seen->count && (run_ms < longest_ms || worst.failing == 0); i++) {
        const struct service_observation *one = &seen->observations[i];
        unsigned until_ms = i + 1 < seen->count ? one[1].at_ms : watched->end_ms;

        if (run_ms == 0 || one->failing > worst.failing)
            worst = *one;
        run_ms = one->answer == WATCH_PARTIAL ? run_ms + until_ms - one->at_ms : 0;
    }
    return json_sprintf("answered in part for up to %.1f s: %u of its %u tasks did not",
                        longest_ms / 1000.0, worst.failing, worst.running);
}

/* Return a phrase that follows the service's name. Programs parse some of these. */
static json_t *watch_summary(const struct scenario_run *run, size_t service, bool has_lost)
{
    const struct watched *watched = run->watched;
    const struct watch_requests *requests = &watched->services[service].requests;
    unsigned silent_ms = watched_longest_ms(watched, service, WATCH_SILENT);
    scope(text_free) char *time =
        world_format_ms(run->scenario->layout->options.aws_speed, silent_ms);

    if (silent_ms > 0)
        return json_sprintf("did not answer for up to %s", time);
    if (requests->tasks_failed > 0)
        return partial_summary(watched, service);
    if (requests->balancer_failed > 0)
        return json_string("did not answer at its load balancer yet");
    if (has_lost)
        return json_string("answered the watch, but not all of its load");
    return json_string(requests->to_tasks + requests->to_balancer > 0
                           ? "answered whenever it was asked"
                           : "had no task that could be asked");
}

static json_t *requests_summary(const struct watch_requests *requests,
                                const struct scenario_watch *how)
{
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_format(&text, "its tasks answered %zu of %zu ",
                         requests->to_tasks - requests->tasks_failed, requests->to_tasks);
    if (how->kind == WATCH_TCP)
        buffer_append_text(&text, "TCP connections");
    else if (how->kind == WATCH_COMMAND)
        buffer_append_text(&text, "runs of the watch command");
    else if (requests->uses_health_check)
        buffer_append_text(&text, "probes of health status and port");
    else
        buffer_append_format(&text, "requests for %s", *requests->path ? requests->path : "/");
    if (requests->accepts_rejections && !requests->uses_health_check)
        buffer_append_text(&text, " (with 404 or the like)");
    if (requests->to_balancer > 0)
        buffer_append_format(&text, ", its load balancer %zu of %zu",
                             requests->to_balancer - requests->balancer_failed,
                             requests->to_balancer);
    if (!watched_should_respond(requests, how))
        buffer_append_text(&text, "; so recovery only counts its running tasks");
    return json_string(buffer_text(&text));
}

static json_t *watch_json(const struct watched *watched, size_t service,
                          const struct scenario_watch *how)
{
    const struct watch_requests *requests = &watched->services[service].requests;

    return json_pack(
        "{s:o, s:I, s:I, s:I, s:I, s:I, s:o}", "summary", requests_summary(requests, how),
        "taskRequests", (json_int_t)requests->to_tasks, "taskFailures",
        (json_int_t)requests->tasks_failed, "balancerRequests", (json_int_t)requests->to_balancer,
        "balancerFailures", (json_int_t)requests->balancer_failed, "silentMs",
        (json_int_t)watched_longest_ms(watched, service, WATCH_SILENT), "answers",
        answers_of(watched, service));
}

/* ---- the service's load */

static json_t *latency_json(const struct load_stats_summary *sum, uint32_t us)
{
    return sum->answered > 0 ? json_integer(us) : json_null();
}

static json_t *sum_json(const struct load_stats_summary *sum)
{
    return json_pack(
        "{s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:o}", "requests", (json_int_t)sum->requests, "atOnce",
        (json_int_t)sum->outcomes[LOAD_STATS_FIRST_TRY], "retried",
        (json_int_t)sum->outcomes[LOAD_STATS_RETRIED], "lost",
        (json_int_t)(sum->requests - sum->answered), "p50Us", latency_json(sum, sum->p50_us),
        "p90Us", latency_json(sum, sum->p90_us), "p99Us", latency_json(sum, sum->p99_us), "maxUs",
        latency_json(sum, sum->max_us));
}

/* Each column gets its own statistics, because a summary sorts all of its requests. */
static json_t *series_of(const struct load_stats *stats, unsigned end_ms)
{
    uint64_t width_ms =
        (end_ms / LOAD_STATS_BUCKET_MS / COLUMNS_MAX + 1) * (uint64_t)LOAD_STATS_BUCKET_MS;
    struct load_stats columns[COLUMNS_MAX] = {0};
    json_t *series = json_array();

    for (size_t i = 0; i < stats->count; i++) {
        uint64_t column = stats->requests[i].due_us / 1000 / width_ms;

        if (column < COLUMNS_MAX)
            load_stats_add(&columns[column], stats->requests[i]);
    }
    for (size_t i = 0; i < COLUMNS_MAX; i++) {
        struct load_stats_summary sum = load_stats_summary(&columns[i], LOAD_STATS_ALL);

        if (sum.requests > 0)
            json_array_append_new(
                series, json_pack("{s:I, s:I, s:o}", "fromMs", (json_int_t)(i * width_ms), "toMs",
                                  (json_int_t)((i + 1) * width_ms), "value", sum_json(&sum)));
        load_stats_fini(&columns[i]);
    }
    return series;
}

static json_t *load_json(const struct load_stats *stats, unsigned end_ms)
{
    struct load_stats_summary sum = load_stats_summary(stats, LOAD_STATS_ALL);
    scope(text_free) char *text = load_stats_format(&sum);
    json_t *load = sum_json(&sum);

    json_object_update_new(load, json_pack("{s:s, s:I, s:I, s:b, s:o}", "summary", text,
                                           "longestGapUs", (json_int_t)sum.gap_us, "uncounted",
                                           (json_int_t)stats->dropped, "isDirect", stats->is_direct,
                                           "series", series_of(stats, end_ms)));
    return load;
}

/* ---- combining the results */

static json_t *service_json(const struct scenario_run *run, size_t service)
{
    const struct load_stats *stats = &run->timeline->stats[service];
    const struct scenario_watch *how = &run->scenario->uses[service].watch;
    json_t *load = stats->count > 0 ? load_json(stats, run->watched->end_ms) : NULL;

    return json_pack(
        "{s:s, s:o, s:o, s:o?, s:o?}", "name", run->scenario->services[service], "summary",
        how->kind == WATCH_OFF ? json_string("was not watched")
                               : watch_summary(run, service, reply_number(load, "lost") > 0),
        "watch", watch_json(run->watched, service, how), "load", load, "operations",
        result_operations(&run->timeline->operations[service], run->watched->end_ms));
}

void result_add_measures(const struct scenario_run *run, json_t *result)
{
    const struct scenario *scenario = run->scenario;
    json_t *services = json_array();

    for (size_t i = 0; i < scenario->service_count && run->timeline->line_count > 0; i++) {
        size_t dropped = run->timeline->stats[i].dropped;

        json_array_append_new(services, service_json(run, i));
        if (run->timeline->operations[i].problem)
            json_array_append_new(json_object_get(result, "notes"),
                                  json_sprintf("some operations of %s are missing from this report",
                                               scenario->services[i]));
        if (dropped > 0)
            json_array_append_new(json_object_get(result, "notes"),
                                  json_sprintf("the last %zu requests of the load on %s are "
                                               "omitted from all statistics and recovery times",
                                               dropped, scenario->services[i]));
    }
    json_object_set_new(result, "services", services);
    json_object_set_new(result, "leaders", leaders_of(scenario->layout, run->watched));
    json_object_set_new(result, "zones", zones_of(scenario->layout, run->watched));
}
