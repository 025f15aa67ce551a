/*
 * The per-task readings, which enhanced.c collects and enhanced_points.c turns into data points.
 */
#pragma once

#include "scheduler/view/textmap.h"
#include "server/manager/features/metrics/enhanced.h"
#include "server/manager/remote/usage_internal.h"

enum enhanced_column {
    COLUMN_CPU_UTILIZED,
    COLUMN_CPU_RESERVED,
    COLUMN_CPU_UTILIZATION,
    COLUMN_MEMORY_UTILIZED,
    COLUMN_MEMORY_RESERVED,
    COLUMN_MEMORY_UTILIZATION,
    COLUMN_RECEIVED,
    COLUMN_SENT,
    COLUMN_READ,
    COLUMN_WRITTEN,
    COLUMN_MEANS, /* The columns above are means of the readings. */
    COLUMN_RESTARTS = COLUMN_MEANS,
    COLUMNS,
};

/* A task as a whole, or one of its containers. */
struct enhanced_subject {
    char *container;    /* NULL for the task itself. */
    double cpu, memory; /* Reserved CPU units and MiB. */
    /* Sums of this period's readings; NaN if the metric does not apply. */
    double sums[COLUMN_MEANS];
    unsigned readings;
    double restarts; /* NaN if there is no restart policy. */
};

struct enhanced_task {
    char id[2 * USAGES_ID_BYTES + 1];
    uint64_t seq;
    char *cluster, *group; /* `group` is the name of its service, or of its family. */
    bool has_service, may_restart;
    size_t subject_count;
    struct enhanced_subject subjects[]; /* The task is the first. */
};

struct enhanced {
    struct textmap tasks; /* By id. */
    size_t subject_count, max_subjects;
};

/* Drop the tasks that had no reading in this period, and start the next period. */
void enhanced_begin_period(struct enhanced *enhanced);
