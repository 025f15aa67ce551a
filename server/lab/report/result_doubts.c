/*
 * Finds what a scenario did not show although all its checks passed, and failures that the machine
 * may have caused. Every doubt is added to the summary, and a serious one changes the verdict.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/report/busy.h"
#include "server/lab/report/report.h"
#include "server/lab/report/result.h"

/* Return whether the scenario checks this condition for the service. */
static bool is_checked(const struct scenario *scenario, size_t service,
                       enum scenario_condition condition)
{
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct scenario_step *step = &scenario->steps[i];
        bool covers = step->service == service ||
                      (step->service == SCENARIO_ALL_SERVICES && service < step->service_count);

        if (covers && step->condition == condition)
            return true;
    }
    return false;
}

static bool was_desired(const struct watched_service *seen)
{
    for (size_t i = 0; i < seen->count; i++)
        if (seen->observations[i].desired > 0)
            return true;
    return false;
}

/* A scenario that counts the tasks has either seen them run, or expects none. */
static bool has_never_run(const struct scenario_run *run, size_t service)
{
    const struct watched_service *seen = &run->watched->services[service];

    for (size_t i = 0; i < seen->count; i++)
        if (seen->observations[i].running > 0)
            return false;
    return was_desired(seen) && !is_checked(run->scenario, service, SCENARIO_RUNNING) &&
           !is_checked(run->scenario, service, SCENARIO_STABLE);
}

/* Returns whether the doubt is serious. Silence or a 404 is not: the program may be no web server.
 * Neither is an error at `/` of a service that another one calls, perhaps at other paths. */
static bool add_silence(const struct scenario_run *run, size_t service, json_t *doubts)
{
    const struct watch_requests *requests = &run->watched->services[service].requests;
    const struct scenario_use *use = &run->scenario->uses[service];
    const struct load_stats_summary load =
        load_stats_summary(&run->timeline->stats[service], LOAD_STATS_ALL);
    const char *name = run->scenario->services[service];
    bool is_default = use->watch.kind == WATCH_DEFAULT;
    bool is_serious = load.requests > 0 || has_never_run(run, service) ||
                      (is_default ? requests->server_errors > 0 && !use->is_called
                                  : use->watch.kind != WATCH_OFF);

    if (is_default && use->is_created && !use->is_user_defined) /* One of the samples. */
        return false;
    if (load.answered > 0 || requests->has_worked ||
        (requests->to_balancer > requests->balancer_failed && !requests->accepts_rejections) ||
        is_checked(run->scenario, service, SCENARIO_ANSWERS))
        return false;
    if (is_serious)
        json_array_append_new(doubts, json_sprintf("%s never gave a good answer", name));
    else if (is_default && was_desired(&run->watched->services[service]))
        json_array_append_new(
            doubts,
            json_sprintf(
                "%s was not seen to work (add `watch %s` with a path, tcp, a command or off)", name,
                name));
    return is_serious;
}

/* `stable` also holds for tasks that have stopped working. */
static void add_bad_end(const struct scenario_run *run, size_t service, json_t *doubts)
{
    const struct watched_service *seen = &run->watched->services[service];
    const struct scenario_use *use = &run->scenario->uses[service];
    const struct service_observation *last;

    if (!seen->requests.has_worked || (use->is_created && !use->is_user_defined))
        return;
    last = &seen->observations[seen->count - 1];
    if (seen->requests.ends_in_errors || (last->answer == WATCH_SILENT && last->starting == 0))
        json_array_append_new(
            doubts, json_sprintf("%s %s at the end", run->scenario->services[service],
                                 seen->requests.ends_in_errors ? "gave errors" : "did not answer"));
    else if (last->starting > 0 && last->starting == last->running)
        json_array_append_new(doubts, json_sprintf("no new task of %s had answered yet at the end",
                                                   run->scenario->services[service]));
}

/* Add the serious doubts of faults, or the others; of equal ones, the first. Returns whether there
 * was one. */
static bool add_faults(const json_t *result, bool is_serious, json_t *doubts)
{
    json_auto_t *seen = json_object();
    const json_t *fault;
    size_t i;

    json_array_foreach(json_object_get(result, "faults"), i, fault)
    {
        const char *doubt = reply_text(fault, "doubt");
        bool is_in_vain = json_is_true(json_object_get(fault, "isAimed")) &&
                          json_is_true(json_object_get(fault, "hasMissed"));

        if (!doubt || json_object_get(seen, doubt) || is_in_vain != is_serious)
            continue;
        json_object_set_new(seen, doubt, json_true());
        json_array_append_new(doubts, json_sprintf("the fault in line %lld %s",
                                                   (long long)reply_number(fault, "line"), doubt));
    }
    return json_object_size(seen) > 0;
}

static void add_spared_tasks(const struct scenario *scenario, json_t *doubts)
{
    for (size_t i = 0; i < scenario->step_count && scenario->service_count > 0; i++) {
        const struct scenario_step *step = &scenario->steps[i];
        int len = (int)strcspn(step->text, " ");

        if (!step->spares_tasks)
            continue;
        json_array_append_new(
            doubts,
            json_sprintf(
                "the %.*s in line %u spared the tasks (`%.*s all` and `isolate` include them)", len,
                step->text, step->line, len, step->text));
        return;
    }
}

/* Returns the verdict. */
static const char *doubt_success(const struct scenario_run *run, const json_t *result,
                                 json_t *doubts)
{
    bool is_serious = false;

    if (strcmp(run->scenario->layout->options.runtime, "hollow") == 0)
        return "held";
    for (size_t i = 0; i < run->scenario->service_count; i++)
        is_serious |= add_silence(run, i, doubts);
    is_serious |= add_faults(result, true, doubts);
    add_spared_tasks(run->scenario, doubts);
    if (run->scenario->service_count > 0)
        add_faults(result, false, doubts);
    for (size_t i = 0; i < run->scenario->service_count; i++) {
        add_bad_end(run, i, doubts);
        if (run->timeline->undeployed[i])
            json_array_append_new(doubts, json_sprintf("the last deployment of %s %s",
                                                       run->scenario->services[i],
                                                       run->timeline->undeployed[i]));
    }
    return is_serious ? "inconclusive" : "held";
}

/* Returns the verdict. */
static const char *doubt_failure(const struct scenario_run *run, json_t *doubts)
{
    scope(text_free) char *reason = busy_explain(run);

    if (!reason)
        return "failed";
    json_array_append_new(doubts, json_string(reason));
    return "busy";
}

void result_add_doubts(const struct scenario_run *run, json_t *result)
{
    scope(buffer_fini) struct buffer summary = {0};
    json_t *doubts = json_array();

    json_object_set_new(result, "stalledMs", json_integer(busy_stalled_ms(run)));
    json_object_set_new(result, "doubts", doubts);
    if (report_is(result, "verdict", "held"))
        json_object_set_new(result, "verdict", json_string(doubt_success(run, result, doubts)));
    else if (report_is(result, "verdict", "failed"))
        json_object_set_new(result, "verdict", json_string(doubt_failure(run, doubts)));
    buffer_append_text(&summary, reply_text(result, "summary"));
    report_append_doubts(result, &summary);
    json_object_set_new(result, "summary", json_string(buffer_text(&summary)));
}
