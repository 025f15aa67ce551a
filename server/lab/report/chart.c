#include "server/lab/report/chart.h"

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/load/load_stats.h"
#include "server/lab/report/markup.h"
#include "server/lab/report/report.h"

enum {
    LABEL = 18, /* Heights, in pixels. */
    BAR = 16,
    FAULT_BAR = 10,
    RECOVERY_BAR = 4,
    ZONE = 24,
    COLUMNS = 56,
    PLOT = 108,
    GAP = 8,
    NAMED_FAULTS_MAX = 12, /* With more faults than this, they share rows and have no labels. */
    LANES = 6,
    TICKS_MAX = 7,
    PLOT_MIN_US = 100,
    PLOT_DECADES = 6,
};

#define MIN_WIDTH_PERCENT   0.3 /* Minimum width of a box. */
#define LABEL_WIDTH_PERCENT 7.0 /* Width that a short label needs on a narrow screen. */

struct chart {
    struct buffer *out;
    double end_ms;
    double y; /* The top of the next row. */
};

struct box {
    double from_ms, to_ms;
    double y, height;
};

static double number(const json_t *object, const char *key)
{
    return (double)reply_number(object, key);
}

static double percent(const struct chart *chart, double ms)
{
    return 100 * (ms < chart->end_ms ? ms : chart->end_ms) / chart->end_ms;
}

/* ---- shapes */

static struct box box_of(const json_t *span, double y, double height)
{
    return (struct box){number(span, "fromMs"), number(span, "toMs"), y, height};
}

static void draw_box(const struct chart *chart, const char *class, struct box box,
                     const char *title)
{
    double x = percent(chart, box.from_ms), width = percent(chart, box.to_ms) - x;

    buffer_append_format(
        chart->out,
        "<rect class=\"%s\" x=\"%.2f%%\" y=\"%.1f\" width=\"%.2f%%\" height=\"%.1f\"><title>",
        class, x, box.y, width > MIN_WIDTH_PERCENT ? width : MIN_WIDTH_PERCENT, box.height);
    markup_text(chart->out, title);
    buffer_append_format(chart->out, ", %.1f s to %.1f s</title></rect>\n", box.from_ms / 1000,
                         box.to_ms / 1000);
}

/* Write a label into a box, if it fits. */
static void label_box(const struct chart *chart, struct box box, const char *text)
{
    double x = percent(chart, box.from_ms);

    if (percent(chart, box.to_ms) - x < LABEL_WIDTH_PERCENT)
        return;
    buffer_append_format(chart->out, "<text class=\"inner\" x=\"%.2f%%\" dx=\"3\" y=\"%.1f\">", x,
                         box.y + box.height - 4);
    markup_text(chart->out, text);
    buffer_append_text(chart->out, "</text>\n");
}

/* Start a row with its name, followed by `remark`, which may be NULL. */
static void label_row(struct chart *chart, const char *name, const char *remark)
{
    buffer_append_format(chart->out, "<text class=\"label\" x=\"0\" y=\"%.1f\">",
                         chart->y + LABEL - 5);
    markup_text(chart->out, name);
    if (remark)
        markup_element(chart->out, "tspan dx=\"8\"", remark);
    buffer_append_text(chart->out, "</text>\n");
    chart->y += LABEL;
}

static void end_row(struct chart *chart, double height)
{
    chart->y += height;
    buffer_append_format(chart->out,
                         "<line class=\"base\" x2=\"100%%\" y1=\"%.1f\" y2=\"%.1f\"/>\n",
                         chart->y + 0.5, chart->y + 0.5);
    chart->y += GAP;
}

/* ---- faults */

static struct box fault_box(const struct chart *chart, const json_t *fault, double y, double height)
{
    bool has_ended = json_is_integer(json_object_get(fault, "endedMs"));

    return (struct box){number(fault, "beganMs"),
                        has_ended ? number(fault, "endedMs") : chart->end_ms, y, height};
}

static void draw_fault(const struct chart *chart, const json_t *fault, double y)
{
    const json_t *recovery = json_object_get(fault, "recovery");
    double from_ms = number(fault, "beganMs");

    draw_box(chart, "fault", fault_box(chart, fault, y, FAULT_BAR), reply_text(fault, "text"));
    if (!report_is(recovery, "outcome", "undisturbed"))
        draw_box(chart, report_is(recovery, "outcome", "recovered") ? "partly" : "silent",
                 (struct box){from_ms, from_ms + number(recovery, "ms"), y + FAULT_BAR + 1,
                              RECOVERY_BAR},
                 reply_text(recovery, "summary"));
}

