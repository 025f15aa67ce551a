#include "server/manager/services/prometheus/workload_counts.h"

#include <pthread.h>
#include <time.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/base/clock.h"
#include "server/manager/consensus/core/visibility.h"

enum {
    PAUSE_FACTOR = 19
}; /* The pause after a count, as a multiple of the CPU time that it took. */

struct workload_counts {
    struct env *env;

    pthread_mutex_t lock; /* Guards the fields below. */
    struct buffer text;   /* Empty before the first count. */
    uint64_t index;       /* The applied index that `text` reflects. */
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
static bool print_cached(struct workload_counts *workload_counts, uint64_t index,
                         struct buffer *out)
{
    bool is_usable;

    pthread_mutex_lock(&workload_counts->lock);
    is_usable = workload_counts->text.len > 0 &&
                (workload_counts->index == index || workload_counts->is_counting ||
                 clock_read_us(CLOCK_MONOTONIC) < workload_counts->pause_until_us);
    if (is_usable)
        buffer_append(out, workload_counts->text.base, workload_counts->text.len);
    else
        workload_counts->is_counting = true;
    pthread_mutex_unlock(&workload_counts->lock);
    return is_usable;
}

static int count(struct env *env, struct buffer *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return err_up(r < 0 ? r : workload_counts_collect(txn, out));
}

int workload_counts_print(struct workload_counts *workload_counts, uint64_t applied_index,
                          struct buffer *out)
{
    uint64_t began_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID), took_us;
    struct buffer text = {0};
    int r;

    if (print_cached(workload_counts, applied_index, out))
        return 0;
    r = count(workload_counts->env, &text);
    took_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID) - began_us;
    if (r < 0)
        buffer_fini(&text);
    else
        buffer_append(out, text.base, text.len);

    pthread_mutex_lock(&workload_counts->lock);
    buffer_fini(&workload_counts->text);
    workload_counts->text = text;
    workload_counts->index = applied_index;
    workload_counts->pause_until_us = clock_read_us(CLOCK_MONOTONIC) + PAUSE_FACTOR * took_us;
    workload_counts->is_counting = false;
    pthread_mutex_unlock(&workload_counts->lock);
    return err_up(r);
}
