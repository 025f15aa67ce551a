#include "server/manager/features/prometheus/workload_counts.h"

#include <pthread.h>
#include <time.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/prometheus/certificate_counts.h"
#include "server/system/clock.h"

enum {
    PAUSE_FACTOR = 19
}; /* The pause after a count, as a multiple of the CPU time that it took. */

enum { MINUTE_MS = 60 * 1000 };

struct workload_counts {
    struct env *env;

    pthread_mutex_t lock; /* Guards the fields below. */
    struct buffer text;   /* Empty before the first count. */
    uint64_t index;       /* The applied index that `text` reflects. */
    uint64_t minute;      /* When it was counted, since days to expiry depend on that. */
    uint64_t pause_until_us;
    bool is_counting;
};

struct workload_counts *workload_counts_new(struct env *env)
{
    struct workload_counts *workload_counts = mem_new(struct workload_counts);

    workload_counts->env = env;
    must_succeed(pthread_mutex_init(&workload_counts->lock, NULL));
    return workload_counts;
}

void workload_counts_free(struct workload_counts *workload_counts)
{
    if (!workload_counts)
        return;
    pthread_mutex_destroy(&workload_counts->lock);
    buffer_fini(&workload_counts->text);
    free(workload_counts);
}

/* Return false if the caller must count. */
static bool print_cached(struct workload_counts *workload_counts, uint64_t index, uint64_t minute,
                         struct buffer *out)
{
    bool is_usable;

    pthread_mutex_lock(&workload_counts->lock);
    is_usable = workload_counts->text.len > 0 &&
                ((workload_counts->index == index && workload_counts->minute == minute) ||
                 workload_counts->is_counting ||
                 clock_read_us(CLOCK_MONOTONIC) < workload_counts->pause_until_us);
    if (is_usable)
        buffer_append(out, workload_counts->text.base, workload_counts->text.len);
    else
        workload_counts->is_counting = true;
    pthread_mutex_unlock(&workload_counts->lock);
    return is_usable;
}

static int count(struct env *env, uint64_t wall_ms, struct buffer *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = workload_counts_collect(txn, out);
    return err_up(r < 0 ? r : certificate_counts_collect(txn, wall_ms, out));
}

int workload_counts_print(struct workload_counts *workload_counts, uint64_t applied_index,
                          uint64_t wall_ms, struct buffer *out)
{
    uint64_t began_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID), took_us;
    struct buffer text = {0};
    int r;

    if (print_cached(workload_counts, applied_index, wall_ms / MINUTE_MS, out))
        return 0;
    r = count(workload_counts->env, wall_ms, &text);
    took_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID) - began_us;
    if (r < 0)
        buffer_fini(&text);
    else
        buffer_append(out, text.base, text.len);

    pthread_mutex_lock(&workload_counts->lock);
    buffer_fini(&workload_counts->text);
    workload_counts->text = text;
    workload_counts->index = applied_index;
    workload_counts->minute = wall_ms / MINUTE_MS;
    workload_counts->pause_until_us = clock_read_us(CLOCK_MONOTONIC) + PAUSE_FACTOR * took_us;
    workload_counts->is_counting = false;
    pthread_mutex_unlock(&workload_counts->lock);
    return err_up(r);
}
