/*
 * Summarizes the operations of a service's load commands, and selects the points of their plot.
 */
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/sorted.h"
#include "server/lab/report/result.h"

/* The plot has one point for each outcome in each cell of a grid, whose rows double in latency. */
enum { PLOT_COLUMNS = 200, PLOT_ROWS = 65 };

static json_t *counts_json(const size_t counts[OP_OUTCOMES])
{
    return json_pack("{s:I, s:I, s:I}", "ok", (json_int_t)counts[OP_OK], "fail",
                     (json_int_t)counts[OP_FAIL], "info",
                     (json_int_t)(counts[OP_INFO] + counts[OP_OPEN]));
}

static json_t *points_of(const struct op_history *history, const char *function, unsigned end_ms)
{
    uint8_t cells[PLOT_COLUMNS][PLOT_ROWS] = {0}; /* A bit for each kind of point. */
    json_t *points = json_array();

    for (const struct op_record *op = history->ops; op < history->ops + history->count; op++) {
        size_t column = MIN(op->invoked_us / 1000 * PLOT_COLUMNS / (end_ms + 1), PLOT_COLUMNS - 1);
        uint8_t *cell = &cells[column][__builtin_clzll(op->latency_us | 1)];
        uint8_t bit = (uint8_t)(1 << (op->is_blamed ? OP_OUTCOMES : op->outcome));

        if (op->function != function || *cell & bit)
            continue;
        *cell |= bit;
        json_array_append_new(
            points, json_pack("{s:I, s:I, s:s, s:b}", "atMs", (json_int_t)(op->invoked_us / 1000),
                              "latencyUs", (json_int_t)op->latency_us, "type",
                              op_outcome_name(op->outcome), "isBlamed", op->is_blamed));
    }
    return points;
}

static json_t *percentile_json(const uint64_t *sorted_us, size_t count, unsigned millionths)
{
    return count > 0 ? json_integer((json_int_t)sorted_us[load_stats_rank(count, millionths)])
                     : json_null();
}

static json_t *function_json(const struct op_history *history, const char *function,
                             unsigned end_ms)
{
    uint64_t *latencies = mem_new_array(uint64_t, history->count);
    size_t counts[OP_OUTCOMES] = {0};
    json_t *json;

    for (const struct op_record *op = history->ops; op < history->ops + history->count; op++) {
        if (op->function != function)
            continue;
        if (op->outcome == OP_OK)
            latencies[counts[OP_OK]] = op->latency_us;
        counts[op->outcome]++;
    }
    numbers_sort(latencies, counts[OP_OK]);
    json = counts_json(counts);
    json_object_update_new(json,
                           json_pack("{s:s, s:o, s:o, s:o}", "f", function, "p50Us",
                                     percentile_json(latencies, counts[OP_OK], 500000), "p99Us",
                                     percentile_json(latencies, counts[OP_OK], 990000), "points",
                                     points_of(history, function, end_ms)));
    free(latencies);
    return json;
}

json_t *result_operations(const struct op_history *history, unsigned end_ms)
{
    scope(buffer_fini) struct buffer summary = {0};
    size_t counts[OP_OUTCOMES] = {0};
    const char *error = NULL;
    json_t *json, *functions;

    if (history->count == 0)
        return NULL;
    for (const struct op_record *op = history->ops; op < history->ops + history->count; op++) {
        counts[op->outcome]++;
        error = error ? error : op->error;
    }
    buffer_append_format(&summary, "%zu operation%s, %zu ok, %zu fail, %zu info", history->count,
                         history->count == 1 ? "" : "s", counts[OP_OK], counts[OP_FAIL],
                         counts[OP_INFO] + counts[OP_OPEN]);
    if (error)
        buffer_append_format(&summary, "; the first error: %s", error);
    functions = json_array();
    for (size_t i = 0; i < history->function_count; i++)
        json_array_append_new(functions, function_json(history, history->functions[i], end_ms));
    json = counts_json(counts);
    json_object_update_new(
        json, json_pack("{s:s, s:o}", "summary", buffer_text(&summary), "functions", functions));
    return json;
}
