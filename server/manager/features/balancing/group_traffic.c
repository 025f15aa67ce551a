#include "server/manager/features/balancing/group_traffic.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "scheduler/view/seqmap.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/balancing/measurements.h"

#define MINUTE_MS 60000.0

/* A node's last report about a group. */
struct group_report {
    uint64_t group_seq;
    struct traffic_sums sums;
    /* The node's total and clock at the start of the current measurement. */
    uint64_t span_requests;
    uint64_t span_ms;
    bool is_measured;
    double rate; /* Requests per minute in the last complete measurement. */
};

struct node {
    struct list link;
    char *worker_id;
    uint64_t reported_ms;
    struct group_report *groups;
    size_t count;
    Balancer__Measurements *open; /* Its open connections, as last reported. */
};

struct total {
    uint64_t group_seq;
    uint64_t reported_ms;
    struct traffic_sums sums;
};

struct group_traffic {
    pthread_mutex_t lock;
    uint64_t span_ms;
    struct list nodes;
    struct seqmap totals;
    Balancer__Measurements *measurements; /* Not collected yet; excludes open connections. */
};

/* ---- lifecycle */

struct group_traffic *group_traffic_new(uint64_t span_ms)
{
    struct group_traffic *traffic = mem_new(struct group_traffic);

    must_succeed(pthread_mutex_init(&traffic->lock, NULL));
    traffic->span_ms = span_ms;
    traffic->measurements = measurements_new();
    list_init(&traffic->nodes);
    return traffic;
}

static void node_free(struct node *node)
{
    list_remove(&node->link);
    measurements_free(node->open);
    free(node->groups);
    free(node->worker_id);
    free(node);
}

/* Drop the nodes and groups whose last report was before `before_ms`. */
static void drop_before(struct group_traffic *traffic, uint64_t before_ms)
{
    struct total *total;
    size_t at = 0;

    for (struct list *link = traffic->nodes.next, *next; link != &traffic->nodes; link = next) {
        struct node *node = list_entry(link, struct node, link);

        next = link->next;
        if (node->reported_ms < before_ms)
            node_free(node);
    }
    while ((total = seqmap_next(&traffic->totals, &at))) {
        if (total->reported_ms >= before_ms)
            continue;
        seqmap_remove(&traffic->totals, total->group_seq);
        free(total);
        at = 0; /* Entries may have moved. */
    }
}

void group_traffic_forget(struct group_traffic *traffic)
{
    pthread_mutex_lock(&traffic->lock);
    drop_before(traffic, UINT64_MAX);
    measurements_free(traffic->measurements);
    traffic->measurements = measurements_new();
    pthread_mutex_unlock(&traffic->lock);
}

void group_traffic_free(struct group_traffic *traffic)
{
    if (!traffic)
        return;
    group_traffic_forget(traffic);
    measurements_free(traffic->measurements);
    seqmap_fini(&traffic->totals);
    pthread_mutex_destroy(&traffic->lock);
    free(traffic);
}

/* ---- reports from nodes */

static struct node *node_of(struct group_traffic *traffic, const char *worker_id)
{
    struct node *node;

    list_each (link, &traffic->nodes)
        if (strcmp(list_entry(link, struct node, link)->worker_id, worker_id) == 0)
            return list_entry(link, struct node, link);
    node = mem_new(struct node);
    node->worker_id = mem_string(worker_id);
    list_append(&traffic->nodes, &node->link);
    return node;
}

static struct total *total_of(struct group_traffic *traffic, uint64_t group_seq)
{
    struct total *total = seqmap_get(&traffic->totals, group_seq);

    if (!total) {
        total = mem_new(struct total);
        total->group_seq = group_seq;
        seqmap_add(&traffic->totals, group_seq, total);
    }
    return total;
}

static struct traffic_sums sums_of(const Balancer__Traffic *report)
{
    struct traffic_sums sums = {.requests = report->requests,
                                .connection_errors = report->connection_errors};

    for (size_t i = 0; i < report->n_answers && i < TRAFFIC_CLASSES; i++)
        sums.responses[i] = report->answers[i];
    sums.failed = report->failed ? report->failed : sums.responses[TRAFFIC_CLASSES - 1];
    return sums;
}

/* A total that decreased was restarted from 0. */
static uint64_t growth(uint64_t now, uint64_t before)
{
    return now >= before ? now - before : now;
}

static void add_growth(struct traffic_sums *total, const struct traffic_sums *now,
                       const struct traffic_sums *before)
{
    total->requests += growth(now->requests, before->requests);
    total->failed += growth(now->failed, before->failed);
    total->connection_errors += growth(now->connection_errors, before->connection_errors);
    for (size_t i = 0; i < TRAFFIC_CLASSES; i++)
        total->responses[i] += growth(now->responses[i], before->responses[i]);
}

