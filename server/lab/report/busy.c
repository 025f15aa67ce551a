#include "server/lab/report/busy.h"

#include <sys/param.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"

enum {
    /* A request passes through several processes, which wait at other moments than the timer. So it
     * is also credited with the stalls within NEARBY_MS, up to NEARBY_CREDIT_MS. */
    NEARBY_MS = 250,
    NEARBY_CREDIT_MS = 50,
    ERROR_STALL_MS = 250,     /* A service's own timeout may turn such a stall into an error. */
    CHECK_STALL_MS = 1000,    /* The minimum for a statement without a shorter time limit. */
    DEADLY_STALL_MS = 2000,   /* Enough to fail a health check, or to lose a worker. */
    LOSS_NOTICED_MS = 5000,   /* The watch sees a lost worker within this time. */
    AFTERMATH_MS = 30 * 1000, /* The time that a lab gets to catch up. */
};

struct failure {
    const struct scenario_run *run;
    const struct timeline_line *line;
    const struct scenario_step *step;
    int64_t from_ms; /* It covers the time from here to its line. */
};

static unsigned stalled_ms(const struct scenario_run *run, unsigned min_ms, int64_t from_ms,
                           int64_t until_ms)
{
    struct stalls stalls = stalls_at_least(&run->watched->stalls, min_ms);
    unsigned ms = stalls_within_ms(&stalls, from_ms, until_ms);

    stalls_fini(&stalls);
    return ms;
}

unsigned busy_stalled_ms(const struct scenario_run *run)
{
    return stalled_ms(run, STALL_LONG_MS, 0, run->watched->end_ms);
}

/* `wait 5s; expect web stable` gives the service five seconds, so the check covers them. */
static int64_t covered_from_ms(const struct scenario_run *run, const struct timeline_line *line)
{
    const struct scenario_step *steps = run->scenario->steps, *step = &steps[line->step];
    size_t first = line->step;

    if (step->condition == SCENARIO_OBJECTIVE)
        return (int64_t)(line->evidence.requests.from_us / 1000);
    if (step->condition == SCENARIO_NONE_RESTARTED || step->condition == SCENARIO_HISTORY_GAP)
        return 0;
    while (!step->tool.command && first > 0 && steps[first - 1].kind == SCENARIO_PAUSE)
        first--;
    while (line > run->timeline->lines && (line->mark != TIMELINE_STEP || line->step != first))
        line--;
    return line->at_ms;
}

/* ---- stalls: each excuse is the stalled time that explains the failure, or 0 */

/* Return the request as measured by a clock that stops during stalls. */
static struct load_stats_request without_stalls(struct load_stats_request request,
                                                const struct stalls *stalls)
{
    int64_t due_ms = (int64_t)(request.due_us / 1000), sent_ms = due_ms + request.late_ms;
    int64_t end_ms = due_ms + request.latency_us / 1000;
    unsigned in_flight_ms = stalls_within_ms(stalls, sent_ms, end_ms);
    unsigned nearby_ms = stalls_within_ms(stalls, due_ms - NEARBY_MS, end_ms + NEARBY_MS);
    uint64_t credit_ms = request.late_ms + in_flight_ms + MIN(nearby_ms, NEARBY_CREDIT_MS);

    if (!load_stats_is_answered(&request) && in_flight_ms > (end_ms - sent_ms) / 2 &&
        (request.outcome == LOAD_STATS_HUNG || in_flight_ms >= ERROR_STALL_MS)) {
        request.outcome = LOAD_STATS_FIRST_TRY;
        request.latency_us = 0;
    }
    request.due_us -= stalls_within_ms(stalls, 0, due_ms) * UINT64_C(1000);
    request.latency_us -= (uint32_t)MIN(request.latency_us, credit_ms * 1000);
    return request;
}

static unsigned excuse_objective(const struct failure *failure)
{
    const struct objective *objective = &failure->step->objective;
    const struct load_stats *stats = &failure->run->timeline->stats[failure->step->service];
    const struct load_stats_span span = failure->line->evidence.requests;
    struct stalls stalls =
        stalls_at_least(&failure->run->watched->stalls,
                        objective->ms ? MIN(objective->ms / 10, STALL_LONG_MS) : STALL_LONG_MS);
    struct load_stats adjusted = {.dropped = stats->dropped};
    scope(buffer_fini) struct buffer unused = {0};
    unsigned ms = 0;

    for (size_t i = 0; i < stats->count; i++)
        if (stats->requests[i].due_us >= span.from_us && stats->requests[i].due_us < span.until_us)
            load_stats_add(&adjusted, without_stalls(stats->requests[i], &stalls));
    if (objective_is_met(objective, &adjusted, LOAD_STATS_ALL, &unused))
        ms = stalls_within_ms(&stalls, failure->from_ms, failure->line->at_ms);
    load_stats_fini(&adjusted);
    stalls_fini(&stalls);
    return ms;
}

