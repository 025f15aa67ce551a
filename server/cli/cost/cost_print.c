#include "server/cli/cost/cost_print.h"

#include <string.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/cli/advice.h"
#include "server/cli/cost/csv.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/system/duration.h"

enum { TEXT_BYTES = 64, GAPS_SHOWN = 5 };

/* A column, showing one JSON member of each row or advice item. */
struct column {
    const char *member;
    const char *csv;     /* The CSV column name. */
    const char *heading; /* NULL if the column is not shown in the table. */
    enum { TEXT, SWITCH, INTEGER, AMOUNT } kind;
    /* The column is shown only when rows are grouped by this; NULL for always. */
    const char *group;
};

static const struct column row_columns[] = {
    {"cluster", "cluster", "CLUSTER", TEXT, "cluster"},
    {"service", "service", "SERVICE", TEXT, "service"},
    {"family", "family", NULL, TEXT, "service"},
    {"launchType", "launch_type", "LAUNCH TYPE", TEXT, "launchType"},
    {"spot", "spot", "SPOT", SWITCH, "spot"},
    {"zone", "zone", "ZONE", TEXT, "zone"},
    {"taskHours", "task_hours", "TASK-H", AMOUNT, NULL},
    {"measuredTaskHours", "measured_task_hours", "MEASURED", AMOUNT, NULL},
    {"vcpuHours", "vcpu_hours", "VCPU-H", AMOUNT, NULL},
    {"usedVcpuHours", "used_vcpu_hours", "USED", AMOUNT, NULL},
    {"gbHours", "gb_hours", "GB-H", AMOUNT, NULL},
    {"usedGbHours", "used_gb_hours", "USED", AMOUNT, NULL},
    {"gpuHours", "gpu_hours", "GPU-H", AMOUNT, NULL},
    {"cost", "cost", "COST", AMOUNT, NULL},
    {"unpriced", "unpriced", NULL, SWITCH, NULL},
};

static const struct column advice_columns[] = {
    {"cluster", "cluster", "CLUSTER", TEXT, NULL},
    {"service", "service", "SERVICE", TEXT, NULL},
    {"family", "family", NULL, TEXT, NULL},
    {"cpu", "cpu", "CPU", INTEGER, NULL},
    {"peakCpu", "peak_cpu", "PEAK", INTEGER, NULL},
    {"advisedCpu", "advised_cpu", "ADVISED", INTEGER, NULL},
    {"memory", "memory", "MEMORY", INTEGER, NULL},
    {"peakMemory", "peak_memory", "PEAK", INTEGER, NULL},
    {"advisedMemory", "advised_memory", "ADVISED", INTEGER, NULL},
    {"watchedHours", "watched_hours", "WATCHED-H", AMOUNT, NULL},
    {"savedVcpuHours", "saved_vcpu_hours", "SAVES VCPU-H", AMOUNT, NULL},
    {"savedGbHours", "saved_gb_hours", "GB-H", AMOUNT, NULL},
    {"saving", "saving", "SAVING", AMOUNT, NULL},
};

/* The items of a report, and the columns to print. */
struct sheet {
    const json_t *report, *items;
    const char *period; /* "hour", "day" or "month"; or NULL. */
    bool has_periods;
    const struct column *columns[sizeof row_columns / sizeof *row_columns];
    size_t count;
};

_Static_assert(sizeof advice_columns <= sizeof row_columns,
               "a sheet must fit either set of columns");

static double real_of(const json_t *object, const char *member)
{
    return json_number_value(json_object_get(object, member));
}

/* Return `out`. */
static const char *time_text(double seconds, char out[TEXT_BYTES])
{
    struct tm parts;

    if (!gmtime_r(&(time_t){(time_t)seconds}, &parts) ||
        strftime(out, TEXT_BYTES, "%Y-%m-%dT%H:%M:%SZ", &parts) == 0)
        *out = '\0';
    return out;
}

/* Rows are sorted by period, so the search resumes from *at. */
static const json_t *period_of(const json_t *report, const json_t *row, size_t *at)
{
    const json_t *periods = json_object_get(report, "periods");

    while (*at + 1 < json_array_size(periods) &&
           real_of(json_array_get(periods, *at), "since") < real_of(row, "since"))
        ++*at;
    return json_array_get(periods, *at);
}

