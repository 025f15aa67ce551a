#include "storage/metrics/series.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/mem.h"

enum { SLOTS_MIN = 64 };

static void series_fini(struct metric_series *series)
{
    free(series->key);
    buffer_fini(&series->fresh);
    buffer_fini(&series->flushing);
}

void series_table_fini(struct series_table *table)
{
    for (size_t i = 0; i < table->count; i++)
        series_fini(&table->items[i]);
    free(table->items);
    free(table->slots);
    word_index_fini(&table->words);
    *table = (struct series_table){0};
}

/* ---- lookup by key */

static bool is_key(const struct metric_series *series, struct bytes key, uint32_t hash)
{
    return series->hash == hash && series->key_len == key.len &&
           memcmp(series->key, key.base, key.len) == 0;
}

struct metric_series *series_find(const struct series_table *table, struct bytes key)
{
    uint32_t hash = crc32c(0, key.base, key.len);

    if (table->slot_count == 0)
        return NULL;
    for (size_t at = hash % table->slot_count; table->slots[at];
         at = (at + 1) % table->slot_count) {
        struct metric_series *series = &table->items[table->slots[at] - 1];

        if (is_key(series, key, hash))
            return series;
    }
    return NULL;
}

static void insert_slot(struct series_table *table, size_t item)
{
    const struct metric_series *series = &table->items[item];
    const struct bytes key = {series->key, series->key_len};
    size_t at = series->hash % table->slot_count;

    while (table->slots[at] && !is_key(&table->items[table->slots[at] - 1], key, series->hash))
        at = (at + 1) % table->slot_count;
    table->slots[at] = (uint32_t)item + 1;
}

static void rehash(struct series_table *table, size_t slot_count)
{
    free(table->slots);
    table->slots = mem_new_array(uint32_t, slot_count);
    table->slot_count = slot_count;
    for (size_t i = 0; i < table->count; i++)
        insert_slot(table, i);
}

struct metric_series *series_add(struct series_table *table, struct bytes key, uint32_t id)
{
    struct metric_series *series;

    if (id == 0)
        id = table->next_id ? table->next_id : 1;
    if (id < table->next_id || id == UINT32_MAX)
        return NULL;
    mem_reserve(table->items, table->count, table->capacity);
    series = &table->items[table->count++];
    *series =
        (struct metric_series){.key = mem_copy(key.base, key.len),
                               .key_len = (uint32_t)key.len,
                               .hash = crc32c(0, key.base, key.len),
                               .id = id,
                               .is_transient = table->is_transient && table->is_transient(key)};
    table->transient_count += series->is_transient;
    table->next_id = id + 1;
    word_index_add(&table->words, key, (uint32_t)table->count - 1);
    if (2 * table->count > table->slot_count)
        rehash(table, table->slot_count ? 2 * table->slot_count : SLOTS_MIN);
    else
        insert_slot(table, table->count - 1);
    return series;
}