static unsigned excuse_timeout(const struct failure *failure)
{
    const struct scenario_step *step = failure->step;
    unsigned ms = stalled_ms(failure->run, STALL_LONG_MS, failure->from_ms, failure->line->at_ms);
    unsigned limit_ms = step->ms ? step->ms : step->tool.timeout_ms;
    unsigned min_ms = limit_ms ? MIN(limit_ms / 2, CHECK_STALL_MS) : CHECK_STALL_MS;

    return ms >= min_ms && ms >= (failure->line->at_ms - failure->from_ms) / 3 ? ms : 0;
}

static unsigned excuse(const struct failure *failure)
{
    const struct scenario_step *step = failure->step;

    if (step->objective.is_lower_bound)
        return 0;
    switch (step->condition) {
    case SCENARIO_OBJECTIVE:
        return excuse_objective(failure);
    case SCENARIO_NONE_RESTARTED:
        return stalled_ms(failure->run, DEADLY_STALL_MS, 0, failure->line->at_ms);
    case SCENARIO_HISTORY_GAP:
        return stalled_ms(failure->run, step->objective.ms / 3, 0, failure->line->at_ms);
    default:
        return excuse_timeout(failure);
    }
}

/* ---- explanations: each returns NULL, or a message that the caller frees */

static char *explain_by_stalls(const struct failure *failure)
{
    char stalled[LOAD_STATS_TIME_SIZE], covered[LOAD_STATS_TIME_SIZE];
    uint64_t ms = excuse(failure), covered_ms = (uint64_t)(failure->line->at_ms - failure->from_ms);

    if (ms == 0)
        return NULL;
    return mem_format("this machine stalled for %s of the %s that line %u covers, so it seems too "
                      "busy (free some CPU)",
                      load_stats_format_time(ms * 1000, stalled),
                      load_stats_format_time(covered_ms * 1000, covered), failure->step->line);
}

static char *explain_by_loss(const struct failure *failure)
{
    const struct scenario_run *run = failure->run;
    const json_t *loss;
    size_t i;

    json_array_foreach(run->watched->lost_workers.losses, i, loss)
    {
        int64_t at_ms = reply_number(loss, "atMs") - run->timeline->start_ms;
        bool had_fault =
            lost_workers_is_explained(reply_number(loss, "atMs"), run->watched->fault_log);

        if (at_ms > failure->line->at_ms || at_ms + AFTERMATH_MS < failure->from_ms ||
            (had_fault && stalled_ms(run, DEADLY_STALL_MS, at_ms - LOSS_NOTICED_MS, at_ms) == 0))
            continue;
        return mem_format("%s was lost %s, so this machine seems too busy (free some CPU, or raise "
                          "CAIS_WORKER_LOST_MS)",
                          reply_text(loss, "name"), had_fault ? "in a stall" : "without a fault");
    }
    return NULL;
}

static char *explain(const struct failure *failure)
{
    char *reason = explain_by_loss(failure);

    return reason ? reason : explain_by_stalls(failure);
}

/* The statements after an excused `wait until` ran too early, so their failures show nothing. */
char *busy_explain(const struct scenario_run *run)
{
    scope(text_free) char *first = NULL;
    int64_t unready_until_ms = 0;

    for (size_t i = 0; i < run->timeline->line_count; i++) {
        const struct timeline_line *line = &run->timeline->lines[i];
        struct failure failure = {run, line, &run->scenario->steps[line->step], 0};
        scope(text_free) char *reason = NULL;

        if (line->mark != TIMELINE_FAILED)
            continue;
        failure.from_ms = covered_from_ms(run, line);
        reason = explain(&failure);
        if (line->evidence.is_certain || (!reason && line->at_ms >= unready_until_ms))
            return NULL;
        if (reason && failure.step->kind == SCENARIO_WAIT)
            unready_until_ms = (int64_t)line->at_ms + AFTERMATH_MS;
        if (!first)
            first = steal(reason);
    }
    return steal(first);
}
