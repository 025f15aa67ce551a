#include "server/lab/rehearsal/interactive/live_run.h"

#include <string.h>
#include <time.h>

#include "proto/level/version.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/rehearsal/definition.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/lab/report/commit.h"
#include "server/lab/report/kept_logs.h"
#include "server/lab/report/report.h"
#include "server/lab/report/result.h"

/* Stands for the scenario's file, of which only the directory matters. */
#define SCENARIO_PATH "./-"

struct live_run {
    char *text; /* The statements so far. */
    struct scenario *scenario;
    struct timeline timeline;
    struct watch *watch;
    struct rehearsal *rehearsal;
    int64_t began_ms; /* Since 1970. */
};

struct live_run *live_run_open(const struct layout_options *lab,
                               const struct rehearsal_options *options)
{
    struct live_run *run = mem_new(struct live_run);

    run->text = mem_string("");
    run->scenario = mem_new(struct scenario);
    run->scenario->layout = layout_new(lab);
    run->scenario->dir = mem_string(".");
    run->began_ms = (int64_t)time(NULL) * 1000;
    run->timeline = (struct timeline){.start_ms = timeline_now_ms(), .is_quiet = true};
    run->watch = watch_new(options->dir, options->endpoint, run->scenario, run->timeline.start_ms);
    run->rehearsal = rehearsal_open(run->scenario, options, &run->timeline);
    return run;
}

/* ---- growing the scenario */

/* Refuse what would have had to be known earlier. The caller frees the result. */
static char *check_not_late(const struct scenario *scenario, const struct scenario *longer)
{
    if (longer->has_history)
        return mem_string("history: only a scenario file can check it");
    for (size_t i = 0; i < scenario->service_count; i++)
        if (longer->uses[i].watch.kind != scenario->uses[i].watch.kind)
            return mem_format("watch: must be sent before or with the first statement about %s",
                              scenario->services[i]);
    return NULL;
}

/* Takes ownership of what `step` points to. */
static void add_step(struct scenario *scenario, struct scenario_step step)
{
    scenario->steps = mem_resize(scenario->steps, scenario->step_count + 1, sizeof step);
    scenario->steps[scenario->step_count++] = step;
}

/* Move the additions of `longer` into `scenario`, from whose older parts other threads borrow. */
static void extend(struct scenario *scenario, struct scenario *longer)
{
    size_t known = scenario->step_count;

    for (size_t i = known; i < longer->step_count; i++)
        add_step(scenario, longer->steps[i]);
    longer->step_count = known;
    for (size_t i = 0; i < longer->service_count; i++) {
        if (i < scenario->service_count)
            longer->uses[i].watch = scenario->uses[i].watch;
        else
            memcpy(scenario->services[i], longer->services[i], SCENARIO_SERVICE_SIZE);
        scenario->uses[i] = longer->uses[i];
        scenario->uses[i].rolls_back = true; /* A `deploy` may follow. */
    }
    scenario->service_count = longer->service_count;
}

/* Parses everything again, because a statement's meaning depends on the earlier ones. */
static char *add_statements(struct live_run *run, const char *statements)
{
    scope(text_free) char *text = mem_format("%s%s\n", run->text, statements);
    scope(scenario_free) struct scenario *longer = NULL;
    char *problem = strlen(text) > SCENARIO_BYTES_MAX
                        ? mem_format("a scenario must have at most %d bytes", SCENARIO_BYTES_MAX)
                        : scenario_read(text, &run->scenario->layout->options, true, &longer);

    if (!longer)
        return problem;
    problem = check_not_late(run->scenario, longer);
    if (!problem)
        problem = definition_read_all(longer, SCENARIO_PATH);
    if (problem)
        return problem;
    extend(run->scenario, longer);
    free(run->text);
    run->text = steal(text);
    return NULL;
}

/* ---- running */

/* A `deploy` could not see that its rollback would be expected. */
static void allow_rollbacks(struct live_run *run, size_t first)
{
    for (size_t i = first; i < run->scenario->step_count; i++) {
        const struct scenario_step *step = &run->scenario->steps[i];

        if (step->condition == SCENARIO_ROLLED_BACK)
            free(steal(run->rehearsal->services[step->service].deployed_arn));
    }
}