static void draw_faults(struct chart *chart, const json_t *faults)
{
    const double height = FAULT_BAR + 1 + RECOVERY_BAR;
    const json_t *fault;
    size_t i;

    if (json_array_size(faults) > NAMED_FAULTS_MAX) {
        label_row(chart, "faults", "see the table below");
        json_array_foreach(faults, i, fault)
            draw_fault(chart, fault, chart->y + (double)(i % LANES) * (height + 2));
        end_row(chart, LANES * (height + 2));
        return;
    }
    json_array_foreach(faults, i, fault)
    {
        label_row(chart, reply_text(fault, "text"),
                  reply_text(json_object_get(fault, "recovery"), "summary"));
        draw_fault(chart, fault, chart->y);
        end_row(chart, height);
    }
}

/* ---- the lab */

static void draw_leaders(struct chart *chart, const json_t *spans)
{
    const json_t *span;
    size_t i, count = 0;

    label_row(chart, "leader", NULL);
    json_array_foreach(spans, i, span)
    {
        const char *name = reply_text(span, "value");
        struct box box = box_of(span, chart->y, BAR);

        if (!name) {
            draw_box(chart, "silent", box, "nobody");
            continue;
        }
        draw_box(chart, count++ % 2 ? "leader other" : "leader", box, name);
        label_box(chart, box, name);
    }
    end_row(chart, BAR);
}

/* Return the largest value of these spans, or of a member of their values, but at least `max`. */
static double largest(const json_t *spans, const char *member, double max)
{
    const json_t *span;
    size_t i;

    json_array_foreach(spans, i, span)
    {
        double value =
            member ? number(json_object_get(span, "value"), member) : number(span, "value");

        max = value > max ? value : max;
    }
    return max;
}

static void draw_zone(struct chart *chart, const json_t *zone, double max)
{
    const json_t *span;
    size_t i;

    label_row(chart, reply_text(zone, "name"), "running tasks");
    json_array_foreach(json_object_get(zone, "tasks"), i, span)
    {
        double tasks = number(span, "value"), height = tasks * ZONE / max;
        struct box box = box_of(span, chart->y + ZONE - height, height);
        scope(text_free) char *count = mem_format("%.0f", tasks);

        if (tasks > 0)
            draw_box(chart, "zone", box, count);
        label_box(chart, box, count);
    }
    end_row(chart, ZONE);
}

static void draw_zones(struct chart *chart, const json_t *zones)
{
    const json_t *zone;
    double max = 0;
    size_t i;

    json_array_foreach(zones, i, zone) max = largest(json_object_get(zone, "tasks"), NULL, max);
    if (max > 0)
        json_array_foreach(zones, i, zone) draw_zone(chart, zone, max);
}

/* ---- services */

static void draw_answers(struct chart *chart, const json_t *service)
{
    const json_t *span;
    size_t i;

    label_row(chart, reply_text(service, "name"), "answers to probes");
    json_array_foreach(json_object_get(json_object_get(service, "watch"), "answers"), i, span)
    {
        if (!report_is(span, "value", "unasked"))
            draw_box(chart, reply_text(span, "value"), box_of(span, chart->y, BAR),
                     reply_text(span, "value"));
    }
    end_row(chart, BAR);
}

/* Lost requests are at the bottom and at least two pixels high, so that a single one is visible. */
static void draw_requests_of(const struct chart *chart, const json_t *span, double max)
{
    static const struct {
        const char *member, *class, *description;
    } parts[] = {{"lost", "silent", "not answered"},
                 {"retried", "partly", "answered by another task"},
                 {"atOnce", "answered", "answered at once"}};
    double y = chart->y + COLUMNS;

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        double count = number(json_object_get(span, "value"), parts[i].member);
        double height = count * COLUMNS / max < 2 ? 2 : count * COLUMNS / max;
        scope(text_free) char *title = mem_format("%.0f %s", count, parts[i].description);

        if (count == 0)
            continue;
        y -= height;
        draw_box(chart, parts[i].class, box_of(span, y, height), title);
    }
}

