#include "server/lab/check_zones/zone_verdict.h"

#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/world.h"

#define US(ms) ((uint64_t)(ms)*1000)

enum {
    SLOW_MS = 1000, /* A response that is this much later than before the cut was held up by it. */
    /* Disturbed requests that are this close belong to one outage. Those between them reached a
     * healthy task by luck. */
    JOIN_MS = 1000,
};

void zone_evidence_fini(struct zone_evidence *evidence)
{
    free(evidence->obstacle);
    free(evidence->shortfall);
    load_stats_fini(&evidence->stats);
}

/* ---- the configuration */

const char *zone_finding_affects(const json_t *finding, const char *zone)
{
    scope(text_free) char *subject = mem_format("zone %s", zone);

    return reply_has_text(finding, "subject", subject) && reply_text(finding, "cause")
               ? reply_text(finding, "affected")
               : NULL;
}

static void append_own_causes(const struct zone_trial *trial, const char *subject,
                              struct buffer *out)
{
    const json_t *finding;
    size_t i;

    json_array_foreach(trial->findings, i, finding)
    {
        if (text_equals(zone_finding_affects(finding, trial->zone), subject))
            buffer_append_format(out, "%s%s", out->len > 0 ? "; " : "",
                                 reply_text(finding, "cause"));
    }
}

/* Nothing shows whether the service uses these. */
static void append_suspects(const struct zone_trial *trial, struct buffer *out)
{
    const json_t *finding;
    size_t i;

    json_array_foreach(trial->findings, i, finding)
    {
        const char *affected = zone_finding_affects(finding, trial->zone);

        if (affected)
            buffer_append_format(out, "; it may need %s: %s", affected,
                                 reply_text(finding, "cause"));
    }
}

/* ---- the requests */

static struct load_stats_span last_part(struct load_stats_span span, unsigned ms)
{
    return (struct load_stats_span){span.until_us - MIN(span.until_us, US(ms)), span.until_us};
}

static bool all_answered(const struct load_stats *stats, struct load_stats_span span)
{
    const struct load_stats_summary sum = load_stats_summary(stats, span);

    return stats->dropped == 0 && sum.requests > 0 && sum.answered == sum.requests;
}

static bool ends_answered(const struct zone_evidence *evidence, unsigned ms)
{
    return evidence->cut.until_us >= evidence->cut.from_us + US(ms) &&
           all_answered(&evidence->stats, last_part(evidence->cut, ms));
}

/* Return the latency from which a request counts as held up by the cut. */
static uint64_t slow_latency_us(const struct zone_evidence *evidence)
{
    const struct load_stats_span before = {0, evidence->cut.from_us};

    return load_stats_summary(&evidence->stats, last_part(before, ZONE_BASELINE_MS)).max_us +
           US(SLOW_MS);
}

bool zone_has_baseline(const struct zone_evidence *evidence)
{
    return ends_answered(evidence, ZONE_BASELINE_MS);
}

bool zone_outage_has_ended(const struct zone_evidence *evidence)
{
    return ends_answered(evidence, ZONE_PROOF_MS) &&
           load_stats_summary(&evidence->stats, last_part(evidence->cut, ZONE_PROOF_MS)).max_us <
               slow_latency_us(evidence);
}

static int compare_spans(const void *left, const void *right)
{
    const struct load_stats_span *a = left, *b = right;

    return (a->from_us > b->from_us) - (a->from_us < b->from_us);
}

/* Return the time that the spans and the short gaps between them cover. Sorts the spans. */
static uint64_t covered_us(struct load_stats_span *spans, size_t count)
{
    uint64_t sum_us = 0, until_us = 0;

    qsort(spans, count, sizeof *spans, compare_spans);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || spans[i].from_us > until_us + US(JOIN_MS))
            until_us = spans[i].from_us;
        sum_us += MAX(spans[i].until_us, until_us) - until_us;
        until_us = MAX(spans[i].until_us, until_us);
    }
    return sum_us;
}

/* A lost request stands for the time until the next one, and a slow one for its wait. */
static uint64_t outage_us(const struct zone_evidence *evidence)
{
    const struct load_stats *stats = &evidence->stats;
    const struct load_stats_span cut = evidence->cut;
    uint64_t slow_us = slow_latency_us(evidence), sum_us;
    uint64_t interval_us = (cut.until_us - cut.from_us) / load_stats_summary(stats, cut).requests;
    struct load_stats_span *spans = mem_new_array(struct load_stats_span, stats->count);
    size_t count = 0;

    for (size_t i = 0; i < stats->count; i++) {
        const struct load_stats_request *request = &stats->requests[i];
        bool is_lost = !load_stats_is_answered(request);

        if (request->due_us >= cut.from_us && request->due_us < cut.until_us &&
            (is_lost || request->latency_us >= slow_us))
            spans[count++] = (struct load_stats_span){
                request->due_us, request->due_us + (is_lost ? interval_us : request->latency_us)};
    }
    sum_us = covered_us(spans, count);
    free(spans);
    return sum_us;
}

