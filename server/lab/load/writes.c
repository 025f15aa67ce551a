#include "server/lab/load/writes.h"

#include <ctype.h>

#include "server/base/mem.h"
#include "server/base/sorted.h"

/* Append each number that is terminated by a line feed to `out`. */
static void read_keys(struct bytes text, struct buffer *out)
{
    const unsigned char *at = text.base;
    uint64_t key = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] == '\n' && key > 0)
            buffer_append(out, &key, sizeof key);
        key = isdigit(at[i]) ? key * 10 + (uint64_t)(at[i] - '0') : 0;
    }
}

struct writes_check writes_check(const struct load_stats *stats, uint64_t first_key,
                                 struct bytes keys)
{
    scope(buffer_fini) struct buffer stored = {0};
    struct writes_check check = {.first_us = UINT64_MAX};
    size_t count;

    read_keys(keys, &stored);
    count = stored.len / sizeof(uint64_t);
    if (count > 0)
        qsort(stored.base, count, sizeof(uint64_t), numbers_compare);
    for (size_t i = 0; i < stats->count; i++) {
        uint64_t due_us = stats->requests[i].due_us, key = first_key + due_us;

        if (!load_stats_is_answered(&stats->requests[i]))
            continue;
        check.acknowledged++;
        if (count > 0 && bsearch(&key, stored.base, count, sizeof key, numbers_compare))
            continue;
        check.missing++;
        check.first_us = due_us < check.first_us ? due_us : check.first_us;
        check.last_us = due_us > check.last_us ? due_us : check.last_us;
    }
    return check;
}
