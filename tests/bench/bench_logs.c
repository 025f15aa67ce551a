/*
 * Benchmark of the log store. `bench_logs DIR MIB` appends MIB MiB of 120-byte lines from 100
 * streams, as workers send them. It then searches for a rare word and for a word that is in every
 * chunk. Times are CPU time.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/api/logs/pattern.h"
#include "server/base/mem.h"
#include "server/base/rng.h"
#include "storage/logs/log_store.h"

enum { LINE_BYTES = 120, BATCH_LINES = 5000, STREAMS = 100, GROUP = 1 };

static double now_s(void)
{
    struct timespec now;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Format a line like an access log's: mostly repetitive, with a unique id. */
static void print_line(struct rng *rng, uint64_t number, char out[LINE_BYTES + 1])
{
    static const char *const methods[] = {"GET", "POST", "PUT", "DELETE"};
    int len = snprintf(out, LINE_BYTES + 1,
                       "level=%s method=%s path=/api/carts/%" PRIu64
                       " status=%u request=%016" PRIx64 " ms=%" PRIu64 " %s ",
                       number % 100 == 7 ? "error" : "info", methods[rng_below(rng, 4)],
                       rng_below(rng, 10000), number % 100 == 7 ? 500 : 200, rng_next(rng),
                       rng_below(rng, 900), number % 1000003 == 77 ? "needle" : "hay");

    for (; len < LINE_BYTES; len++)
        out[len] = '.';
    out[LINE_BYTES] = '\0';
}

static void append(struct log_store *store, struct rng *rng, uint64_t first)
{
    scope(log_batch_fini) struct log_batch lines = {0};
    char text[LINE_BYTES + 1], name[32];

    for (uint64_t i = first; i < first + BATCH_LINES; i++) {
        struct log_line line = {
            .time_ms = 1000 + i / 50, .ingested_ms = 1000 + i / 50, .id = {1, i}};

        snprintf(name, sizeof name, "web/app/%" PRIu64, i % STREAMS);
        line.stream = log_batch_stream(&lines, name);
        print_line(rng, i, text);
        log_batch_add(&lines, &line, (struct bytes){text, LINE_BYTES});
    }
    if (log_store_append(store, GROUP, &lines) < 0 ||
        (log_store_is_full(store) && log_store_finish(store) < 0))
        exit(EXIT_FAILURE);
}

static bool line_matches(void *context, const struct log_line *line, struct bytes text)
{
    (void)line;
    return log_pattern_matches(context, text);
}

/* Return the search time in seconds. */
static double search(struct log_store *store, const char *text, size_t *out_count)
{
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    char *problem = NULL;
    struct log_search query = {.group = GROUP, .until_ms = UINT64_MAX, .wants = line_matches};
    struct log_page page = {.max_lines = 1000000, .max_bytes = 1 << 30};
    double began = now_s();

    if (log_pattern_parse(text, &pattern, &problem) != 0)
        exit(EXIT_FAILURE);
    query.context = pattern;
    query.word_count = log_pattern_words(pattern, &query.words);
    log_store_search(store, &query, &page);
    log_page_end(&page);
    *out_count = page.count;
    log_page_fini(&page);
    return now_s() - began;
}

int main(int argc, char **argv)
{
    const struct log_store_config config = {.dir = argc > 1 ? argv[1] : "",
                                            .max_bytes = 1ull << 40};
    uint64_t bytes = argc > 2 ? strtoull(argv[2], NULL, 10) << 20 : 0, lines = 0;
    struct log_store *store;
    struct log_store_counts counts;
    size_t rare, common;
    double began, appended_s, rare_s, common_s;
    struct rng rng;

    if (argc != 3 || log_store_open(&config, &store) < 0)
        return EXIT_FAILURE;
    rng_seed(&rng, 1);
    began = now_s();
    for (; lines * LINE_BYTES < bytes; lines += BATCH_LINES)
        append(store, &rng, lines);
    appended_s = now_s() - began;
    log_store_counts(store, &counts);
    rare_s = search(store, "needle", &rare);
    common_s = search(store, "error 500 -GET -POST", &common);
    printf("logs_kept_per_s: %.0f\nlogs_line_bytes: %.1f\n", (double)lines / appended_s,
           (double)counts.bytes / (double)lines);
    printf("logs_rare_gb_per_s: %.2f\nlogs_common_gb_per_s: %.2f\n", (double)bytes / 1e9 / rare_s,
           (double)bytes / 1e9 / common_s);
    if (rare == 0 || common == 0)
        return EXIT_FAILURE;
    log_store_close(store);
    return EXIT_SUCCESS;
}
