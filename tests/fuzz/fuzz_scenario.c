/* Any bytes as a scenario must be refused with a line number, or produce a report. As an earlier
 * report, they must be refused or be usable for comparison. */
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/report/compare.h"
#include "server/lab/report/report.h"
#include "server/lab/report/result.h"

/* earlier: NULL for none. */
static void report_on(const struct scenario *scenario, const char *about, const json_t *earlier)
{
    const struct timeline account = {0};
    const struct watched watched = {0};
    json_t *report = report_begin(&(struct report_subject){.version = "1", .command = "run"});
    json_t *result = result_of(
        &(struct scenario_run){"a.lab", about, "run", scenario, &account, &watched, RUN_COMPLETE});
    scope(buffer_fini) struct buffer out = {0};

    if (earlier) {
        compare_begin(report, earlier);
        compare_result(result, earlier);
    }
    report_add(report, result);
    report_json(report, &out);
    report_html(report, &out);
    report_junit(report, &out);
    report_markdown(report, &out);
    json_decref(report);
}

static void play(const char *text, bool runs, const json_t *earlier)
{
    scope(scenario_free) struct scenario *scenario = NULL;
    scope(text_free) char *problem = NULL;
    struct layout_options options;

    layout_options_default(&options);
    problem = scenario_read(text, &options, runs, &scenario);
    if (problem)
        must(strncmp(problem, "line ", strlen("line ")) == 0);
    else
        report_on(scenario, text, earlier);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    scope(text_free) char *text = mem_format("%.*s", (int)len, len ? (const char *)data : "");
    json_t *earlier = json_loads(text, 0, NULL);

    if (compare_problem(earlier))
        play(text, len % 2, NULL);
    else
        play("kill leader; expect leader", false, earlier);
    json_decref(earlier);
    return 0;
}