/* Return the requests that must all have been answered. */
static struct load_stats_span judged_span(const struct zone_trial *trial,
                                          struct load_stats_span cut)
{
    struct load_stats_span span = last_part(cut, ZONE_PROOF_MS);

    span.from_us = MIN(span.from_us, cut.from_us + US(trial->limit_ms));
    return span;
}

static double world_seconds(const struct zone_trial *trial, uint64_t us)
{
    return (double)world_ms(trial->aws_speed, (int64_t)(us / 1000)) / 1000;
}

static void append_symptom(const struct zone_trial *trial, const struct zone_evidence *evidence,
                           struct buffer *out)
{
    const struct load_stats_summary end =
        load_stats_summary(&evidence->stats, last_part(evidence->cut, ZONE_PROOF_MS));
    size_t lost = end.requests - end.answered, len;

    if (evidence->shortfall)
        buffer_append_text(out, evidence->shortfall);
    else if (all_answered(&evidence->stats, judged_span(trial, evidence->cut)))
        buffer_append_format(out, "its requests were slow or lost for more than %.0f s",
                             world_seconds(trial, US(trial->limit_ms)));
    else if (lost == 0)
        buffer_append_format(out, "it lost requests more than %.0f s after the cut",
                             world_seconds(trial, US(trial->limit_ms)));
    else
        buffer_append_format(out, "all its tasks run, but %zu of the last %zu requests %s", lost,
                             end.requests,
                             end.outcomes[LOAD_STATS_HUNG] > lost / 2 ? "hung" : "failed");
    len = out->len;
    append_suspects(trial, out);
    if (out->len == len && !evidence->shortfall && end.outcomes[LOAD_STATS_HUNG] > lost / 2)
        buffer_append_format(out, "; a client without timeouts may be waiting for %s", trial->zone);
}

static void add_measures(const struct zone_trial *trial, const struct zone_evidence *evidence,
                         json_t *row)
{
    const struct load_stats_summary sum = load_stats_summary(&evidence->stats, evidence->cut);
    double seconds = world_seconds(trial, outage_us(evidence));
    bool has_ended = zone_outage_has_ended(evidence);

    json_object_update_new(row, json_pack("{s:I, s:I, s:f, s:b, s:o}", "requests",
                                          (json_int_t)sum.requests, "lost",
                                          (json_int_t)(sum.requests - sum.answered),
                                          "outageSeconds", seconds, "hasEnded", has_ended, "outage",
                                          json_sprintf("%s%.*f s", has_ended ? "" : "over ",
                                                       seconds > 0 && seconds < 10, seconds)));
}

/* ---- the row */

/* Return why the evidence shows nothing, or NULL. */
static const char *obstacle_of(const struct zone_evidence *evidence)
{
    if (!evidence)
        return "it had no load";
    if (evidence->obstacle)
        return evidence->obstacle;
    if (evidence->cut.until_us < evidence->cut.from_us + US(ZONE_PROOF_MS) ||
        load_stats_summary(&evidence->stats, last_part(evidence->cut, ZONE_PROOF_MS)).requests == 0)
        return "too few requests were measured";
    return NULL;
}

json_t *zone_verdict(const struct zone_trial *trial, const char *subject,
                     const struct zone_evidence *evidence, struct timeline_evidence *out_basis)
{
    const char *obstacle = obstacle_of(evidence);
    const char *name = subject + (text_starts_with(subject, "service ") ? strlen("service ") : 0);
    json_t *row = json_pack("{s:s, s:o, s:s, s:n, s:s}", "zone", trial->zone, "service",
                            reply_string(name), "result", "survived", "cause", "outage", "-");
    scope(buffer_fini) struct buffer cause = {0};

    append_own_causes(trial, subject, &cause);
    *out_basis = (struct timeline_evidence){.is_certain = cause.len > 0};
    if (!obstacle) {
        add_measures(trial, evidence, row);
        out_basis->requests = judged_span(trial, evidence->cut);
        out_basis->is_certain |= evidence->shortfall != NULL;
        if (cause.len == 0 &&
            (evidence->shortfall || !all_answered(&evidence->stats, out_basis->requests) ||
             outage_us(evidence) > US(trial->limit_ms)))
            append_symptom(trial, evidence, &cause);
    } else if (evidence && cause.len > 0) {
        buffer_append_format(&cause, "; not measured: %s", obstacle);
    }
    if (cause.len > 0 || obstacle) {
        json_object_set_new(row, "result", json_string(cause.len > 0 ? "failed" : "untested"));
        json_object_set_new(row, "cause",
                            reply_string(cause.len > 0 ? buffer_text(&cause) : obstacle));
    }
    return row;
}

void zone_rows_excuse(json_t *rows)
{
    json_t *row;
    size_t i;

    json_array_foreach(rows, i, row)
    {
        if (!reply_has_text(row, "result", "failed"))
            continue;
        json_object_set_new(row, "result", json_string("untested"));
        json_object_set_new(
            row, "cause",
            json_sprintf("this machine was too busy, and %s", reply_text(row, "cause")));
    }
}
