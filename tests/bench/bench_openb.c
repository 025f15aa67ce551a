/*
 * Bin-packing benchmark on a production trace: the nodes and pods of tests/bench/data/openb.txt,
 * arrivals only.
 *
 * Pods arrive one by one, repeating the list, until one does not fit. The share allocated by then
 * measures packing quality. `binpack` is the scheduler's strategy, by CPU. The others are simple
 * loops: first fit, least CPU left, and random. GPUs are ignored because they would run out long
 * before the rest. A decision is one place() call for one task.
 */
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "scheduler/placement/place.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"

enum { CLUSTER = 1, ZONES = 3, LINES_MAX = 10000, DECISIONS_MAX = 100000 };

struct size {
    uint32_t cpu; /* In thousandths of a core. */
    uint32_t memory;
};

struct trace {
    struct size nodes[LINES_MAX];
    size_t node_count;
    struct size pods[LINES_MAX]; /* In arrival order. */
    size_t pod_count;
};

struct cluster {
    const struct trace *trace;
    struct size used[LINES_MAX];
    struct view *view; /* Only used by binpack. */
    uint64_t *decisions_ns;
    size_t placed;
    struct rng rng;
};

static void read_trace(const char *path, struct trace *out)
{
    FILE *file = fopen(path, "r");
    struct size size;
    char kind[8];

    if (!file) {
        perror(path);
        exit(1);
    }
    while (fscanf(file, "%7s %u %u %*u", kind, &size.cpu, &size.memory) == 3) {
        must(out->node_count < LINES_MAX);
        must(out->pod_count < LINES_MAX);
        if (strcmp(kind, "node") == 0)
            out->nodes[out->node_count++] = size;
        else
            out->pods[out->pod_count++] = size;
    }
    fclose(file);
    must(out->node_count > 0);
    must(out->pod_count > 0);
}

static bool fits(const struct cluster *cluster, size_t node, struct size pod)
{
    return cluster->used[node].cpu + pod.cpu <= cluster->trace->nodes[node].cpu &&
           cluster->used[node].memory + pod.memory <= cluster->trace->nodes[node].memory;
}

/* ---- node selection strategies; they return node_count if no node fits */

static size_t first_fit(struct cluster *cluster, struct size pod)
{
    size_t node = 0;

    while (node < cluster->trace->node_count && !fits(cluster, node, pod))
        node++;
    return node;
}

static size_t best_fit(struct cluster *cluster, struct size pod)
{
    const struct trace *trace = cluster->trace;
    size_t best = trace->node_count;
    uint32_t min_left = UINT32_MAX;

    for (size_t node = 0; node < trace->node_count; node++) {
        uint32_t left = trace->nodes[node].cpu - cluster->used[node].cpu;

        if (left < min_left && fits(cluster, node, pod)) {
            min_left = left;
            best = node;
        }
    }
    return best;
}

static size_t random_fit(struct cluster *cluster, struct size pod)
{
    const struct trace *trace = cluster->trace;
    size_t chosen = trace->node_count, found = 0;

    for (size_t node = 0; node < trace->node_count; node++)
        if (fits(cluster, node, pod) && rng_below(&cluster->rng, ++found) == 0)
            chosen = node;
    return chosen;
}

static void put_node(struct cluster *cluster, size_t node)
{
    static const char *const zones[ZONES] = {"a", "b", "c"};

    view_put_worker(cluster->view, &(struct view_worker){
                                       .seq = node + 1,
                                       .cluster_seq = CLUSTER,
                                       .id = "",
                                       .zone = zones[node % ZONES],
                                       .active = true,
                                       .connected = true,
                                       .cpu = cluster->trace->nodes[node].cpu,
                                       .memory = cluster->trace->nodes[node].memory,
                                       .cpu_used = cluster->used[node].cpu,
                                       .memory_used = cluster->used[node].memory,
                                   });
}

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

/* Place a pod with the scheduler, then update the view with the new usage, as an applied command
 * would. */
