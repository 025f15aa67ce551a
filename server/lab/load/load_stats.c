#include "server/lab/load/load_stats.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/sorted.h"

enum { MILLION = 1000 * 1000 };

void load_stats_add(struct load_stats *stats, struct load_stats_request request)
{
    if (stats->count == LOAD_STATS_REQUESTS_MAX) {
        stats->dropped++;
        return;
    }
    mem_reserve(stats->requests, stats->count, stats->capacity);
    stats->requests[stats->count++] = request;
}

void load_stats_fini(struct load_stats *stats)
{
    free(stats->requests);
    *stats = (struct load_stats){0};
}

/* ---- summaries */

static bool is_within(const struct load_stats_request *request, struct load_stats_span span)
{
    return request->due_us >= span.from_us && request->due_us < span.until_us;
}

static int compare_32(const void *a, const void *b)
{
    return (*(const uint32_t *)a > *(const uint32_t *)b) -
           (*(const uint32_t *)a < *(const uint32_t *)b);
}

uint32_t *load_stats_latencies(const struct load_stats *stats, struct load_stats_span span,
                               size_t *out_count)
{
    uint32_t *latencies = mem_new_array(uint32_t, stats->count + 1);
    size_t count = 0;

    for (size_t i = 0; i < stats->count; i++)
        if (is_within(&stats->requests[i], span) && load_stats_is_answered(&stats->requests[i]))
            latencies[count++] = stats->requests[i].latency_us;
    qsort(latencies, count, sizeof *latencies, compare_32);
    *out_count = count;
    return latencies;
}

size_t load_stats_rank(size_t count, unsigned millionths)
{
    size_t rank = (size_t)(((uint64_t)count * millionths + MILLION - 1) / MILLION);

    return rank > 0 ? rank - 1 : 0;
}

/* A gap that no response ends lasts until the last request was abandoned. */
static uint64_t longest_gap_of_path(const struct load_stats *stats, struct load_stats_span span,
                                    unsigned path)
{
    uint64_t *ends = mem_new_array(uint64_t, stats->count + 1);
    uint64_t last = 0, longest = 0;
    size_t count = 0;

    for (size_t i = 0; i < stats->count; i++) {
        const struct load_stats_request *request = &stats->requests[i];
        uint64_t end = request->due_us + request->latency_us;

        if (request->path != path)
            continue;
        if (load_stats_is_answered(request))
            ends[count++] = end;
        if (is_within(request, span) && end > last)
            last = end;
    }
    ends[count++] = last;
    qsort(ends, count, sizeof *ends, numbers_compare);
    for (size_t i = 0; i < stats->count; i++) {
        uint64_t due = stats->requests[i].due_us;
        uint64_t gap = is_within(&stats->requests[i], span) && stats->requests[i].path == path
                           ? ends[numbers_lower_bound(ends, count - 1, due)] - due
                           : 0;

        longest = gap > longest ? gap : longest;
    }
    free(ends);
    return longest;
}

/* A path that keeps working must not hide the outage of another. */
static uint64_t longest_gap(const struct load_stats *stats, struct load_stats_span span)
{
    unsigned last_path = 0;
    uint64_t longest = 0;

    for (size_t i = 0; i < stats->count; i++)
        last_path = MAX(last_path, stats->requests[i].path);
    for (unsigned path = 0; path <= last_path; path++) {
        uint64_t gap = longest_gap_of_path(stats, span, path);

        longest = MAX(longest, gap);
    }
    return longest;
}

struct load_stats_summary load_stats_summary(const struct load_stats *stats,
                                             struct load_stats_span span)
{
    struct load_stats_summary sum = {.gap_us = longest_gap(stats, span)};
    uint32_t *latencies = load_stats_latencies(stats, span, &sum.answered);

    for (size_t i = 0; i < stats->count; i++) {
        const struct load_stats_request *request = &stats->requests[i];

        if (!is_within(request, span))
            continue;
        sum.requests++;
        sum.outcomes[request->outcome]++;
        sum.late += request->late_ms > LOAD_STATS_LATE_MS;
        if (request->late_ms > sum.max_late_ms)
            sum.max_late_ms = request->late_ms;
    }
    sum.p50_us = latencies[load_stats_rank(sum.answered, 500000)];
    sum.p90_us = latencies[load_stats_rank(sum.answered, 900000)];
    sum.p99_us = latencies[load_stats_rank(sum.answered, 990000)];
    sum.max_us = latencies[load_stats_rank(sum.answered, MILLION)];
    free(latencies);
    return sum;
}

/* ---- formatting */

const char *load_stats_format_time(uint64_t us, char out[LOAD_STATS_TIME_SIZE])
{
    if (us < 9950)
        snprintf(out, LOAD_STATS_TIME_SIZE, "%.1f ms", (double)us / 1e3);
    else if (us < 999500)
        snprintf(out, LOAD_STATS_TIME_SIZE, "%.0f ms", (double)us / 1e3);
    else
        snprintf(out, LOAD_STATS_TIME_SIZE, "%.1f s", (double)us / 1e6);
    return out;
}

static void append_causes(struct buffer *out, const struct load_stats_summary *sum)
{
    static const char *const causes[] = {[LOAD_STATS_REFUSED] = "refused or disconnected",
                                         [LOAD_STATS_ERROR] = "with an error status",
                                         [LOAD_STATS_HUNG] = "hung",
                                         [LOAD_STATS_UNSENT] = "could not be sent",
                                         [LOAD_STATS_MISROUTED] =
                                             "answered by no task of the service"};
    const char *separator = " (";

    for (size_t i = LOAD_STATS_REFUSED; i < LOAD_STATS_OUTCOMES; i++) {
        if (sum->outcomes[i] == 0)
            continue;
        buffer_append_format(out, "%s%zu %s", separator, sum->outcomes[i], causes[i]);
        separator = ", ";
    }
    buffer_append_text(out, ")");
}

char *load_stats_format(const struct load_stats_summary *sum)
{
    scope(buffer_fini) struct buffer text = {0};
    char time[LOAD_STATS_TIME_SIZE];

    if (sum->requests == 0)
        return mem_string("no requests");
    buffer_append_format(&text, "%zu request%s, %zu answered at once, %zu by another task, %zu not",
                         sum->requests, sum->requests == 1 ? "" : "s",
                         sum->outcomes[LOAD_STATS_FIRST_TRY], sum->outcomes[LOAD_STATS_RETRIED],
                         sum->requests - sum->answered);
    if (sum->answered < sum->requests)
        append_causes(&text, sum);
    if (sum->answered > 0)
        buffer_append_format(&text, "; p99 %s", load_stats_format_time(sum->p99_us, time));
    buffer_append_format(&text, "; longest gap %s", load_stats_format_time(sum->gap_us, time));
    if (sum->late > 0)
        buffer_append_format(&text,
                             "; the load generator fell behind and sent %zu up to %u ms late",
                             sum->late, sum->max_late_ms);
    return mem_string(buffer_text(&text));
}
