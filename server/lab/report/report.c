#include "server/lab/report/report.h"

#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/timestamp.h"
#include "server/cli/reply.h"

enum { LOCATIONS_MAX = 10 }; /* Maximum number of failures named in the summary. */

/* In the order of the summary. The report's verdict is the occurring one with the highest
 * weight. */
static const struct verdict {
    const char *name, *heading, *counted;
    int weight;
} verdicts[] = {
    {"held", "Held", "held", 2},
    {"failed", "Did not hold", "did not", 6},
    {"busy", "The machine was too busy", "on a busy machine", 5},
    {"inconclusive", "Inconclusive", "inconclusive", 3},
    {"unchecked", "Nothing was expected", "expected nothing", 1},
    {"interrupted", "Interrupted", "interrupted", 4},
    {"unplayed", "Not run", "not run", 4},
};

enum { VERDICTS = sizeof verdicts / sizeof *verdicts };

const char *const report_zone_columns[] = {"zone", "service", "result", "outage", "cause", NULL};

bool report_is(const json_t *object, const char *key, const char *text)
{
    const char *value = reply_text(object, key);

    return value && strcmp(value, text) == 0;
}

static const struct verdict *verdict_of(const json_t *object)
{
    size_t i = 0;

    while (i + 1 < VERDICTS && !report_is(object, "verdict", verdicts[i].name))
        i++;
    return &verdicts[i];
}

bool report_is_plain_pass(const json_t *object)
{
    const json_t *results = json_object_get(object, "scenarios");
    size_t doubts = json_array_size(json_object_get(object, "doubts"));

    for (size_t i = 0; i < json_array_size(results); i++)
        doubts += json_array_size(json_object_get(json_array_get(results, i), "doubts"));
    return doubts == 0 && report_is(object, "verdict", "held");
}

const char *report_heading(const json_t *object)
{
    if (report_is(object, "verdict", "held") && !report_is_plain_pass(object))
        return "Held, with doubts";
    return verdict_of(object)->heading;
}

void report_append_doubts(const json_t *result, struct buffer *out)
{
    const char *first = report_is(result, "verdict", "held") ? "but " : "inconclusive: ";
    const json_t *doubt;
    size_t i;

    json_array_foreach(json_object_get(result, "doubts"), i, doubt)
        buffer_append_format(out, "; %s%s", i == 0 ? first : "", json_string_value(doubt));
}

const char *report_world(const json_t *result)
{
    const char *about = reply_text(json_object_get(result, "lab"), "about");

    return about ? about : "";
}

const char *report_failure(const json_t *statement)
{
    const json_t *entry;
    size_t i;

    json_array_foreach(json_object_get(statement, "said"), i, entry)
    {
        if (report_is(entry, "kind", "failed"))
            return reply_text(entry, "text");
    }
    return NULL;
}

const char *report_date(const char *began, char out[REPORT_DATE_SIZE])
{
    snprintf(out, REPORT_DATE_SIZE, "%.10s %.5s UTC", began, began + strlen("2026-12-24T"));
    return out;
}

/* ---- the summary: "3 scenarios: 2 held, 1 did not (hang.lab, line 4)" */

/* Append the first line that failed, or what else went wrong. */
static void append_location(const json_t *result, struct buffer *out)
{
    const json_t *statement;
    size_t i;

    buffer_append_format(out, "%s, ", reply_text(result, "file"));
    json_array_foreach(json_object_get(result, "statements"), i, statement)
    {
        if (!report_failure(statement))
            continue;
        buffer_append_format(out, "line %lld", (long long)reply_number(statement, "line"));
        if (reply_number(result, "failed") > 1)
            buffer_append_format(out, " and %lld more",
                                 (long long)reply_number(result, "failed") - 1);
        return;
    }
    buffer_append_text(out, reply_text(result, "summary"));
}

static void append_locations(const json_t *results, struct buffer *out)
{
    const json_t *result;
    size_t count = 0, i;

    json_array_foreach(results, i, result)
    {
        if (!report_is(result, "verdict", "failed") || count++ >= LOCATIONS_MAX)
            continue;
        buffer_append_text(out, count == 1 ? " (" : "; ");
        append_location(result, out);
    }
    if (count > 0)
        buffer_append_text(out, count > LOCATIONS_MAX ? "; and others)" : ")");
}

static void append_all_doubts(const json_t *results, struct buffer *out)
{
    const json_t *result;
    size_t count = 0, i;

    json_array_foreach(results, i, result)
    {
        if (json_array_size(json_object_get(result, "doubts")) == 0 || count++ >= LOCATIONS_MAX)
            continue;
        report_append_doubts(result, out);
        buffer_append_format(out, ", in %s", reply_text(result, "file"));
    }
    if (count > LOCATIONS_MAX)
        buffer_append_text(out, "; and others");
}

static json_t *summary_of(const json_t *results)
{
    scope(buffer_fini) struct buffer text = {0};
    size_t total = json_array_size(results);

    buffer_append_format(&text, "%zu scenario%s:", total, total == 1 ? "" : "s");
    for (size_t i = 0; i < VERDICTS; i++) {
        bool is_failed = strcmp(verdicts[i].name, "failed") == 0;
        size_t count = 0;

        for (size_t k = 0; k < total; k++)
            count += verdict_of(json_array_get(results, k)) == &verdicts[i];
        if (count > 0 || i == 0 || is_failed)
            buffer_append_format(&text, "%s %zu %s", i > 0 ? "," : "", count, verdicts[i].counted);
        if (is_failed)
            append_locations(results, &text);
    }
    append_all_doubts(results, &text);
    return json_string(buffer_text(&text));
}

/* ---- the report */

json_t *report_begin(const struct report_subject *subject)
{
    scope(buffer_fini) struct buffer began = {0};
    json_t *report;

    timestamp_print(subject->began_ms, &began);
    report = json_pack("{s:i, s:s, s:s, s:s, s:s, s:o, s:o?, s:b, s:o, s:n, s:[]}", "format",
                       REPORT_FORMAT, "verdict", "unchecked", "summary", "", "cais",
                       subject->version, "began", buffer_text(&began), "seed",
                       json_sprintf("%llu", (unsigned long long)subject->seed), "commit",
                       subject->commit ? reply_string(subject->commit) : NULL, "isModified",
                       subject->is_modified, "command", reply_string(subject->command),
                       "comparedWith", "scenarios");
    mem_must_have(report);
    return report;
}

void report_add(json_t *report, json_t *result)
{
    json_t *results = json_object_get(report, "scenarios");
    const struct verdict *verdict = verdict_of(result);

    if (verdict->weight > verdict_of(report)->weight)
        json_object_set_new(
            report, "verdict",
            json_string(report_is(result, "verdict", "unplayed") ? "interrupted" : verdict->name));
    json_array_append_new(results, result);
    json_object_set_new(report, "summary", summary_of(results));
}

void report_json(const json_t *report, struct buffer *out)
{
    scope(text_free) char *text = json_dumps(report, JSON_INDENT(2));

    mem_must_have(text);
    buffer_append_format(out, "%s\n", text);
}
