#include "server/lab/report/compare.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/cli/reply.h"
#include "server/lab/load/load_stats.h"
#include "server/lab/report/report.h"

/* A value counts as changed if it differs by this factor, and also by the absolute amount below. */
#define CHANGED_FACTOR 1.25
#define RECOVERY_MS    500.0
#define LATENCY_US     2000.0
#define LOST_PERCENT   0.1

static bool differ(double a, double b, double min_difference)
{
    double low = a < b ? a : b, high = a < b ? b : a;

    return high - low >= min_difference && high >= low * CHANGED_FACTOR;
}

/* Takes ownership of `summary`. */
static void add(json_t *changes, const char *subject, bool is_worse, json_t *summary)
{
    json_array_append_new(changes, json_pack("{s:s, s:b, s:o}", "subject", subject, "isWorse",
                                             is_worse, "summary", summary));
}

/* ---- statements, faults and services (`then` is NULL for a new one) */

static void compare_statement(json_t *changes, const json_t *now, const json_t *then)
{
    const char *name = reply_text(now, "name");
    bool fails = report_is(now, "outcome", "failed"), failed = report_is(then, "outcome", "failed");
    bool passed = report_is(then, "outcome", "held") || report_is(then, "outcome", "done");

    if (fails && !failed)
        add(changes, name, true,
            json_sprintf("%s, in line %lld", passed ? "newly fails" : "is new, and fails",
                         (long long)reply_number(now, "line")));
    else if (failed && (report_is(now, "outcome", "held") || report_is(now, "outcome", "done")))
        add(changes, name, false, json_string("holds again"));
}

static double recovery_ms(const json_t *recovery)
{
    return report_is(recovery, "outcome", "recovered") ? (double)reply_number(recovery, "ms") : 0;
}

static void compare_fault(json_t *changes, const json_t *fault, const json_t *earlier)
{
    const json_t *now = json_object_get(fault, "recovery");
    const json_t *then = json_object_get(earlier, "recovery");
    const char *name = reply_text(fault, "name"), *summary = reply_text(now, "summary");
    bool is_unrecovered = report_is(now, "outcome", "unrecovered");

    if (!then)
        return;
    if (report_is(then, "outcome", "unrecovered")) {
        if (!is_unrecovered)
            add(changes, name, false, json_sprintf("%s; previously it did not recover", summary));
    } else if (is_unrecovered || differ(recovery_ms(now), recovery_ms(then), RECOVERY_MS)) {
        add(changes, name, is_unrecovered || recovery_ms(now) > recovery_ms(then),
            report_is(then, "outcome", "recovered")
                ? json_sprintf("%s; previously it took %.1f s", summary, recovery_ms(then) / 1000)
                : json_sprintf("%s; previously it was not disturbed", summary));
    }
}

static double lost_percent(const json_t *load)
{
    return 100.0 * (double)reply_number(load, "lost") / (double)reply_number(load, "requests");
}

static void compare_service(json_t *changes, const json_t *service, const json_t *earlier)
{
    static const char *const percentiles[] = {"p50Us", "p90Us", "p99Us"};
    const json_t *now = json_object_get(service, "load"), *then = json_object_get(earlier, "load");
    const char *name = reply_text(service, "name");

    if (reply_number(now, "requests") <= 0 || reply_number(then, "requests") <= 0)
        return;
    if (differ(lost_percent(now), lost_percent(then), LOST_PERCENT))
        add(changes, name, lost_percent(now) > lost_percent(then),
            json_sprintf("lost %.2f%% of its requests; previously %.2f%%", lost_percent(now),
                         lost_percent(then)));
    for (size_t i = 0; i < sizeof percentiles / sizeof *percentiles; i++) {
        json_int_t is = reply_number(now, percentiles[i]), was = reply_number(then, percentiles[i]);
        char is_text[LOAD_STATS_TIME_SIZE], was_text[LOAD_STATS_TIME_SIZE];

        if (is > 0 && was > 0 && differ((double)is, (double)was, LATENCY_US))
            add(changes, name, is > was,
                json_sprintf("%.3s is %s; previously %s", percentiles[i],
                             load_stats_format_time((uint64_t)is, is_text),
                             load_stats_format_time((uint64_t)was, was_text)));
    }
}

/* ---- scenarios */

static const char *strip_dot_slash(const char *name)
{
    while (text_starts_with(name, "./"))
        name += 2;
    return name;
}

static const json_t *find(const json_t *list, const char *key, const json_t *like)
{
    const json_t *one;
    size_t i;

    json_array_foreach(list, i, one)
    {
        const char *name = reply_text(one, key);

        if (name && strcmp(strip_dot_slash(name), strip_dot_slash(reply_text(like, key))) == 0)
            return one;
    }
    return NULL;
}

static void compare_all(json_t *result, const json_t *then, const char *list,
                        void (*compare)(json_t *changes, const json_t *now, const json_t *then))
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(result, list), i, one) compare(
        json_object_get(result, "changes"), one, find(json_object_get(then, list), "name", one));
}

static bool is_complete(const json_t *result)
{
    return json_is_true(json_object_get(result, "isWhole"));
}

void compare_result(json_t *result, const json_t *earlier)
{
    const json_t *then = find(json_object_get(earlier, "scenarios"), "file", result);
    json_t *changes = json_object_get(result, "changes");
    const char *file = reply_text(result, "file");

    if (!then) {
        add(changes, file, false, json_string("was not part of that run"));
        return;
    }
    compare_all(result, then, "statements", compare_statement);
    if (!is_complete(result) || !is_complete(then)) {
        add(changes, file, false,
            json_string("one of the two runs did not finish, so no measurements are compared"));
        return;
    }
    compare_all(result, then, "faults", compare_fault);
    compare_all(result, then, "services", compare_service);
}

/* ---- reports */

const char *compare_problem(const json_t *earlier)
{
    int64_t ms;

    if (reply_number(earlier, "format") > REPORT_FORMAT)
        return "the report was written by a later version of Cais";
    if (reply_number(earlier, "format") != REPORT_FORMAT ||
        !json_is_array(json_object_get(earlier, "scenarios")) || !reply_text(earlier, "began") ||
        !timestamp_read(reply_text(earlier, "began"), &ms))
        return "not a report written by --json-file";
    return NULL;
}

void compare_begin(json_t *report, const json_t *earlier)
{
    scope(buffer_fini) struct buffer began = {0};
    bool has_same_seed = report_is(earlier, "seed", reply_text(report, "seed"));
    char date[REPORT_DATE_SIZE];
    int64_t ms = 0;

    timestamp_read(reply_text(earlier, "began"), &ms);
    timestamp_print(ms, &began);
    json_object_set_new(
        report, "comparedWith",
        json_pack("{s:s, s:s?, s:s?, s:o}", "began", buffer_text(&began), "commit",
                  reply_text(earlier, "commit"), "seed", reply_text(earlier, "seed"), "summary",
                  json_sprintf("the run of %s%s", report_date(buffer_text(&began), date),
                               has_same_seed ? "" : ", which had a different seed")));
}
