/*
 * Benchmark of the metric store in isolation. Prints:
 *
 * - for 80,000 series (8 for each of 10,000 containers) sampled every ten seconds, the CPU time
 *   in percent of one core, and the bytes on disk per sample at one-second resolution;
 * - the total file size per added sample: after three hours, when the store holds samples at all
 *   four periods; after a day; after 15 days of one sample per minute; and after a day of series
 *   with percentiles, as application series have;
 * - the milliseconds to read one day of one of 10,000 series with a point per minute.
 */
#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "storage/metrics/store.h"
#include "tests/bench/size.h"

enum {
    KINDS = 8,
    HOUR_S = 3600,
    SPAN_S = 1200, /* Simulated duration of the run with all containers. */
    FLUSH_S = 700, /* How often the samples of all containers outgrow memory and are flushed. */
    DAY_S = 24 * HOUR_S,
    READS = 201,
    BEGIN_S = 1700006400,
};

static struct rng rng;
static struct metric_store *store;
static bool use_task_series = true; /* False: application series, which have percentiles. */
static char dir[] = "/tmp/bench-metrics-XXXXXX";

static double now_ms(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (double)now.tv_sec * 1000 + (double)now.tv_nsec / 1000000;
}

static int remove_one(const char *path, const struct stat *info, int kind, struct FTW *at)
{
    (void)info, (void)kind, (void)at;
    return remove(path);
}

static bool is_task_series(struct bytes key)
{
    (void)key;
    return use_task_series;
}

static void open_store(unsigned flush_s)
{
    const struct metric_store_config config = {.dir = dir,
                                               .max_bytes = (uint64_t)8 << 30,
                                               .max_series = 200000,
                                               .max_transient = 400000,
                                               .is_transient = is_task_series,
                                               .flush_s = flush_s};

    strcpy(dir + sizeof dir - 7, "XXXXXX");
    must(mkdtemp(dir) != NULL);
    must_succeed(metric_store_open(&config, &store));
}

