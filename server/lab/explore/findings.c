#include "server/lab/explore/findings.h"

#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/report/report.h"

enum { COLUMNS = 100 };

static const char *const verdicts[] = {
    [SEARCH_NOTHING] = "held",
    [SEARCH_FOUND] = "found",
    [SEARCH_BROKEN] = "failed",
    [SEARCH_UNREPEATED] = "unrepeated",
    [SEARCH_UNRECOVERED] = "unrecovered",
    [SEARCH_INCONCLUSIVE] = "inconclusive",
    [SEARCH_INTERRUPTED] = "interrupted",
};

/* ---- JSON */

static const char *status_of(const struct search *search, const struct catalog_fault *fault)
{
    for (size_t i = 0; i < search->found.count; i++)
        if (search->found.items[i].fault == fault)
            return "found";
    if (fault->passes > 0)
        return "survived";
    if (fault->refusal)
        return "impossible";
    return fault->misses > 0 ? "missed" : "untested";
}

/* The caller frees the result. */
static char *summarize(const struct search *search, enum search_verdict verdict)
{
    scope(text_free) char *faults = sequence_describe(&search->found);
    size_t survived = 0;

    switch (verdict) {
    case SEARCH_FOUND:
        return mem_format("found: %s; it failed in %u of %u repeats", faults,
                          search->repeats_failed, search->repeat_count);
    case SEARCH_BROKEN:
        return mem_string("the scenario fails without any added fault");
    case SEARCH_UNREPEATED:
        return mem_format("failed once, but not again: %s", faults);
    case SEARCH_UNRECOVERED:
        return mem_format("the application failed and has not recovered, after: %s", faults);
    case SEARCH_INCONCLUSIVE:
        return mem_string("the search is inconclusive");
    case SEARCH_INTERRUPTED:
        return mem_string("the search was interrupted");
    case SEARCH_NOTHING:
        break;
    }
    for (size_t i = 0; i < search->catalog->count; i++)
        survived += search->catalog->faults[i].passes > 0;
    return mem_format("nothing found in %u runs, which covered %zu of %zu faults",
                      search->run_count - search->void_count, survived, search->catalog->count);
}

/* The caller frees the result. */
static char *summarize_with_counts(const struct search *search, enum search_verdict verdict)
{
    scope(text_free) char *outcome = summarize(search, verdict);
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_text(&text, outcome);
    if (search->void_count > 0)
        buffer_append_format(&text, "; runs not counted: %u", search->void_count);
    if (search->controls_failed > 0)
        buffer_append_format(&text, "; runs that failed without faults: %u",
                             search->controls_failed);
    return mem_string(buffer_text(&text));
}

static json_t *string_or_null(const char *text)
{
    return text ? reply_string(text) : json_null();
}

json_t *findings_of(const struct search *search, enum search_verdict verdict, json_t *doubts)
{
    scope(text_free) char *summary = summarize_with_counts(search, verdict);
    json_t *faults = json_array(), *coverage = json_array();

    for (size_t i = 0; i < search->found.count; i++)
        json_array_append_new(faults, reply_string(search->found.items[i].fault->statement));
    for (size_t i = 0; i < search->catalog->count; i++) {
        const struct catalog_fault *fault = &search->catalog->faults[i];

        json_array_append_new(
            coverage, json_pack("{s:o, s:s, s:i, s:o}", "fault", reply_string(fault->statement),
                                "status", status_of(search, fault), "passes", (int)fault->passes,
                                "reason", string_or_null(fault->refusal)));
    }
    return json_pack("{s:s, s:o, s:o, s:o, s:i, s:i, s:n, s:i, s:i, s:o, s:O}", "verdict",
                     verdicts[verdict], "summary", reply_string(summary), "reason",
                     string_or_null(search->reason), "faults", faults, "repeats",
                     (int)search->repeat_count, "repeatsFailed", (int)search->repeats_failed,
                     "scenario", "runs", (int)search->run_count, "voidRuns",
                     (int)search->void_count, "coverage", coverage, "doubts", doubts);
}

/* ---- text */

static void print_faults(const json_t *findings, const char *status, const char *heading)
{
    const json_t *entry;
    size_t i, column = 0;

    json_array_foreach(json_object_get(findings, "coverage"), i, entry)
    {
        const char *fault = reply_text(entry, "fault"), *reason = reply_text(entry, "reason");
        scope(text_free) char *text =
            reason ? mem_format("%s (%s)", fault, reason) : mem_string(fault);
        size_t width = strlen(", ") + strlen(text);

        if (!report_is(entry, "status", status))
            continue;
        if (column == 0)
            printf("%s:\n  ", heading);
        else
            fputs(column + width < COLUMNS ? ", " : ",\n  ", stdout);
        column = column + width < COLUMNS ? column + width : width;
        reply_print_text(text);
    }
    if (column > 0)
        putchar('\n');
}

static void print_member(const json_t *findings, const char *key, const char *prefix)
{
    if (!reply_text(findings, key))
        return;
    fputs(prefix, stdout);
    reply_print_text(reply_text(findings, key));
    putchar('\n');
}

void findings_print(const json_t *findings)
{
    scope(buffer_fini) struct buffer last_line = {0};

    putchar('\n');
    print_faults(findings, "survived", "survived");
    print_faults(findings, "missed", "touched nothing");
    print_faults(findings, "impossible", "not possible here");
    print_faults(findings, "untested", "not tested");
    print_member(findings, "reason", "reason: ");
    print_member(findings, "scenario", "scenario: ");
    buffer_append_text(&last_line, reply_text(findings, "summary"));
    if (report_is(findings, "verdict", "held"))
        report_append_doubts(findings, &last_line);
    reply_print_text(buffer_text(&last_line));
    putchar('\n');
}
