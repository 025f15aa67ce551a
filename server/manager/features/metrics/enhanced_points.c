/* Builds a period's data points: table rows for individual tasks and containers, and their
 * totals. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/manager/features/metrics/enhanced_internal.h"
#include "server/manager/features/metrics/metric_answers.h"

enum {
    ROWS_MAX = 500,        /* Per table. */
    DIMENSION_STRINGS = 8, /* The names and values of a row's dimensions. */
};

static const struct {
    char *task_metric, *container_metric, *unit;
} columns[COLUMNS] = {
    [COLUMN_CPU_UTILIZED] = {"CpuUtilized", "ContainerCpuUtilized", "None"},
    [COLUMN_CPU_RESERVED] = {"CpuReserved", "ContainerCpuReserved", "None"},
    [COLUMN_CPU_UTILIZATION] = {"TaskCpuUtilization", "ContainerCpuUtilization", "Percent"},
    [COLUMN_MEMORY_UTILIZED] = {"MemoryUtilized", "ContainerMemoryUtilized", "Megabytes"},
    [COLUMN_MEMORY_RESERVED] = {"MemoryReserved", "ContainerMemoryReserved", "Megabytes"},
    [COLUMN_MEMORY_UTILIZATION] = {"TaskMemoryUtilization", "ContainerMemoryUtilization",
                                   "Percent"},
    [COLUMN_RECEIVED] = {"NetworkRxBytes", "ContainerNetworkRxBytes", "Bytes/Second"},
    [COLUMN_SENT] = {"NetworkTxBytes", "ContainerNetworkTxBytes", "Bytes/Second"},
    [COLUMN_READ] = {"StorageReadBytes", "ContainerStorageReadBytes", "Bytes/Second"},
    [COLUMN_WRITTEN] = {"StorageWriteBytes", "ContainerStorageWriteBytes", "Bytes/Second"},
    [COLUMN_RESTARTS] = {"RestartCount", "RestartCount", "Count"},
};

struct row {
    Metrics__Row message;
    char *dimensions[DIMENSION_STRINGS];
    double values[COLUMNS];
};

/* The samples of all tasks, or all containers, that share some dimensions. */
struct total {
    struct measured_name name; /* Its values are borrowed from a task. */
    struct metric_set sets[COLUMNS];
    char key[];
};

/* One pass over the tasks, or over their containers. */
struct pass {
    bool is_container_pass;
    uint32_t at_s;
    bool is_fine;
    struct broadcast *out;
    struct textmap totals;
    struct buffer key;
    struct row rows[ROWS_MAX];
    size_t row_count;
};

static char *metric_of(const struct pass *pass, size_t column)
{
    return pass->is_container_pass ? columns[column].container_metric : columns[column].task_metric;
}

static char *group_dimension(const struct enhanced_task *task)
{
    return task->has_service ? "ServiceName" : "TaskDefinitionFamily";
}

/* ---- rows */

static void end_table(struct pass *pass)
{
    Metrics__Table table = METRICS__TABLE__INIT;
    Metrics__Column heads[COLUMNS], *head_list[COLUMNS];
    Metrics__Row *rows[ROWS_MAX];

    if (pass->row_count == 0)
        return;
    for (size_t i = 0; i < COLUMNS; i++) {
        heads[i] = (Metrics__Column)METRICS__COLUMN__INIT;
        heads[i].metric = metric_of(pass, i);
        heads[i].unit = columns[i].unit;
        head_list[i] = &heads[i];
    }
    for (size_t i = 0; i < pass->row_count; i++)
        rows[i] = &pass->rows[i].message;
    table.space = METRICS_INSIGHTS;
    SET(&table, at_s, pass->at_s);
    SET(&table, is_fine, pass->is_fine);
    table.n_columns = COLUMNS;
    table.columns = head_list;
    table.n_rows = pass->row_count;
    table.rows = rows;
    broadcast_add(pass->out, METRICS_TABLE, &table.base, (uint64_t)pass->at_s * 1000);
    pass->row_count = 0;
}

/* A hundredth of a percent or of a MiB is precise enough, as are whole bytes. More digits cost disk
 * space. */
static double rounded(size_t column, double value)
{
    return column >= COLUMN_RECEIVED ? round(value) : round(value * 100) / 100;
}

