#include "server/model/balancing/measurements.h"

#include <string.h>

#include "server/base/mem.h"

enum {
    EXACT_MS = 128,
    /* More than the longest idle timeout. This allows 1,089 distinct times. */
    MAX_TIME_MS = 1 << 22,
};

Balancer__Measurements *measurements_new(void)
{
    Balancer__Measurements *all = mem_new(Balancer__Measurements);

    balancer__measurements__init(all);
    return all;
}

void measurements_free(Balancer__Measurements *all)
{
    if (all)
        balancer__measurements__free_unpacked(all, NULL);
}

/* Grow an array by one item, leaving a gap at `index`. Takes ownership of `items` and returns the
 * new array. */
static void *insert_gap(void *items, size_t count, size_t size, size_t index)
{
    char *base = mem_resize(items, count + 1, size);

    memmove(base + (index + 1) * size, base + index * size, (count - index) * size);
    return base;
}

/* ---- listeners and groups */

/* Return the index of the measurement, or the index at which to insert it. */
static size_t lower_bound(Balancer__Measurement *const *items, size_t count, uint64_t seq)
{
    size_t low = 0, high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (items[middle]->seq < seq)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Return NULL if the measurement is missing and the list already has `max_count` items. */
static Balancer__Measurement *find_or_add(Balancer__Measurement ***items, size_t *count,
                                          uint64_t seq, size_t max_count)
{
    size_t index = lower_bound(*items, *count, seq);
    Balancer__Measurement *added;

    if (index < *count && (*items)[index]->seq == seq)
        return (*items)[index];
    if (*count >= max_count)
        return NULL;
    added = mem_new(Balancer__Measurement);
    balancer__measurement__init(added);
    added->seq = seq;
    *items = insert_gap(*items, (*count)++, sizeof(Balancer__Measurement *), index);
    (*items)[index] = added;
    return added;
}

Balancer__Measurement *measurements_listener(Balancer__Measurements *all, uint64_t seq)
{
    return find_or_add(&all->listeners, &all->n_listeners, seq, SIZE_MAX);
}

Balancer__Measurement *measurements_group(Balancer__Measurements *all, uint64_t seq)
{
    return find_or_add(&all->groups, &all->n_groups, seq, SIZE_MAX);
}

/* ---- a single measurement */

/* Round to seven significant bits. */
static uint32_t round_time(uint32_t ms)
{
    uint32_t step = 1;

    if (ms >= MAX_TIME_MS)
        return MAX_TIME_MS;
    while (ms / step >= EXACT_MS)
        step *= 2;
    return (ms + step / 2) / step * step;
}

void measurement_add_time(Balancer__Measurement *group, uint32_t ms, uint64_t count)
{
    size_t index = 0, time_count = group->n_times_ms;

    ms = round_time(ms);
    while (index < time_count && group->times_ms[index] < ms)
        index++;
    if (index == time_count || group->times_ms[index] != ms) {
        group->times_ms = insert_gap(group->times_ms, time_count, sizeof *group->times_ms, index);
        group->time_counts =
            insert_gap(group->time_counts, time_count, sizeof *group->time_counts, index);
        group->n_times_ms = group->n_time_counts = time_count + 1;
        group->times_ms[index] = ms;
        group->time_counts[index] = 0;
    }
    group->time_counts[index] += count;
}

static void add_local_responses(Balancer__Measurement *listener, size_t kind, uint64_t count)
{
    if (listener->n_own_answers == 0) {
        listener->own_answers = mem_new_array(uint64_t, LOCAL_RESPONSE_KINDS);
        listener->n_own_answers = LOCAL_RESPONSE_KINDS;
    }
    listener->own_answers[kind] += count;
}

void measurement_add_local_response(Balancer__Measurement *listener, unsigned status)
{
    static const struct {
        unsigned low, high;
    } statuses[LOCAL_RESPONSE_KINDS] = {
        [LOCAL_3XX] = {300, 399}, [LOCAL_4XX] = {400, 499}, [LOCAL_5XX] = {500, 599},
        [LOCAL_500] = {500, 500}, [LOCAL_502] = {502, 502}, [LOCAL_503] = {503, 503},
        [LOCAL_504] = {504, 504},
    };

    for (size_t i = 0; i < LOCAL_RESPONSE_KINDS; i++)
        if (status >= statuses[i].low && status <= statuses[i].high)
            add_local_responses(listener, i, 1);
}

/* ---- sums */

typedef void adder(Balancer__Measurement *to, const Balancer__Measurement *from);

static void add_counts(Balancer__Measurement *to, const Balancer__Measurement *from)
{
    to->new_connections += from->new_connections;
    to->bytes += from->bytes;
    for (size_t i = 0; i < from->n_own_answers && i < LOCAL_RESPONSE_KINDS; i++)
        add_local_responses(to, i, from->own_answers[i]);
    for (size_t i = 0; i < from->n_times_ms && i < from->n_time_counts; i++)
        measurement_add_time(to, from->times_ms[i], from->time_counts[i]);
}

static void add_open(Balancer__Measurement *to, const Balancer__Measurement *from)
{
    to->open_connections += from->open_connections;
}

static void add_list(Balancer__Measurement ***items, size_t *count,
                     Balancer__Measurement *const *from, size_t from_count, adder *add)
{
    for (size_t i = 0; i < from_count; i++) {
        Balancer__Measurement *to = find_or_add(items, count, from[i]->seq, MEASUREMENTS_MAX);

        if (to)
            add(to, from[i]);
    }
}

static void add_all(Balancer__Measurements *to, const Balancer__Measurements *from, adder *add)
{
    add_list(&to->listeners, &to->n_listeners, from->listeners, from->n_listeners, add);
    add_list(&to->groups, &to->n_groups, from->groups, from->n_groups, add);
}

void measurements_add_counts(Balancer__Measurements *to, const Balancer__Measurements *from)
{
    add_all(to, from, add_counts);
}

void measurements_add_open(Balancer__Measurements *to, const Balancer__Measurements *from)
{
    add_all(to, from, add_open);
}