struct metric_series *series_of_id(const struct series_table *table, uint32_t id)
{
    size_t low = 0, high = table->count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (table->items[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < table->count && table->items[low].id == id ? &table->items[low] : NULL;
}

void series_drop_old(struct series_table *table, uint32_t before_s, uint32_t transient_before_s)
{
    uint32_t *new_indexes = mem_new_array(uint32_t, table->count + 1), count = 0;

    for (size_t i = 0; i < table->count; i++) {
        struct metric_series *series = &table->items[i];

        if (series->newest_s >= (series->is_transient ? transient_before_s : before_s) ||
            series->fresh.base || series->flushing.base) {
            new_indexes[i] = count;
            table->items[count++] = *series;
            continue;
        }
        new_indexes[i] = WORD_INDEX_REMOVED;
        table->transient_count -= series->is_transient;
        series_fini(series);
    }
    if (count < table->count) {
        table->count = count;
        rehash(table, table->slot_count);
        word_index_renumber(&table->words, new_indexes);
    }
    free(new_indexes);
}

static int compare_times(const void *a, const void *b)
{
    uint32_t first = *(const uint32_t *)a, second = *(const uint32_t *)b;

    return (first > second) - (first < second);
}

uint32_t series_transient_cutoff(const struct series_table *table, size_t left)
{
    uint32_t *times, cutoff_s;
    size_t count = 0;

    if (table->transient_count <= left)
        return 0;
    times = mem_new_array(uint32_t, table->transient_count);
    for (size_t i = 0; i < table->count; i++)
        if (table->items[i].is_transient)
            times[count++] = table->items[i].newest_s;
    qsort(times, count, sizeof *times, compare_times);
    cutoff_s = times[count - left - 1] + 1;
    free(times);
    return cutoff_s;
}

/* ---- the names file */

void series_pack(const struct series_table *table, struct buffer *out)
{
    pack_number(table->next_id, out);
    pack_number(table->count, out);
    for (size_t i = 0; i < table->count; i++) {
        const struct metric_series *series = &table->items[i];

        pack_number(series->id, out);
        pack_number(series->newest_s, out);
        pack_number(series->key_len, out);
        buffer_append(out, series->key, series->key_len);
    }
}

bool series_unpack(struct series_table *table, struct bytes from)
{
    struct packed packed = packed_of(from);
    uint64_t next_id = unpack_number(&packed), count = unpack_number(&packed);

    for (; count > 0; count--) {
        uint64_t id = unpack_number(&packed), newest_s = unpack_number(&packed);
        uint64_t len = unpack_number(&packed);
        struct metric_series *series;

        if (packed.is_bad || len == 0 || len > (size_t)(packed.end - packed.at) || id == 0 ||
            id >= next_id || newest_s > UINT32_MAX)
            return false;
        series = series_add(table, (struct bytes){packed.at, len}, (uint32_t)id);
        if (!series)
            return false;
        series->newest_s = (uint32_t)newest_s;
        packed.at += len;
    }
    if (packed.is_bad || next_id >= UINT32_MAX)
        return false;
    table->next_id = next_id > table->next_id ? (uint32_t)next_id : table->next_id;
    return true;
}

/* ---- samples */

enum { IS_HIGH_RESOLUTION = 1, IS_SINGLE = 2 };

void sample_pack(const struct sample *sample, uint32_t before_s, struct buffer *out)
{
    const struct metric_set *set = &sample->set;
    bool is_single = set->count == 1 && set->min == set->max && set->sum == set->max;

    buffer_append(out,
                  &(uint8_t){(uint8_t)((sample->is_high_resolution ? IS_HIGH_RESOLUTION : 0) |
                                       (is_single ? IS_SINGLE : 0))},
                  1);
    pack_signed((int64_t)set->at_s - before_s, out);
    pack_real(set->max, out);
    if (is_single)
        return;
    pack_real(set->min, out);
    pack_real(set->sum, out);
    pack_real(set->count, out);
    pack_buckets(set, out);
}

bool sample_unpack(struct packed *packed, uint32_t before_s, struct sample *out)
{
    uint8_t flags = packed->at < packed->end ? *packed->at++ : 0xff;
    int64_t at_s = before_s + unpack_signed(packed) % UINT32_MAX;
    struct metric_set *set = &out->set;

    *out = (struct sample){.is_high_resolution = flags & IS_HIGH_RESOLUTION};
    set->max = set->min = set->sum = unpack_real(packed);
    set->count = 1;
    if (!(flags & IS_SINGLE)) {
        set->min = unpack_real(packed);
        set->sum = unpack_real(packed);
        set->count = unpack_real(packed);
        unpack_buckets(packed, set);
    }
    set->at_s = (uint32_t)at_s;
    return !packed->is_bad && flags <= (IS_HIGH_RESOLUTION | IS_SINGLE) && at_s >= 0 &&
           at_s <= UINT32_MAX;
}