/* Return the row's values. */
static const double *add_row(struct pass *pass, struct enhanced_task *task,
                             const struct enhanced_subject *subject)
{
    struct row *row;

    if (pass->row_count == ROWS_MAX)
        end_table(pass);
    row = &pass->rows[pass->row_count++];
    *row = (struct row){.message = METRICS__ROW__INIT,
                        .dimensions = {"ClusterName", task->cluster, group_dimension(task),
                                       task->group, "TaskId", task->id, "ContainerName",
                                       subject->container}};
    for (size_t i = 0; i < COLUMN_MEANS; i++)
        row->values[i] = rounded(i, subject->sums[i] / subject->readings);
    row->values[COLUMN_RESTARTS] = subject->restarts;
    row->message.n_dimensions = subject->container ? DIMENSION_STRINGS : DIMENSION_STRINGS - 2;
    row->message.dimensions = row->dimensions;
    row->message.n_values = COLUMNS;
    row->message.values = row->values;
    return row->values;
}

/* ---- totals */

static struct total *total_of(struct pass *pass, const struct measured_name *name)
{
    struct total *total;

    buffer_clear(&pass->key);
    for (size_t i = 0; i < MEASURED_DIMENSIONS && name->dimensions[i][0]; i++)
        for (size_t n = 0; n < 2; n++) {
            buffer_append_text(&pass->key, name->dimensions[i][n]);
            buffer_append_text(&pass->key, " ");
        }
    total = textmap_get(&pass->totals, buffer_text(&pass->key));
    if (total)
        return total;
    total = mem_zeroed(1, sizeof *total + pass->key.len + 1);
    total->name = *name;
    memcpy(total->key, pass->key.base, pass->key.len);
    textmap_add(&pass->totals, total->key, total);
    return total;
}

static void add_to_totals(struct pass *pass, const struct enhanced_task *task,
                          const char *container, const double values[COLUMNS])
{
    const struct measured_name names[] = {
        {.dimensions = {{"ClusterName", task->cluster}}},
        {.dimensions = {{"ClusterName", task->cluster},
                        {group_dimension(task), task->group},
                        {container ? "ContainerName" : NULL, container}}},
    };

    for (size_t n = 0; n < sizeof names / sizeof *names; n++) {
        struct total *total = total_of(pass, &names[n]);

        for (size_t i = 0; i < COLUMNS; i++)
            if (!isnan(values[i]))
                metric_set_add_sample(&total->sets[i], values[i]);
    }
}

/* The other task totals belong to plain Container Insights, which measure_tasks() covers. */
static bool has_total(const struct pass *pass, size_t column)
{
    return pass->is_container_pass || column == COLUMN_CPU_UTILIZATION ||
           column == COLUMN_MEMORY_UTILIZATION;
}

static void end_totals(struct pass *pass, struct measured *measured)
{
    for (size_t n = 0; n < pass->totals.cap; n++) {
        struct total *total = pass->totals.slots[n].value;

        if (!pass->totals.slots[n].key)
            continue;
        total->name.space = METRICS_INSIGHTS;
        for (size_t i = 0; i < COLUMNS; i++) {
            total->name.metric = metric_of(pass, i);
            total->name.unit = columns[i].unit;
            if (has_total(pass, i))
                measured_gauge(measured, &total->name, &total->sets[i]);
        }
        free(total);
    }
    textmap_fini(&pass->totals);
    pass->totals = (struct textmap){0};
}

/* ---- passes */

static void add_task(struct pass *pass, struct enhanced_task *task)
{
    size_t end = pass->is_container_pass ? task->subject_count : 1;

    for (size_t i = pass->is_container_pass ? 1 : 0; i < end; i++) {
        const struct enhanced_subject *subject = &task->subjects[i];

        if (subject->readings > 0)
            add_to_totals(pass, task, subject->container, add_row(pass, task, subject));
    }
}

static void run_pass(struct pass *pass, const struct textmap *tasks, struct measured *totals)
{
    for (size_t i = 0; i < tasks->cap; i++)
        if (tasks->slots[i].key)
            add_task(pass, tasks->slots[i].value);
    end_table(pass);
    end_totals(pass, totals);
}

void enhanced_end_period(struct enhanced *enhanced, uint32_t at_s, bool is_fine,
                         struct broadcast *out)
{
    struct measured *totals = measured_new();
    struct pass *pass = mem_new(struct pass);

    pass->at_s = at_s;
    pass->is_fine = is_fine;
    pass->out = out;
    run_pass(pass, &enhanced->tasks, totals);
    pass->is_container_pass = true;
    run_pass(pass, &enhanced->tasks, totals);
    measured_broadcast(totals, at_s, is_fine, out);
    measured_free(totals);
    buffer_fini(&pass->key);
    free(pass);
    enhanced_begin_period(enhanced);
}