/* Complete the measurement if it is long enough. One during which the node restarted is
 * discarded. */
static void measure(struct group_report *report, uint64_t requests, uint64_t counted_ms,
                    uint64_t span_ms)
{
    bool has_restarted = requests < report->sums.requests || counted_ms < report->span_ms;

    if (!has_restarted && counted_ms < report->span_ms + span_ms)
        return;
    if (!has_restarted) {
        report->rate = (double)(requests - report->span_requests) * MINUTE_MS /
                       (double)(counted_ms - report->span_ms);
        report->is_measured = true;
    }
    report->span_requests = requests;
    report->span_ms = counted_ms;
}

/* Find the node's previous report about this group, which is usually at the same index. */
static const struct group_report *find_report(const struct node *node, uint64_t group_seq,
                                              size_t at)
{
    for (size_t i = 0; i < node->count; i++)
        if (node->groups[(at + i) % node->count].group_seq == group_seq)
            return &node->groups[(at + i) % node->count];
    return NULL;
}

static struct group_report apply_report(struct group_traffic *traffic,
                                        const struct group_report *before,
                                        const Balancer__Traffic *now, uint64_t counted_ms,
                                        uint64_t now_ms)
{
    struct total *total = total_of(traffic, now->group_seq);
    struct traffic_sums sums = sums_of(now);
    struct group_report report = {
        .group_seq = now->group_seq, .span_requests = now->requests, .span_ms = counted_ms};

    total->reported_ms = now_ms;
    if (before) {
        report = *before;
        add_growth(&total->sums, &sums, &before->sums);
        measure(&report, now->requests, counted_ms, traffic->span_ms);
    }
    report.sums = sums;
    return report;
}

static void add_measurements(struct group_traffic *traffic, struct node *node,
                             const Balancer__Measurements *report)
{
    measurements_free(node->open);
    node->open = measurements_new();
    if (!report)
        return;
    measurements_add_open(node->open, report);
    measurements_add_counts(traffic->measurements, report);
}

void group_traffic_put(struct group_traffic *traffic, const Balancer__BalanceRequest *request,
                       uint64_t now_ms)
{
    struct group_report *groups;
    struct node *node;

    if (request->n_traffic == 0 && !request->measurements)
        return;
    groups = mem_new_array(struct group_report, request->n_traffic + 1);
    pthread_mutex_lock(&traffic->lock);
    node = node_of(traffic, request->worker_id);
    for (size_t i = 0; i < request->n_traffic; i++)
        groups[i] = apply_report(traffic, find_report(node, request->traffic[i]->group_seq, i),
                                 request->traffic[i], request->counted_ms, now_ms);
    free(node->groups);
    node->groups = groups;
    node->count = request->n_traffic;
    node->reported_ms = now_ms;
    add_measurements(traffic, node, request->measurements);
    if (now_ms > TRAFFIC_KEPT_MS)
        drop_before(traffic, now_ms - TRAFFIC_KEPT_MS);
    pthread_mutex_unlock(&traffic->lock);
}

/* ---- results */

bool group_traffic_rate(struct group_traffic *traffic, uint64_t group_seq, uint64_t now_ms,
                        double *out)
{
    bool is_measured = false;
    double sum = 0;

    pthread_mutex_lock(&traffic->lock);
    list_each (link, &traffic->nodes) {
        const struct node *node = list_entry(link, struct node, link);
        const struct group_report *report =
            now_ms < node->reported_ms + TRAFFIC_FRESH_MS ? find_report(node, group_seq, 0) : NULL;

        if (!report || !report->is_measured)
            continue;
        is_measured = true;
        sum += report->rate;
    }
    pthread_mutex_unlock(&traffic->lock);
    if (is_measured)
        *out = sum;
    return is_measured;
}

struct traffic_sums group_traffic_sums(struct group_traffic *traffic, uint64_t group_seq)
{
    struct traffic_sums sums = {0};
    const struct total *total;

    pthread_mutex_lock(&traffic->lock);
    total = seqmap_get(&traffic->totals, group_seq);
    if (total)
        sums = total->sums;
    pthread_mutex_unlock(&traffic->lock);
    return sums;
}

Balancer__Measurements *group_traffic_take(struct group_traffic *traffic, uint64_t now_ms)
{
    Balancer__Measurements *taken;

    pthread_mutex_lock(&traffic->lock);
    taken = traffic->measurements;
    traffic->measurements = measurements_new();
    list_each (link, &traffic->nodes) {
        const struct node *node = list_entry(link, struct node, link);

        if (now_ms < node->reported_ms + TRAFFIC_FRESH_MS)
            measurements_add_open(taken, node->open);
    }
    pthread_mutex_unlock(&traffic->lock);
    return taken;
}