/* ---- CSV */

static void print_field(const struct column *column, const json_t *value)
{
    if (!value)
        return;
    if (column->kind == TEXT)
        csv_print_text(json_string_value(value), stdout);
    else if (column->kind == SWITCH)
        fputs(json_is_true(value) ? "true" : "false", stdout);
    else
        printf("%.*f", column->kind == INTEGER ? 0 : 9, json_number_value(value));
}

static void print_csv(const struct sheet *sheet)
{
    char since[TEXT_BYTES], until[TEXT_BYTES];
    const json_t *item;
    size_t index, at = 0;

    fputs(sheet->has_periods ? "since,until,missing_seconds," : "", stdout);
    for (size_t i = 0; i < sheet->count; i++)
        printf("%s,", sheet->columns[i]->csv);
    fputs("currency" CSV_LINE_END, stdout);
    json_array_foreach(sheet->items, index, item)
    {
        const json_t *period = period_of(sheet->report, item, &at);

        if (sheet->has_periods)
            printf("%s,%s,%.0f,", time_text(real_of(period, "since"), since),
                   time_text(real_of(period, "until"), until), real_of(period, "missingSeconds"));
        for (size_t i = 0; i < sheet->count; i++) {
            print_field(sheet->columns[i], json_object_get(item, sheet->columns[i]->member));
            putchar(',');
        }
        csv_print_text(reply_text(sheet->report, "currency"), stdout);
        fputs(CSV_LINE_END, stdout);
    }
}

/* ---- tables */

/* Show two significant digits of a small amount, so that it does not look like zero. */
static int decimals_of(double amount)
{
    int decimals = 2;

    while (amount > 0 && amount < 0.1 && decimals < 9) {
        amount *= 10;
        decimals++;
    }
    return decimals;
}

static void add_amount(struct table *table, double amount, const char *mark)
{
    scope(text_free) char *text = mem_format("%.*f%s", decimals_of(amount), amount, mark);

    table_add(table, text);
}

static void add_cell(struct table *table, const struct column *column, const json_t *item)
{
    const json_t *value = json_object_get(item, column->member);
    bool is_partial =
        strcmp(column->member, "cost") == 0 && json_is_true(json_object_get(item, "unpriced"));

    if (!value && strcmp(column->member, "service") == 0 && reply_text(item, "family")) {
        scope(text_free) char *family = mem_format("family:%s", reply_text(item, "family"));

        table_add(table, family);
    } else if (!value || column->kind == TEXT) {
        table_add(table, json_string_value(value));
    } else if (column->kind == SWITCH) {
        table_add(table, json_is_true(value) ? "yes" : "no");
    } else if (column->kind == INTEGER) {
        table_add_number(table, json_integer_value(value));
    } else {
        add_amount(table, json_number_value(value), is_partial ? "*" : "");
    }
}

static void add_period(struct table *table, const char *period, const json_t *item)
{
    const char *form = strcmp(period, "month") == 0 ? "2026-12"
                       : strcmp(period, "day") == 0 ? "2026-12-24"
                                                    : "2026-12-24T08:00";
    char text[TEXT_BYTES];

    time_text(real_of(item, "since"), text);
    text[strlen(form)] = '\0';
    table_add(table, text);
}

static void print_table(const struct sheet *sheet)
{
    const char *headings[sizeof row_columns / sizeof *row_columns + 1];
    scope(table_free) struct table *table = NULL;
    const json_t *item;
    size_t index, count = 0;

    if (sheet->period)
        headings[count++] = "PERIOD (UTC)";
    for (size_t i = 0; i < sheet->count; i++)
        if (sheet->columns[i]->heading)
            headings[count++] = sheet->columns[i]->heading;
    table = table_of(headings, count);
    json_array_foreach(sheet->items, index, item)
    {
        if (sheet->period)
            add_period(table, sheet->period, item);
        for (size_t i = 0; i < sheet->count; i++)
            if (sheet->columns[i]->heading)
                add_cell(table, sheet->columns[i], item);
    }
    table_print(table, stdout);
}