static void draw_requests(struct chart *chart, const char *name, const json_t *series)
{
    const json_t *first = json_array_get(series, 0), *span;
    double max = largest(series, "requests", 1);
    scope(text_free) char *remark =
        mem_format("requests, up to %.0f per second",
                   max * 1000 / (number(first, "toMs") - number(first, "fromMs")));
    size_t i;

    label_row(chart, name, remark);
    json_array_foreach(series, i, span) draw_requests_of(chart, span, max);
    end_row(chart, COLUMNS);
}

static void draw_percentile(const struct chart *chart, const json_t *span, const char *name,
                            double max_us)
{
    scope(text_free) char *member = mem_format("%sUs", name), *title = NULL;
    double us = number(json_object_get(span, "value"), member);
    double height = us * COLUMNS / max_us < 1 ? 1 : us * COLUMNS / max_us;
    char time[LOAD_STATS_TIME_SIZE];

    if (us == 0)
        return;
    title = mem_format("%s %s", name, load_stats_format_time((uint64_t)us, time));
    draw_box(chart, name, box_of(span, chart->y + COLUMNS - height, height), title);
}

static void draw_latency(struct chart *chart, const char *name, const json_t *series)
{
    double max_us = largest(series, "p99Us", 1);
    char time[LOAD_STATS_TIME_SIZE];
    scope(text_free) char *remark =
        mem_format("latency of answers, up to %s", load_stats_format_time((uint64_t)max_us, time));
    const json_t *span;
    size_t i;

    label_row(chart, name, remark);
    json_array_foreach(series, i, span)
    {
        draw_percentile(chart, span, "p99", max_us);
        draw_percentile(chart, span, "p50", max_us);
    }
    end_row(chart, COLUMNS);
}

/* The scale is logarithmic; ten factors of 1.2589 make a decade. */
static double latency_y(const struct chart *chart, double us)
{
    unsigned tenths = 0;

    for (double bound = PLOT_MIN_US * 1.12; us > bound && tenths < 10 * PLOT_DECADES; tenths++)
        bound *= 1.2589;
    return chart->y + PLOT - PLOT * tenths / (10.0 * PLOT_DECADES);
}

static void draw_plot_background(const struct chart *chart, const json_t *faults)
{
    static const char *const labels[PLOT_DECADES - 1] = {"1 ms", "10 ms", "100 ms", "1 s", "10 s"};
    const json_t *fault;
    size_t i;

    json_array_foreach(faults, i, fault) draw_box(
        chart, "shade", fault_box(chart, fault, chart->y, PLOT), reply_text(fault, "text"));
    for (i = 0; i < PLOT_DECADES - 1; i++) {
        double y = chart->y + PLOT - PLOT * (double)(i + 1) / PLOT_DECADES;

        buffer_append_format(chart->out,
                             "<line class=\"base\" x2=\"100%%\" y1=\"%.1f\" y2=\"%.1f\"/>"
                             "<text y=\"%.1f\">%s</text>\n",
                             y, y, y - 2, labels[i]);
    }
}

/* Draw the points of one class. */
static void draw_points(const struct chart *chart, const json_t *points, const char *class,
                        double radius)
{
    char time[LOAD_STATS_TIME_SIZE];
    const json_t *point;
    size_t i;

    json_array_foreach(points, i, point)
    {
        const char *type = reply_text(point, "type");
        double at_ms = number(point, "atMs"), us = number(point, "latencyUs");

        if (text_equals(json_is_true(json_object_get(point, "isBlamed")) ? "blamed" : type, class))
            buffer_append_format(chart->out,
                                 "<circle class=\"%s\" cx=\"%.2f%%\" cy=\"%.1f\" r=\"%.1f\">"
                                 "<title>%s at %.2f s, after %s</title></circle>\n",
                                 class, percent(chart, at_ms), latency_y(chart, us), radius, type,
                                 at_ms / 1000, load_stats_format_time((uint64_t)us, time));
    }
}

/* Plot one function's operations by their start and latency, the rare outcomes on top. */
static void draw_operations(struct chart *chart, const char *name, const json_t *function,
                            const json_t *faults)
{
    const json_t *points = json_object_get(function, "points");
    scope(text_free) char *remark =
        mem_format("latency of %s: %.0f ok, %.0f fail, %.0f info", reply_text(function, "f"),
                   number(function, "ok"), number(function, "fail"), number(function, "info"));

    label_row(chart, name, remark);
    draw_plot_background(chart, faults);
    draw_points(chart, points, "ok", 1.5);
    draw_points(chart, points, "fail", 2.5);
    draw_points(chart, points, "info", 2.5);
    draw_points(chart, points, "blamed", 2.5);
    end_row(chart, PLOT);
}