static void close_store(void)
{
    metric_store_close(store);
    nftw(dir, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static double noise(double max)
{
    return max * (double)rng_below(&rng, 10000) / 10000;
}

/* Return a simulated container metric, rounded as a manager does: varying CPU and network use,
 * mostly idle disks, slowly growing memory, and two constants. */
static double value_of(unsigned container, unsigned kind, uint32_t at_s)
{
    double load = 30 + 20 * sin((double)(at_s + container) / 700);

    switch (kind) {
    case 0:
        return round((load + noise(5)) * 100) / 100;
    case 1:
        return 100 + container % 50 + floor((double)(at_s % DAY_S) / 400);
    case 2:
    case 3:
        return round(load * 1000 + noise(5000));
    case 4:
    case 5:
        return rng_below(&rng, 20) == 0 ? round(noise(100000)) : 0;
    default:
        return 256;
    }
}

static void add(unsigned container, unsigned kind, uint32_t at_s, bool is_fine)
{
    double value = value_of(container, kind, at_s);
    const struct metric_set set = {
        .at_s = at_s, .count = 1, .sum = value, .min = value, .max = value};
    char key[160];
    int len =
        snprintf(key, sizeof key, "ECS/ContainerInsights/Metric%u/ClusterName/default/TaskId/%032u",
                 kind, container);

    must_succeed(metric_store_add(store, (struct bytes){key, (size_t)len}, &set, is_fine));
}

/* Return the total size of the files whose names start with `prefix`. */
static double bytes_of(const char *prefix)
{
    DIR *files = opendir(dir);
    const struct dirent *file;
    double bytes = 0;
    struct stat info;

    must(files != NULL);
    while ((file = readdir(files)))
        if (strstr(file->d_name, ".sets") && strncmp(file->d_name, prefix, strlen(prefix)) == 0 &&
            fstatat(dirfd(files), file->d_name, &info, 0) == 0)
            bytes += (double)info.st_size;
    closedir(files);
    return bytes;
}

static void measure_containers(void)
{
    const unsigned containers = bench_size(10000, 2);
    const double samples = containers * KINDS * (SPAN_S / 10.0);
    uint32_t at_s = BEGIN_S;
    double begin_ms, used_ms;

    open_store(0);
    begin_ms = now_ms(CLOCK_PROCESS_CPUTIME_ID);
    for (; at_s < BEGIN_S + SPAN_S; at_s += 10) {
        for (unsigned i = 0; i < containers * KINDS; i++)
            add(i / KINDS, i % KINDS, at_s, true);
        must_succeed(metric_store_maintain(store, at_s));
    }
    must_succeed(metric_store_maintain(store, at_s + HOUR_S));
    used_ms = now_ms(CLOCK_PROCESS_CPUTIME_ID) - begin_ms;
    printf("metrics_core_percent: %.2f\n", used_ms / SPAN_S / 10);
    printf("metrics_sample_bytes: %.2f\n", bytes_of("1-") / samples);
    close_store();
}

/* Return the total file size per sample after `full_span_s`. The cost of a series does not depend
 * on the number of series, as long as it is flushed equally often. */
static double measure_ladder(uint32_t every_s, unsigned flush_s, uint32_t full_span_s)
{
    const unsigned few = bench_size(20, 1); /* A few containers represent all of them. */
    const uint32_t span_s = bench_size(full_span_s, 2 * flush_s);
    uint32_t at_s = BEGIN_S;
    double samples = few * KINDS * ((double)span_s / every_s), bytes;

    open_store(flush_s);
    for (; at_s < BEGIN_S + span_s; at_s += every_s) {
        if ((at_s - BEGIN_S) % flush_s == 0) /* Each maintenance run waits for the disk. */
            must_succeed(metric_store_maintain(store, at_s));
        for (unsigned i = 0; i < few * KINDS; i++)
            add(i / KINDS, i % KINDS, at_s, every_s < 60);
    }
    must_succeed(metric_store_maintain(store, at_s + flush_s));
    bytes = bytes_of("");
    close_store();
    return bytes / samples;
}

static int compare(const void *a, const void *b)
{
    double first = *(const double *)a, second = *(const double *)b;

    return (first > second) - (first < second);
}

static double read_day(unsigned service)
{
    const struct metric_range range = {BEGIN_S, BEGIN_S + DAY_S, 60, BEGIN_S + DAY_S};
    scope(metric_sets_fini) struct metric_sets sets = {0};
    double begin_ms = now_ms(CLOCK_MONOTONIC);
    char key[160];
    int len = snprintf(key, sizeof key,
                       "ECS/ContainerInsights/Metric0/ClusterName/default/TaskId/%032u", service);

    metric_store_read(store, (struct bytes){key, (size_t)len}, &range, &sets);
    must(sets.count == DAY_S / 60);
    return now_ms(CLOCK_MONOTONIC) - begin_ms;
}

static void measure_reads(void)
{
    const unsigned services = bench_size(10000, 2), maintain_s = bench_size(60, 6 * HOUR_S);
    double took[READS];

    open_store(0);
    for (uint32_t at_s = BEGIN_S; at_s < BEGIN_S + DAY_S; at_s += 60) {
        for (unsigned i = 0; i < services; i++)
            add(i, 0, at_s, false);
        if ((at_s - BEGIN_S) % maintain_s == 0)
            must_succeed(metric_store_maintain(store, at_s));
    }
    for (unsigned i = 0; i < READS; i++)
        took[i] = read_day((unsigned)rng_below(&rng, services));
    qsort(took, READS, sizeof *took, compare);
    printf("metrics_read_day_ms: %.2f\n", took[READS / 2]);
    close_store();
}

int main(void)
{
    rng_seed(&rng, 1);
    measure_containers();
    printf("metrics_ladder_3h_bytes: %.2f\n", measure_ladder(10, FLUSH_S, 3 * HOUR_S));
    printf("metrics_ladder_day_bytes: %.2f\n", measure_ladder(10, FLUSH_S, DAY_S));
    printf("metrics_ladder_minutes_bytes: %.2f\n", measure_ladder(60, HOUR_S, 15 * DAY_S));
    use_task_series = false;
    printf("metrics_ladder_percentiles_bytes: %.2f\n", measure_ladder(10, FLUSH_S, DAY_S));
    measure_reads();
    return 0;
}