static size_t binpack(struct cluster *cluster, struct size pod)
{
    static const struct view_strategy strategy = {VIEW_BINPACK, "cpu"};
    scope(place_result_fini) struct place_result result = {0};
    struct place_request request = {.cluster_seq = CLUSTER,
                                    .cpu = pod.cpu,
                                    .memory = pod.memory,
                                    .rules = {.strategies = &strategy, .strategy_count = 1},
                                    .count = 1};
    uint64_t began = now_ns();
    size_t node;

    place(cluster->view, &request, &result);
    must(cluster->placed < DECISIONS_MAX);
    cluster->decisions_ns[cluster->placed] = now_ns() - began;
    if (result.placed == 0)
        return cluster->trace->node_count;
    node = result.workers[0] - 1;
    cluster->used[node].cpu += pod.cpu;
    cluster->used[node].memory += pod.memory;
    put_node(cluster, node);
    cluster->used[node].cpu -= pod.cpu;
    cluster->used[node].memory -= pod.memory;
    view_release(cluster->view, result.token, 0);
    return node;
}

/* ---- */

static void fill(struct cluster *cluster, size_t (*choose)(struct cluster *, struct size))
{
    const struct trace *trace = cluster->trace;

    for (;; cluster->placed++) {
        struct size pod = trace->pods[cluster->placed % trace->pod_count];
        size_t node = choose(cluster, pod);

        if (node == trace->node_count)
            return;
        must(fits(cluster, node, pod));
        cluster->used[node].cpu += pod.cpu;
        cluster->used[node].memory += pod.memory;
    }
}

static void print_allocation(const char *name, const struct cluster *cluster)
{
    double cpu = 0, memory = 0, cpu_used = 0, memory_used = 0;

    for (size_t i = 0; i < cluster->trace->node_count; i++) {
        cpu += cluster->trace->nodes[i].cpu;
        memory += cluster->trace->nodes[i].memory;
        cpu_used += cluster->used[i].cpu;
        memory_used += cluster->used[i].memory;
    }
    printf("openb_%scpu_pct: %.2f\nopenb_%smemory_pct: %.2f\n", name, 100 * cpu_used / cpu, name,
           100 * memory_used / memory);
}

static void compare_with(const char *name, const struct trace *trace,
                         size_t (*choose)(struct cluster *, struct size))
{
    struct cluster *cluster = mem_new(struct cluster);

    cluster->trace = trace;
    rng_seed(&cluster->rng, 1);
    fill(cluster, choose);
    print_allocation(name, cluster);
    free(cluster);
}

static int by_time(const void *left, const void *right)
{
    const uint64_t *a = left, *b = right;

    return (*a > *b) - (*a < *b);
}

static void run_binpack(const struct trace *trace)
{
    struct cluster *cluster = mem_new(struct cluster);
    size_t middle, last;

    cluster->trace = trace;
    cluster->view = view_new();
    cluster->decisions_ns = mem_new_array(uint64_t, DECISIONS_MAX);
    for (size_t node = 0; node < trace->node_count; node++)
        put_node(cluster, node);
    fill(cluster, binpack);
    qsort(cluster->decisions_ns, cluster->placed, sizeof(uint64_t), by_time);
    middle = cluster->placed / 2;
    last = cluster->placed * 99 / 100;
    printf("openb_decision_p50_us: %.1f\nopenb_decision_p99_us: %.1f\n",
           (double)cluster->decisions_ns[middle] / 1e3, (double)cluster->decisions_ns[last] / 1e3);
    print_allocation("", cluster);
    free(cluster->decisions_ns);
    view_free(cluster->view);
    free(cluster);
}

int main(int argc, char **argv)
{
    struct trace *trace = mem_new(struct trace);

    if (argc != 2) {
        fprintf(stderr, "usage: %s openb.txt\n", argv[0]);
        return 2;
    }
    read_trace(argv[1], trace);
    run_binpack(trace);
    compare_with("best_fit_", trace, best_fit);
    compare_with("first_fit_", trace, first_fit);
    compare_with("random_", trace, random_fit);
    free(trace);
    return 0;
}
