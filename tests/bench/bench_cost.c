/*
 * Benchmark of the cost usage store in isolation: bench_cost [SERVICES [DAYS]]. The defaults are
 * 1,000 and 365.
 *
 * Each service has ten tasks in three zones. The store gets one interval per day, holding a whole
 * day's amounts, and is flushed to files after each. The days then take the same space as in a
 * manager, in slightly fewer files. Prints the milliseconds of CPU time to store an interval and to
 * produce some reports.
 */
#include <ftw.h>
#include <stdio.h>
#include <time.h>

#include "proto/codec/message.h"
#include "server/api/operator/cost/range.h"
#include "server/api/render.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "server/manager/features/cost/cost_report.h"

enum { ZONES = 3, BEGIN_S = 1700006400 };

static double cpu_time_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1000 + (double)now.tv_nsec / 1000000;
}

static int remove_one(const char *path, const struct stat *info, int kind, struct FTW *at)
{
    (void)info, (void)kind, (void)at;
    return remove(path);
}

/* The caller frees the result. */
static Metrics__Ledger *accounts_of(unsigned services)
{
    Metrics__Ledger *usage = (void *)message_new(&metrics__ledger__descriptor);

    for (unsigned i = 0; i < services * ZONES; i++) {
        Metrics__LedgerEntry *entry = (void *)message_new(&metrics__ledger_entry__descriptor);
        uint64_t task_s = (i % ZONES == 0 ? 4u : 3u) * (uint64_t)COST_DAY_S;

        entry->account =
            mem_format("default service service-%u EC2 - zone-%u", i / ZONES, i % ZONES);
        entry->task_ms = entry->measured_ms = task_s * 1000;
        entry->cpu = task_s * 512;
        entry->memory = task_s * 1024;
        ADD(usage, entries, entry);
    }
    return usage;
}

static void fill(struct metric_store *store, unsigned services, unsigned days)
{
    Metrics__Ledger *usage = accounts_of(services);
    struct rng rng;
    double storing_ms = 0;

    rng_seed(&rng, 1);
    for (unsigned day = 0; day < days; day++) {
        double begin_ms;

        usage->from_s = BEGIN_S + day * COST_DAY_S;
        usage->to_s = usage->from_s + 60;
        for (size_t i = 0; i < usage->n_entries; i++) {
            Metrics__LedgerEntry *entry = usage->entries[i];

            entry->used_cpu = rng_below(&rng, entry->cpu);
            entry->used_memory = rng_below(&rng, entry->memory);
            entry->peak_cpu = (uint32_t)rng_below(&rng, 512);
            entry->peak_memory = (uint32_t)rng_below(&rng, 1024);
        }
        begin_ms = cpu_time_ms();
        must_succeed(usage_store_add(store, usage));
        storing_ms += cpu_time_ms() - begin_ms;
        must_succeed(metric_store_maintain(store, usage->to_s));
    }
    printf("cost_accounts: %zu\ncost_store_ms: %.1f\n", usage->n_entries, storing_ms / days);
    message_free(&usage->base);
}

static void report(struct metric_store *store, unsigned days, unsigned query_days, char *period)
{
    const Operator__GetPricesResponse prices = OPERATOR__GET_PRICES_RESPONSE__INIT;
    Operator__GetCostRequest request = OPERATOR__GET_COST_REQUEST__INIT;
    const uint64_t end_ms = (BEGIN_S + (uint64_t)days * COST_DAY_S) * 1000;
    char service[] = "service", *group_by[] = {service};
    double begin_ms = cpu_time_ms();
    Operator__GetCostResponse *response;

    SET(&request, since, (int64_t)(end_ms - (uint64_t)query_days * COST_DAY_S * 1000));
    request.period = period;
    request.group_by = group_by;
    request.n_group_by = period ? 0 : 1;
    response = cost_report(store, &(struct cost_query){&request, &prices, end_ms - 1, NULL});
    must(response != NULL);
    printf("cost_%u_days_by_%s_ms: %.0f\n", query_days, period ? period : service,
           cpu_time_ms() - begin_ms);
    must(response->n_rows > 0);
    message_free(&response->base);
}

int main(int argc, char **argv)
{
    unsigned services = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 1000;
    unsigned days = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 365;
    char dir[] = "/tmp/bench-cost-XXXXXX", month[] = "month";
    const struct metric_store_config config = {.tiers = &usage_store_ladder,
                                               .dir = mkdtemp(dir),
                                               .max_bytes = UINT64_MAX,
                                               .max_series = USAGE_STORE_SERIES_MAX};
    struct metric_store *store;
    struct metric_store_size size;

    must(config.dir != NULL);
    must_succeed(metric_store_open(&config, &store));
    fill(store, services, days);
    metric_store_size(store, &size);
    printf("cost_files_mb: %.1f\n", (double)size.bytes / 1e6);
    report(store, days, 30, NULL);
    report(store, days, days, NULL);
    report(store, days, days, month);
    metric_store_close(store);
    return nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS) == 0 ? 0 : 1;
}