char *live_run_play(struct live_run *run, const char *statements, json_t *output, json_t *failures)
{
    size_t first_step = run->scenario->step_count, first_line = run->timeline.line_count;
    char *problem = add_statements(run, statements);

    if (problem)
        return problem;
    allow_rollbacks(run, first_step);
    watch_add_services(run->watch);
    rehearsal_run(run->rehearsal, first_step);
    for (size_t i = first_line; i < run->timeline.line_count; i++) {
        const struct timeline_line *line = &run->timeline.lines[i];

        if (line->mark == TIMELINE_FAILED) {
            scope(text_free) char *failure =
                mem_format("%s: %s", run->scenario->steps[line->step].text, line->text);

            json_array_append_new(failures, reply_string(failure));
        } else if (line->mark != TIMELINE_STEP) {
            json_array_append_new(output, reply_string(line->text));
        }
    }
    return NULL;
}

json_t *live_run_variables(struct live_run *run)
{
    json_t *variables = play_variables(run->rehearsal);

    if (run->rehearsal->variables)
        return variables;
    json_decref(variables);
    return NULL;
}

bool live_run_sleep(struct live_run *run, unsigned ms)
{
    return play_sleep(run->rehearsal, ms);
}

/* Returns SCENARIO_ALL_SERVICES if no statement has named it. */
static size_t find_service(const struct scenario *scenario, const char *name)
{
    for (size_t i = 0; i < scenario->service_count; i++)
        if (text_equals(name, scenario->services[i]))
            return i;
    return SCENARIO_ALL_SERVICES;
}

struct load_stats live_run_requests(struct live_run *run, const char *service,
                                    struct load_stats_span *out_span)
{
    size_t index = find_service(run->scenario, service);

    must(index != SCENARIO_ALL_SERVICES);
    return play_load_stats(run->rehearsal, index, out_span);
}

/* ---- the report */

void live_run_check(struct live_run *run, const struct live_check *check)
{
    struct scenario *scenario = run->scenario;
    size_t last = scenario->step_count;
    struct scenario_step step = {.kind = SCENARIO_EXPECT,
                                 .line = last ? scenario->steps[last - 1].line + 1 : 1,
                                 .text = mem_string(check->text),
                                 .command = "expect",
                                 .service = find_service(scenario, check->service)};

    if (step.service != SCENARIO_ALL_SERVICES) {
        step.condition = SCENARIO_OBJECTIVE;
        step.objective.kind = OBJECTIVE_LOST_COUNT;
    }
    add_step(scenario, step);
    timeline_log(&run->timeline, TIMELINE_STEP, last, "%s", check->text);
    timeline_log(&run->timeline, check->mark, last, "%s", check->outcome);
    timeline_attach(&run->timeline, check->evidence);
}

/* The test's own result is the last check, so that a failed test never has a green report. Its
 * failure is its own verdict, unless it may be that of a statement. */
static void add_test_result(struct live_run *run, const char *failure)
{
    bool is_own = timeline_count(&run->timeline, TIMELINE_FAILED) == 0;

    live_run_check(run,
                   &(struct live_check){.text = "the test passes",
                                        .outcome = failure ? failure : "it reported no failure",
                                        .mark = failure ? TIMELINE_FAILED : TIMELINE_PASSED,
                                        .evidence.is_certain = is_own});
}

json_t *live_run_close(struct live_run *run, const struct live_test *test)
{
    bool is_modified;
    scope(text_free) char *commit = commit_find(SCENARIO_PATH, &is_modified);
    json_t *report = report_begin(&(struct report_subject){version_text, run->began_ms,
                                                           run->rehearsal->options.seed,
                                                           test->command, commit, is_modified});
    const char *lab_dir = run->rehearsal->options.dir;
    struct watched watched;
    json_t *judged;
    struct scenario_run result = {.file = test->name,
                                  .command = test->command,
                                  .scenario = run->scenario,
                                  .timeline = &run->timeline,
                                  .watched = &watched};

    result.outcome = rehearsal_close(run->rehearsal) ? RUN_COMPLETE : RUN_INTERRUPTED;
    if (!test->has_own_checks)
        add_test_result(run, test->failure);
    watch_end(run->watch, &watched);
    judged = result_of(&result);
    if (test->logs_dir)
        kept_logs_write(&result, lab_dir, test->logs_dir, judged);
    report_add(report, judged);
    watched_fini(&watched);
    timeline_fini(&run->timeline);
    scenario_free(run->scenario);
    free(run->text);
    free(run);
    return report;
}