static void draw_service(struct chart *chart, const json_t *service, const json_t *faults)
{
    const json_t *series = json_object_get(json_object_get(service, "load"), "series");
    const json_t *functions = json_object_get(json_object_get(service, "operations"), "functions");

    draw_answers(chart, service);
    for (size_t i = 0; i < json_array_size(functions); i++)
        draw_operations(chart, reply_text(service, "name"), json_array_get(functions, i), faults);
    if (json_array_size(series) == 0)
        return;
    draw_requests(chart, reply_text(service, "name"), series);
    draw_latency(chart, reply_text(service, "name"), series);
}

/* ---- time */

/* Mark each failure with a line through all rows. It gets a label at the top, unless that would
 * overlap the previous one. */
static void draw_failures(const struct chart *chart, const json_t *statements)
{
    const json_t *statement, *entry;
    double labelled = -100;
    size_t i, k;

    json_array_foreach(statements, i, statement)
    {
        json_array_foreach(json_object_get(statement, "said"), k, entry)
        {
            double x = percent(chart, number(entry, "atMs"));

            if (!report_is(entry, "kind", "failed"))
                continue;
            buffer_append_format(chart->out,
                                 "<line class=\"failure\" x1=\"%.2f%%\" x2=\"%.2f%%\" y2=\"%.1f\">",
                                 x, x, chart->y - GAP);
            markup_element(chart->out, "title", reply_text(statement, "text"));
            buffer_append_text(chart->out, "</line>\n");
            if (x - labelled < 3 * LABEL_WIDTH_PERCENT)
                continue;
            labelled = x;
            buffer_append_format(
                chart->out,
                "<text class=\"failure\" x=\"%.2f%%\" y=\"11\" %s>✗ line %.0f"
                "</text>\n",
                x, x < 3 * LABEL_WIDTH_PERCENT ? "dx=\"4\"" : "dx=\"-4\" text-anchor=\"end\"",
                number(statement, "line"));
        }
    }
}

/* Return the interval between labels on the time axis: a round number that does not give too
 * many. */
static unsigned tick_ms(double end_ms)
{
    static const unsigned round_ms[] = {100,   200,   500,   1000,   2000,   5000,
                                        10000, 30000, 60000, 120000, 300000, 600000};

    for (size_t i = 0; i < sizeof round_ms / sizeof *round_ms; i++)
        if (end_ms / round_ms[i] < TICKS_MAX)
            return round_ms[i];
    return (unsigned)(end_ms / TICKS_MAX / 60000) * 60000;
}

static void draw_time(struct chart *chart)
{
    unsigned tick = tick_ms(chart->end_ms);

    for (unsigned ms = 0; percent(chart, ms) < 100 - LABEL_WIDTH_PERCENT; ms += tick)
        buffer_append_format(chart->out,
                             "<line class=\"base\" x1=\"%.2f%%\" x2=\"%.2f%%\" y1=\"%.1f\" "
                             "y2=\"%.1f\"/><text x=\"%.2f%%\" dx=\"3\" y=\"%.1f\">%g s</text>\n",
                             percent(chart, ms), percent(chart, ms), chart->y - GAP, chart->y + 10,
                             percent(chart, ms), chart->y + 10, ms / 1000.0);
    chart->y += LABEL;
}

void chart_draw(const json_t *result, struct buffer *out)
{
    scope(buffer_fini) struct buffer rows = {0};
    struct chart chart = {&rows, number(result, "tookMs"),
                          number(result, "failed") > 0 ? LABEL : 0};
    const json_t *service;
    size_t i;

    draw_faults(&chart, json_object_get(result, "faults"));
    json_array_foreach(json_object_get(result, "services"), i, service)
        draw_service(&chart, service, json_object_get(result, "faults"));
    draw_leaders(&chart, json_object_get(result, "leaders"));
    draw_zones(&chart, json_object_get(result, "zones"));
    draw_failures(&chart, json_object_get(result, "statements"));
    draw_time(&chart);
    buffer_append_format(out,
                         "<svg xmlns=\"http://www.w3.org/2000/svg\" role=\"img\" width=\"100%%\" "
                         "height=\"%.0f\" aria-label=\"The timeline of faults, services, leaders "
                         "and zones\">\n%s</svg>\n",
                         chart.y, buffer_text(&rows));
}
