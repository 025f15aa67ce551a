#include "server/lab/rehearsal/stalls.h"

#include <sys/param.h>

#include "server/base/mem.h"

static unsigned sum_before_ms(const struct stalls *stalls, int64_t at_ms)
{
    size_t low = 0, high = stalls->count;
    const struct stall *last;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (stalls->all[middle].from_ms < at_ms)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0)
        return 0;
    last = &stalls->all[low - 1];
    return last->earlier_ms + (unsigned)MIN(last->ms, at_ms - last->from_ms);
}

void stalls_add(struct stalls *stalls, int64_t from_ms, int64_t until_ms)
{
    struct stall stall = {.from_ms = (unsigned)MAX(from_ms, 0)};

    if (until_ms - stall.from_ms < STALL_MIN_MS)
        return;
    for (; stalls->count > 0; stalls->count--) {
        const struct stall *last = &stalls->all[stalls->count - 1];

        if (last->from_ms + last->ms <= stall.from_ms)
            break;
        stall.from_ms = MIN(stall.from_ms, last->from_ms);
    }
    stall.ms = (unsigned)(until_ms - stall.from_ms);
    stall.earlier_ms = sum_before_ms(stalls, stall.from_ms);
    stalls->all = mem_grow(stalls->all, stalls->count, sizeof stall);
    stalls->all[stalls->count++] = stall;
}

void stalls_fini(struct stalls *stalls)
{
    free(stalls->all);
    *stalls = (struct stalls){0};
}

struct stalls stalls_at_least(const struct stalls *stalls, unsigned min_ms)
{
    struct stalls kept = {0};

    for (size_t i = 0; i < stalls->count; i++)
        if (stalls->all[i].ms >= min_ms)
            stalls_add(&kept, stalls->all[i].from_ms, stalls->all[i].from_ms + stalls->all[i].ms);
    return kept;
}

unsigned stalls_within_ms(const struct stalls *stalls, int64_t from_ms, int64_t until_ms)
{
    return sum_before_ms(stalls, until_ms) - sum_before_ms(stalls, from_ms);
}