/* `money` is the member to sum. */
static void print_total(const struct sheet *sheet, const char *money, const char *what)
{
    const char *currency = reply_text(sheet->report, "currency");
    char since[TEXT_BYTES], until[TEXT_BYTES];
    const json_t *item;
    double total = 0;
    size_t index;

    json_array_foreach(sheet->items, index, item) total += real_of(item, money);
    printf("\nFrom %s to %s", time_text(real_of(sheet->report, "since"), since),
           time_text(real_of(sheet->report, "until"), until));
    if (currency)
        printf(" %s %.*f %.3s", what, decimals_of(total), total, currency);
    puts(".");
}

/* ---- rows, advice and notes */

static bool is_grouped_by(const json_t *request, const char *group)
{
    const json_t *one;
    size_t index;

    json_array_foreach(json_object_get(request, "groupBy"), index, one)
    {
        if (strcmp(json_string_value(one), group) == 0)
            return true;
    }
    return false;
}

void cost_print_rows(const json_t *request, const json_t *report, enum cost_format format)
{
    struct sheet sheet = {.report = report,
                          .items = json_object_get(report, "rows"),
                          .period = reply_text(request, "period"),
                          .has_periods = true};

    for (size_t i = 0; i < sizeof row_columns / sizeof *row_columns; i++)
        if (!row_columns[i].group || is_grouped_by(request, row_columns[i].group))
            sheet.columns[sheet.count++] = &row_columns[i];
    if (format == COST_CSV) {
        print_csv(&sheet);
        return;
    }
    print_table(&sheet);
    print_total(&sheet, "cost", "this costs");
}

void cost_print_advice(const json_t *report, enum cost_format format)
{
    struct sheet sheet = {.report = report, .items = json_object_get(report, "advice")};

    for (size_t i = 0; i < sizeof advice_columns / sizeof *advice_columns; i++)
        sheet.columns[sheet.count++] = &advice_columns[i];
    if (format == COST_CSV) {
        print_csv(&sheet);
    } else if (json_array_size(sheet.items) == 0) {
        puts("No tasks that were measured for long enough (--after) reserve far more than they "
             "use.");
    } else {
        print_table(&sheet);
        print_total(&sheet, "saving", "these sizes would have saved");
    }
}

static void note_gaps(const char *program, const json_t *report)
{
    char since[TEXT_BYTES], until[TEXT_BYTES], missing[DURATION_TEXT];
    const json_t *period;
    size_t index, count = 0;

    json_array_foreach(json_object_get(report, "periods"), index, period)
    {
        if (reply_number(period, "missingSeconds") > 0 && ++count <= GAPS_SHOWN)
            fprintf(stderr, "%s: there is a gap: %s between %s and %s were not recorded\n", program,
                    duration_text(reply_number(period, "missingSeconds"), missing),
                    time_text(real_of(period, "since"), since),
                    time_text(real_of(period, "until"), until));
    }
    if (count > GAPS_SHOWN)
        fprintf(stderr, "%s: %zu more periods have gaps\n", program, count - GAPS_SHOWN);
    if (!json_object_get(report, "recordedSince"))
        fprintf(stderr, "%s: nothing has been recorded yet; this takes up to a minute\n", program);
    else if (real_of(report, "recordedSince") > real_of(report, "since"))
        fprintf(stderr, "%s: the records begin at %s\n", program,
                time_text(real_of(report, "recordedSince"), since));
}

void cost_print_notes(const char *program, const json_t *report)
{
    bool is_partial = false;
    const json_t *one;
    size_t index;

    fflush(stdout);
    note_gaps(program, report);
    json_array_foreach(json_object_get(report, "silentManagers"), index, one)
    {
        fprintf(stderr, "%s: manager %s did not respond; the figures are from the others\n",
                program, json_is_string(one) ? json_string_value(one) : "?");
    }
    json_array_foreach(json_object_get(report, "rows"), index, one) is_partial |=
        json_is_true(json_object_get(one, "unpriced"));
    if (is_partial)
        advice_print(stderr,
                     "%s: some reserved resources have no price and are not included (see `cais "
                     "cost prices`)\n",
                     program);
    if (!reply_text(report, "currency"))
        advice_print(stderr, "%s: %s\n", program, COST_NO_PRICES);
}
