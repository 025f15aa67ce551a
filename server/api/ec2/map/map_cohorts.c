#include "server/api/ec2/map/map_cohorts.h"

#include <string.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/sorted.h"
#include "server/model/network/map_scope.h"

#define PUT_LAST(array, count, item)                                                               \
    ((array) = mem_grow((array), (count), sizeof *(array)), (array)[count] = (item))

/* ---- one cohort */

static void cohort_free(struct cohort *cohort)
{
    message_free((ProtobufCMessage *)cohort->attachment);
    free(cohort->keys);
    free(cohort->seqs);
    free(cohort->numbers);
    free(cohort->addresses);
    free(cohort->gone_seqs);
    free(cohort->gone_numbers);
    free(cohort);
}

void cohort_add(struct cohort *cohort, uint64_t seq, uint32_t address, uint64_t number)
{
    PUT_LAST(cohort->seqs, cohort->count, seq);
    PUT_LAST(cohort->numbers, cohort->count, number);
    PUT_LAST(cohort->addresses, cohort->count, address);
    cohort->count++;
    cohort->changed_number = MAX(cohort->changed_number, number);
}

void cohort_remove(struct cohort *cohort, uint64_t seq, uint64_t number)
{
    PUT_LAST(cohort->gone_seqs, cohort->gone_count, seq);
    PUT_LAST(cohort->gone_numbers, cohort->gone_count, number);
    cohort->gone_count++;
    cohort->unswept_count++;
    cohort->changed_number = MAX(cohort->changed_number, number);
}

void cohort_sort(struct cohort *cohort)
{
    struct row {
        uint64_t number, seq;
        uint32_t address;
    } *rows = mem_new_array(struct row, cohort->count + 1);

    for (size_t i = 0; i < cohort->count; i++)
        rows[i] = (struct row){cohort->numbers[i], cohort->seqs[i], cohort->addresses[i]};
    qsort(rows, cohort->count, sizeof *rows, numbers_compare);
    for (size_t i = 0; i < cohort->count; i++) {
        cohort->numbers[i] = rows[i].number;
        cohort->seqs[i] = rows[i].seq;
        cohort->addresses[i] = rows[i].address;
    }
    free(rows);
}

void cohort_sweep(struct cohort *cohort)
{
    size_t count = cohort->unswept_count, kept = 0;
    uint64_t *gone;

    if (count == 0)
        return;
    gone = mem_copy(cohort->gone_seqs + cohort->gone_count - count, count * sizeof *gone);
    numbers_sort(gone, count);
    for (size_t i = 0; i < cohort->count; i++) {
        if (numbers_contain(gone, count, cohort->seqs[i]))
            continue;
        cohort->seqs[kept] = cohort->seqs[i];
        cohort->numbers[kept] = cohort->numbers[i];
        cohort->addresses[kept++] = cohort->addresses[i];
    }
    cohort->count = kept;
    cohort->unswept_count = 0;
    free(gone);
}

static void cohort_forget(struct cohort *cohort, uint64_t number)
{
    size_t old = numbers_lower_bound(cohort->gone_numbers, cohort->gone_count, number + 1);

    if (old == 0)
        return;
    cohort_sweep(cohort);
    cohort->gone_count -= old;
    memmove(cohort->gone_seqs, cohort->gone_seqs + old, cohort->gone_count * sizeof number);
    memmove(cohort->gone_numbers, cohort->gone_numbers + old, cohort->gone_count * sizeof number);
}

/* ---- lists */

static void insert(struct cohort_list *list, uint64_t key, struct cohort *cohort)
{
    size_t at = numbers_lower_bound(list->keys, list->count, key), moved = list->count - at;

    list->keys = mem_grow(list->keys, list->count, sizeof key);
    list->items = mem_grow(list->items, list->count++, sizeof(void *));
    memmove(list->keys + at + 1, list->keys + at, moved * sizeof key);
    memmove(list->items + at + 1, list->items + at, moved * sizeof(void *));
    list->keys[at] = key;
    list->items[at] = cohort;
}

/* The list must have the cohort under this key. */
static void erase(struct cohort_list *list, uint64_t key, const struct cohort *cohort)
{
    size_t at = numbers_lower_bound(list->keys, list->count, key);

    while (list->items[at] != cohort)
        at++;
    list->count--;
    memmove(list->keys + at, list->keys + at + 1, (list->count - at) * sizeof key);
    memmove(list->items + at, list->items + at + 1, (list->count - at) * sizeof(void *));
}

static struct cohort_list find(const struct cohort_list *list, uint64_t key)
{
    size_t first = numbers_lower_bound(list->keys, list->count, key), end = first;

    while (end < list->count && list->keys[end] == key)
        end++;
    if (end == first)
        return (struct cohort_list){0};
    return (struct cohort_list){list->keys + first, list->items + first, end - first};
}

/* ---- all cohorts */

static void add_key(struct cohorts *cohorts, struct cohort *cohort, uint64_t key)
{
    for (size_t i = 0; i < cohort->key_count; i++)
        if (cohort->keys[i] == key)
            return;
    PUT_LAST(cohort->keys, cohort->key_count, key);
    cohort->key_count++;
    insert(&cohorts->by_key, key, cohort);
}

static void remove_keys(struct cohorts *cohorts, struct cohort *cohort)
{
    while (cohort->key_count > 0)
        erase(&cohorts->by_key, cohort->keys[--cohort->key_count], cohort);
}

struct cohort *cohorts_get(struct cohorts *cohorts, uint64_t digest)
{
    const struct cohort_list found = find(&cohorts->by_digest, digest);
    struct cohort *cohort;

    if (found.count > 0)
        return found.items[0];
    cohort = mem_new(struct cohort);
    cohort->digest = digest;
    insert(&cohorts->by_digest, digest, cohort);
    add_key(cohorts, cohort, COHORT_UNKNOWN_KEY);
    return cohort;
}

void cohorts_describe(struct cohorts *cohorts, struct cohort *cohort,
                      const Network__Attachment *attachment)
{
    remove_keys(cohorts, cohort);
    cohort->attachment = (Network__Attachment *)message_copy(&attachment->base);
    for (size_t i = 0; i < attachment_key_count(attachment); i++)
        add_key(cohorts, cohort, attachment_key(attachment, i));
}

struct cohort_list cohorts_of_key(const struct cohorts *cohorts, uint64_t key)
{
    return find(&cohorts->by_key, key);
}

void cohorts_forget(struct cohorts *cohorts, uint64_t number)
{
    for (size_t i = cohorts->by_digest.count; i-- > 0;) {
        struct cohort *cohort = cohorts->by_digest.items[i];

        cohort_forget(cohort, number);
        if (cohort->count > 0 || cohort->gone_count > 0)
            continue;
        remove_keys(cohorts, cohort);
        erase(&cohorts->by_digest, cohort->digest, cohort);
        cohort_free(cohort);
    }
}

void cohorts_fini(struct cohorts *cohorts)
{
    for (size_t i = 0; i < cohorts->by_digest.count; i++)
        cohort_free(cohorts->by_digest.items[i]);
    free(cohorts->by_digest.keys);
    free(cohorts->by_digest.items);
    free(cohorts->by_key.keys);
    free(cohorts->by_key.items);
    *cohorts = (struct cohorts){0};
}
