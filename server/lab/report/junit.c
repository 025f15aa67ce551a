/*
 * Renders a report as JUnit XML, following the schema junit-10.xsd of the Jenkins xUnit plugin.
 *
 * Each scenario is a suite. Its test cases are the statements that check something or have failed,
 * plus one for running to the end. GitLab tracks a case across runs by class and name, drops cases
 * with duplicate names, and shows a failure's text but not its message.
 */
#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/report/markup.h"
#include "server/lab/report/report.h"

struct counts {
    size_t tests, failures, errors, skipped;
    json_int_t ms;
};

static void open_case(const json_t *result, const char *name, json_int_t ms, struct buffer *out)
{
    buffer_append_text(out, "    <testcase");
    markup_attribute(out, "classname", reply_text(result, "file"));
    markup_attribute(out, "name", name);
    buffer_append_format(out, " time=\"%.3f\">", (double)ms / 1000);
}

static void append_problem(const json_t *result, const char *tag, const char *message,
                           struct buffer *out)
{
    scope(text_free) char *text =
        mem_format("%s\nto repeat it: %s", message, reply_text(result, "command"));

    buffer_append_format(out, "<%s", tag);
    markup_attribute(out, "message", message);
    buffer_append_text(out, ">");
    markup_text(out, text);
    buffer_append_format(out, "</%s>", tag);
}

static void append_output(const json_t *statement, struct buffer *out)
{
    scope(buffer_fini) struct buffer text = {0};
    const json_t *entry;
    size_t i;

    json_array_foreach(json_object_get(statement, "said"), i, entry)
    {
        if (report_is(entry, "kind", "said"))
            buffer_append_format(&text, "%s\n", reply_text(entry, "text"));
    }
    if (text.len > 0)
        markup_element(out, "system-out", buffer_text(&text));
}

static void append_statement(const json_t *result, const json_t *statement, struct counts *counts,
                             struct buffer *out)
{
    const char *failure = report_failure(statement);

    if (!failure && !json_is_true(json_object_get(statement, "isCheck")) &&
        !report_is(statement, "outcome", "held"))
        return;
    open_case(result, reply_text(statement, "name"),
              reply_number(statement, "endedMs") - reply_number(statement, "beganMs"), out);
    counts->tests++;
    if (failure) {
        scope(text_free) char *message =
            mem_format("%s, line %lld: %s", reply_text(result, "file"),
                       (long long)reply_number(statement, "line"), failure);
        bool is_busy = report_is(result, "verdict", "busy");

        append_problem(result, is_busy ? "error" : "failure", message, out);
        counts->errors += is_busy;
        counts->failures += !is_busy;
    } else if (!report_is(statement, "outcome", "held")) {
        buffer_append_text(out, "<skipped message=\"the scenario ended early\"/>");
        counts->skipped++;
    }
    append_output(statement, out);
    buffer_append_text(out, "</testcase>\n");
}

static void append_doubts(const json_t *result, struct counts *counts, struct buffer *out)
{
    bool has_held = report_is(result, "verdict", "held");

    open_case(result, "the scenario is conclusive", 0, out);
    append_problem(result, has_held ? "skipped" : "error", reply_text(result, "summary"), out);
    buffer_append_text(out, "</testcase>\n");
    counts->tests++;
    counts->skipped += has_held;
    counts->errors += !has_held;
}

static struct counts append_cases(const json_t *result, struct buffer *out)
{
    struct counts counts = {.tests = 1, .ms = reply_number(result, "tookMs")};
    const json_t *statement;
    size_t i;

    json_array_foreach(json_object_get(result, "statements"), i, statement)
        append_statement(result, statement, &counts, out);
    open_case(result, "the scenario is played to its end", 0, out);
    if (!json_is_true(json_object_get(result, "isWhole"))) {
        append_problem(result, "error", reply_text(result, "summary"), out);
        counts.errors++;
    }
    buffer_append_text(out, "</testcase>\n");
    if (json_array_size(json_object_get(result, "doubts")) > 0)
        append_doubts(result, &counts, out);
    return counts;
}

static void append_properties(const json_t *report, struct buffer *out)
{
    static const char *const names[] = {"cais", "seed", "commit"};

    buffer_append_text(out, "    <properties>\n");
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (!reply_text(report, names[i]))
            continue;
        buffer_append_format(out, "      <property name=\"%s\"", names[i]);
        markup_attribute(out, "value", reply_text(report, names[i]));
        buffer_append_text(out, "/>\n");
    }
    buffer_append_text(out, "    </properties>\n");
}

static void append_counts(const struct counts *counts, struct buffer *out)
{
    buffer_append_format(out, " tests=\"%zu\" failures=\"%zu\" errors=\"%zu\" time=\"%.3f\"",
                         counts->tests, counts->failures, counts->errors,
                         (double)counts->ms / 1000);
}

static struct counts append_suite(const json_t *report, const json_t *result, struct buffer *out)
{
    scope(buffer_fini) struct buffer cases = {0}, text = {0};
    struct counts counts = append_cases(result, &cases);

    buffer_append_text(out, "  <testsuite");
    markup_attribute(out, "name", reply_text(result, "file"));
    append_counts(&counts, out);
    buffer_append_format(out, " skipped=\"%zu\" timestamp=\"%.19s\">\n", counts.skipped,
                         reply_text(report, "began"));
    append_properties(report, out);
    buffer_append_format(out, "%s    ", buffer_text(&cases));
    report_text(report, result, &text);
    markup_element(out, "system-out", buffer_text(&text));
    buffer_append_text(out, "\n  </testsuite>\n");
    return counts;
}

void report_junit(const json_t *report, struct buffer *out)
{
    scope(buffer_fini) struct buffer suites = {0};
    struct counts all = {0};
    const json_t *result;
    size_t i;

    json_array_foreach(json_object_get(report, "scenarios"), i, result)
    {
        struct counts counts = append_suite(report, result, &suites);

        all.tests += counts.tests;
        all.failures += counts.failures;
        all.errors += counts.errors;
        all.ms += counts.ms;
    }
    buffer_append_text(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                            "<testsuites name=\"cais lab run\"");
    append_counts(&all, out);
    buffer_append_format(out, ">\n%s</testsuites>\n", buffer_text(&suites));
}
