#include "server/manager/features/balancing/group_metrics.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/codec/json.h"
#include "server/api/elbv2/targets.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"

struct group {
    char *labels;
    struct target_counts targets;
    struct traffic_sums sums;
};

struct reading {
    struct txn *txn;
    struct group_traffic *traffic;
    struct group *groups;
    size_t count;
};

/* ---- reading */

static int count_target(void *context, const struct target *target)
{
    struct target_counts *counts = context;
    State__HealthState state =
        target->health ? target->health->state : STATE__HEALTH_STATE__HEALTH_UNKNOWN;

    if (target->drain_until_ms != 0)
        return WALK_CONTINUE;
    counts->healthy += state == STATE__HEALTH_STATE__HEALTH_HEALTHY;
    counts->unhealthy += state == STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
    return WALK_CONTINUE;
}

int target_counts_read(struct txn *txn, const State__TargetGroup *group, struct target_counts *out)
{
    *out = (struct target_counts){0};
    return err_up(targets_read(txn, group, count_target, out));
}

/* The labels match CloudWatch's dimensions LoadBalancer and TargetGroup. */
static char *labels_of(const State__LoadBalancer *balancer, const State__TargetGroup *record)
{
    scope(text_free) char *path = balancer_path(balancer);
    scope(text_free) char *group = target_group_path(record);
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_text(&text, "load_balancer=");
    json_print_text(path, &text);
    buffer_append_text(&text, ",target_group=");
    json_print_text(group, &text);
    return mem_string(buffer_text(&text));
}

static int add_group(struct reading *reading, const State__TargetGroup *record)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    struct group *group;
    int r = record->load_balancer_seq ? table_get(reading->txn, &load_balancer_table,
                                                  key_number(record->load_balancer_seq), &balancer)
                                      : TABLE_ABSENT;

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    reading->groups = mem_resize(reading->groups, reading->count + 1, sizeof *reading->groups);
    group = &reading->groups[reading->count++];
    *group = (struct group){.labels = labels_of(balancer, record),
                            .sums = group_traffic_sums(reading->traffic, record->seq)};
    return err_up(target_counts_read(reading->txn, record, &group->targets));
}

static int read_groups(struct reading *reading)
{
    scope(scan_fini) struct scan scan = scan_all(reading->txn, &target_group_table);
    const State__TargetGroup *record;

    while (scan_next(&scan, &record))
        scan.error = add_group(reading, record);
    return err_up(scan.error);
}

/* ---- output */

static void add_head(struct buffer *out, const char *name, const char *type, const char *help)
{
    buffer_append_format(out, "# HELP cais_target_group_%s %s\n# TYPE cais_target_group_%s %s\n",
                         name, help, name, type);
}

static void add_metric(const struct reading *reading, const char *name, const char *type,
                       const char *help, size_t offset, struct buffer *out)
{
    add_head(out, name, type, help);
    for (size_t i = 0; i < reading->count; i++)
        buffer_append_format(
            out, "cais_target_group_%s{%s} %" PRIu64 "\n", name, reading->groups[i].labels,
            *(const uint64_t *)(const void *)((const char *)&reading->groups[i] + offset));
}

static void add_responses(const struct reading *reading, struct buffer *out)
{
    add_head(out, "responses_total", "counter", "Responses from targets, by status class.");
    for (size_t i = 0; i < reading->count; i++)
        for (size_t class = 0; class < TRAFFIC_CLASSES; class ++)
            buffer_append_format(
                out, "cais_target_group_responses_total{%s,code=\"%zuxx\"} %" PRIu64 "\n",
                reading->groups[i].labels, class + 2, reading->groups[i].sums.responses[class]);
}

static void add_all(const struct reading *reading, struct buffer *out)
{
    add_metric(reading, "healthy_hosts", "gauge", "Targets that are healthy.",
               offsetof(struct group, targets.healthy), out);
    add_metric(reading, "unhealthy_hosts", "gauge", "Targets that are unhealthy.",
               offsetof(struct group, targets.unhealthy), out);
    add_metric(reading, "requests_total", "counter", "Requests to the target group.",
               offsetof(struct group, sums.requests), out);
    add_metric(reading, "connection_errors_total", "counter",
               "Connections that targets did not accept.",
               offsetof(struct group, sums.connection_errors), out);
    add_responses(reading, out);
}

int group_metrics(struct group_traffic *traffic, struct env *env, struct buffer *out)
{
    struct reading reading = {.traffic = traffic};
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    reading.txn = txn;
    if (r == 0)
        r = read_groups(&reading);
    if (r == 0 && reading.count > 0)
        add_all(&reading, out);
    for (size_t i = 0; i < reading.count; i++)
        free(reading.groups[i].labels);
    free(reading.groups);
    return err_up(r);
}
