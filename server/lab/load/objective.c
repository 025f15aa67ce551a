#include "server/lab/load/objective.h"

#include "server/base/mem.h"

/* Append a percentage, without rounding to 0% or 100%. */
static void append_share(struct buffer *out, size_t part, size_t whole)
{
    double percent = 100.0 * (double)part / (double)whole;

    if (part > 0 && part < whole && (percent < 0.01 || percent > 99.99))
        buffer_append_format(out, "%.5f%%", percent);
    else
        buffer_append_format(out, "%.4g%%", percent);
}

/* Return a negative value, 0 or a positive value if part/whole is less than, equal to or greater
 * than `share`. */
static int64_t compare_share(size_t part, size_t whole, unsigned share)
{
    return (int64_t)part * OBJECTIVE_WHOLE - (int64_t)whole * share;
}

static bool check_answered(const struct objective *objective, const struct load_stats *stats,
                           struct load_stats_span span, const struct load_stats_summary *sum,
                           struct buffer *out)
{
    size_t count;
    uint32_t *latencies = load_stats_latencies(stats, span, &count);

    while (objective->ms > 0 && count > 0 && latencies[count - 1] >= objective->ms * UINT64_C(1000))
        count--;
    free(latencies);
    append_share(out, count, sum->requests);
    buffer_append_text(out, objective->ms > 0 ? " answered in time" : " answered");
    return compare_share(count, sum->requests, objective->share) >= 0;
}

static bool check_lost(const struct objective *objective, const struct load_stats_summary *sum,
                       struct buffer *out)
{
    size_t lost = sum->requests - sum->answered -
                  (objective->is_lower_bound ? sum->outcomes[LOAD_STATS_UNSENT] : 0);
    int64_t excess = objective->kind == OBJECTIVE_LOST_SHARE
                         ? compare_share(lost, sum->requests, objective->share)
                         : (int64_t)lost - objective->count;

    append_share(out, lost, sum->requests);
    buffer_append_text(out, " lost");
    return objective->is_lower_bound ? excess >= 0 : excess <= 0;
}

/* Return the requests that were sent, as if each had been due when it was sent. The caller frees
 * the result. */
static struct load_stats without_lateness(const struct load_stats *stats,
                                          struct load_stats_span span)
{
    struct load_stats adjusted = {0};

    for (size_t i = 0; i < stats->count; i++) {
        struct load_stats_request request = stats->requests[i];

        if (request.due_us < span.from_us || request.due_us >= span.until_us ||
            request.outcome == LOAD_STATS_UNSENT)
            continue;
        request.due_us += request.late_ms * UINT64_C(1000);
        request.latency_us -= request.late_ms * UINT32_C(1000);
        load_stats_add(&adjusted, request);
    }
    return adjusted;
}

static bool is_within(const struct objective *objective, uint64_t us, struct buffer *out)
{
    char time[LOAD_STATS_TIME_SIZE];

    buffer_append_text(out, load_stats_format_time(us, time));
    return objective->is_lower_bound ? us > objective->ms * UINT64_C(1000)
                                     : us < objective->ms * UINT64_C(1000);
}

static bool check_percentile(const struct objective *objective, const struct load_stats *stats,
                             struct load_stats_span span, const struct load_stats_summary *sum,
                             struct buffer *out)
{
    size_t count;
    uint32_t *latencies = load_stats_latencies(stats, span, &count);
    size_t rank =
        load_stats_rank(objective->is_lower_bound ? count : sum->requests, objective->share);
    bool is_met = false;

    buffer_append_format(out, "p%g is ", objective->share / (OBJECTIVE_WHOLE / 100.0));
    if (rank < count)
        is_met = is_within(objective, latencies[rank], out);
    else
        buffer_append_text(out, "an unanswered request");
    free(latencies);
    return is_met;
}

static bool check_time(const struct objective *objective, const struct load_stats *stats,
                       struct load_stats_span span, const struct load_stats_summary *sum,
                       struct buffer *out)
{
    struct load_stats adjusted = {0};
    bool is_met;

    if (objective->kind == OBJECTIVE_GAP && !objective->is_lower_bound && sum->answered == 0) {
        buffer_append_text(out, "no request was answered, so the gap has not ended");
        return false;
    }
    if (objective->is_lower_bound) {
        adjusted = without_lateness(stats, span);
        stats = &adjusted;
        span = LOAD_STATS_ALL;
    }
    if (objective->kind == OBJECTIVE_GAP)
        is_met = is_within(objective, load_stats_summary(stats, span).gap_us, out);
    else
        is_met = check_percentile(objective, stats, span, sum, out);
    load_stats_fini(&adjusted);
    return is_met;
}

bool objective_is_met(const struct objective *objective, const struct load_stats *stats,
                      struct load_stats_span span, struct buffer *out)
{
    const struct load_stats_summary sum = load_stats_summary(stats, span);
    scope(text_free) char *text = load_stats_format(&sum);
    bool is_met;

    if (stats->dropped > 0) {
        buffer_append_format(out, "only the first %d requests were counted",
                             LOAD_STATS_REQUESTS_MAX);
        return false;
    }
    if (sum.requests == 0) {
        buffer_append_text(out, "no request was sent in that time");
        return false;
    }
    if (objective->kind == OBJECTIVE_ANSWERS)
        is_met = check_answered(objective, stats, span, &sum, out);
    else if (objective->kind == OBJECTIVE_LOST_SHARE || objective->kind == OBJECTIVE_LOST_COUNT)
        is_met = check_lost(objective, &sum, out);
    else
        is_met = check_time(objective, stats, span, &sum, out);
    buffer_append_format(out, ": %s", text);
    return is_met;
}
