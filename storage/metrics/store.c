#include "storage/metrics/store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/sorted.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "storage/metrics/cell.h"
#include "storage/metrics/store_internal.h"

enum {
    FLUSH_S = 3600,
    RETRY_S = 30,                /* Delay after a failed flush. */
    FLUSH_BYTES = 32 << 20,      /* Bytes of samples in memory at which a flush is due. */
    FRESH_MAX_BYTES = 128 << 20, /* Bytes of samples in memory above which new ones are rejected. */
};

/* ---- adding */

void store_add_to_memory(struct metric_store *store, struct metric_series *series,
                         const struct sample *sample)
{
    size_t before = series->fresh.len;

    sample_pack(sample, series->before_s, &series->fresh);
    series->before_s = sample->set.at_s;
    if (sample->set.at_s > series->newest_s)
        series->newest_s = sample->set.at_s;
    store->fresh_bytes += series->fresh.len - before;
}

static bool has_space_for(const struct metric_store *store, struct bytes key)
{
    const struct series_table *table = &store->series;

    if (table->is_transient && table->is_transient(key))
        return table->transient_count < store->config.max_transient;
    return table->count - table->transient_count < store->config.max_series;
}

/* Call with the lock held. */
static int add_sample(struct metric_store *store, struct bytes key, const struct sample *sample)
{
    struct metric_series *series = series_find(&store->series, key);
    bool is_new = !series;

    if (store->fresh_bytes > FRESH_MAX_BYTES || (is_new && !has_space_for(store, key))) {
        store->dropped++;
        return METRIC_STORE_FULL;
    }
    if (is_new)
        series = series_add(&store->series, key, 0);
    if (!series) /* All ids are used up. */
        return METRIC_STORE_FULL;
    store_add_to_memory(store, series, sample);
    sample_journal_add_record(series, is_new, sample, &store->pending);
    return 0;
}

int metric_store_add(struct metric_store *store, struct bytes key, const struct metric_set *set,
                     bool is_high_resolution)
{
    struct sample sample = {.set = *set, .is_high_resolution = is_high_resolution};
    int r;

    must(key.len > 0);
    if (!is_high_resolution)
        sample.set.at_s -= set->at_s % 60;
    pthread_mutex_lock(&store->lock);
    r = add_sample(store, key, &sample);
    pthread_mutex_unlock(&store->lock);
    return r;
}

size_t metric_store_free_bytes(struct metric_store *store)
{
    size_t used = store->fresh_bytes;

    return used < FRESH_MAX_BYTES ? FRESH_MAX_BYTES - used : 0;
}

/* Return whether `at_s` is newer than all samples of the series, as it usually is. Call with the
 * lock held. */
static bool is_newest(struct metric_store *store, struct bytes key, uint32_t at_s)
{
    const struct metric_series *series = series_find(&store->series, key);

    return !series || at_s > series->newest_s;
}

int metric_store_add_once(struct metric_store *store, struct bytes key,
                          const struct metric_set *set)
{
    const struct metric_range second = {set->at_s, set->at_s + 1, 1, 0};
    scope(metric_sets_fini) struct metric_sets known = {0};
    int r;

    must(key.len > 0);
    pthread_mutex_lock(&store->lock);
    if (!is_newest(store, key, set->at_s)) {
        const struct metric_series *series;

        pthread_mutex_unlock(&store->lock);
        metric_store_read(store, key, &second, &known);
        pthread_mutex_lock(&store->lock);
        series = series_find(&store->series, key);
        if (series) { /* Another thread may have added it while the parts were read. */
            samples_read(&series->flushing, &second, &known);
            samples_read(&series->fresh, &second, &known);
        }
    }
    r = known.count > 0
            ? METRIC_STORE_DUPLICATE
            : add_sample(store, key, &(struct sample){.set = *set, .is_high_resolution = true});
    pthread_mutex_unlock(&store->lock);
    return r;
}

/* ---- reading */

/* Return the longest step that the range's periods are made of. */
static const struct metric_step *step_for(const struct metric_tiers *tiers,
                                          const struct metric_range *range)
{
    const struct metric_step *step = &tiers->steps[tiers->count - 1];

    while (step > tiers->steps &&
           (range->step_s % step->step_s != 0 || range->from_s % step->step_s != 0))
        step--;
    return step;
}

/* A reader's private copy of a series' state, so that it blocks nobody. */
struct view {
    uint32_t id; /* 0: there is no such series. */
    bool is_transient;
    struct buffer flushing, fresh;
    struct metric_part **parts;
    size_t part_count;
};

static void copy_samples(const struct buffer *from, struct buffer *out)
{
    if (from->len > 0)
        buffer_append(out, from->base, from->len);
}

static void view_begin(struct metric_store *store, struct bytes key, uint32_t step_s,
                       const struct metric_range *range, struct view *out)
{
    const struct metric_series *series;

    *out = (struct view){0};
    pthread_mutex_lock(&store->lock);
    series = series_find(&store->series, key);
    if (series) {
        out->id = series->id;
        out->is_transient = series->is_transient;
        copy_samples(&series->flushing, &out->flushing);
        copy_samples(&series->fresh, &out->fresh);
        out->parts = mem_new_array(struct metric_part *, store->part_count + 1);
    }
    for (size_t i = 0; series && i < store->part_count; i++) {
        struct metric_part *part = store->parts[i];

        if (part->name.step_s != step_s || part->oldest_s >= range->to_s ||
            part->newest_s < range->from_s)
            continue;
        part->references++;
        out->parts[out->part_count++] = part;
    }
    pthread_mutex_unlock(&store->lock);
}

static void view_end(struct metric_store *store, struct view *view)
{
    pthread_mutex_lock(&store->lock);
    for (size_t i = 0; i < view->part_count; i++)
        store_release(store, view->parts[i]);
    pthread_mutex_unlock(&store->lock);
    free(view->parts);
    buffer_fini(&view->flushing);
    buffer_fini(&view->fresh);
}

void metric_store_read(struct metric_store *store, struct bytes key,
                       const struct metric_range *range, struct metric_sets *out)
{
    const struct metric_step *step = step_for(&store->tiers, range);
    struct metric_range retained = *range;
    struct view view;

    if (range->now_s > step->retention_s && retained.from_s < range->now_s - step->retention_s)
        retained.from_s = range->now_s - step->retention_s;
    view_begin(store, key, step->step_s, &retained, &view);
    for (size_t i = 0; i < view.part_count; i++) {
        int r = metric_part_read(view.parts[i], store->config.keys, view.id, out);

        if (r < 0)
            store_report_damage(store, view.parts[i]->file_name, r);
    }
    samples_read(&view.flushing, &retained, out);
    samples_read(&view.fresh, &retained, out);
    view_end(store, &view);
    metric_sets_clip(out, retained.from_s, retained.to_s);
    metric_sets_aggregate(out, range->from_s, range->step_s);
    if (view.is_transient)
        metric_sets_drop_histograms(out);
}

void metric_store_each(struct metric_store *store,
                       void (*each)(void *context, struct bytes key, uint32_t newest_s),
                       void *context)
{
    pthread_mutex_lock(&store->lock);
    for (size_t i = 0; i < store->series.count; i++) {
        const struct metric_series *series = &store->series.items[i];

        each(context, (struct bytes){series->key, series->key_len}, series->newest_s);
    }
    pthread_mutex_unlock(&store->lock);
}

static bool has_words(const struct metric_series *series, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!memmem(series->key, series->key_len, words[i], strlen(words[i]) + 1))
            return false;
    return true;
}

void metric_store_each_with(struct metric_store *store, const char *const *words, size_t word_count,
                            void (*each)(void *context, struct bytes key, uint32_t newest_s),
                            void *context)
{
    struct word_bucket found;

    if (word_count == 0) {
        metric_store_each(store, each, context);
        return;
    }
    pthread_mutex_lock(&store->lock);
    found = word_index_find(&store->series.words, words, word_count);
    for (size_t i = 0; i < found.count; i++) {
        const struct metric_series *series = &store->series.items[found.numbers[i]];

        if (has_words(series, words, word_count))
            each(context, (struct bytes){series->key, series->key_len}, series->newest_s);
    }
    pthread_mutex_unlock(&store->lock);
}

void metric_store_size(struct metric_store *store, struct metric_store_size *out)
{
    pthread_mutex_lock(&store->lock);
    *out = (struct metric_store_size){.max_bytes = store->config.max_bytes,
                                      .series = store->series.count,
                                      .dropped = store->dropped};
    for (size_t i = 0; i < store->part_count; i++)
        out->bytes += store->parts[i]->bytes;
    pthread_mutex_unlock(&store->lock);
}

/* ---- maintenance */

/* Requeue unwritten records ahead of newer ones, because a series' key is only in its first
 * record. */
static void requeue_records(struct metric_store *store, struct buffer *records)
{
    pthread_mutex_lock(&store->lock);
    if (store->pending.len > 0)
        buffer_append(records, store->pending.base, store->pending.len);
    buffer_fini(&store->pending);
    store->pending = *records;
    pthread_mutex_unlock(&store->lock);
    *records = (struct buffer){0};
}

static int write_pending(struct metric_store *store)
{
    struct buffer records;
    int r;

    pthread_mutex_lock(&store->lock);
    records = store->pending;
    store->pending = (struct buffer){0};
    pthread_mutex_unlock(&store->lock);
    r = records.len > 0 ? sample_journal_write(store, (struct bytes){records.base, records.len})
                        : 0;
    if (r < 0)
        requeue_records(store, &records);
    buffer_fini(&records);
    return err_up(r);
}

/* A flush also frees slots for transient series. */
static bool is_flush_due(struct metric_store *store, uint32_t now_s)
{
    size_t fresh_bytes, transient_count;
    uint32_t since_s = now_s - store->flushed_s;

    pthread_mutex_lock(&store->lock);
    fresh_bytes = store->fresh_bytes;
    transient_count = store->series.transient_count;
    pthread_mutex_unlock(&store->lock);
    return store->flushing > 0 || fresh_bytes > FLUSH_BYTES ||
           (fresh_bytes > 0 && since_s >= store->config.flush_s) ||
           (transient_count > store->config.max_transient / 8 * 7 &&
            since_s >= TRANSIENT_MIN_IDLE_S);
}

int metric_store_maintain(struct metric_store *store, uint32_t now_s)
{
    int r = write_pending(store);

    if (store->flushed_s == 0 || now_s < store->flushed_s)
        store->flushed_s = now_s;
    if (r < 0 || now_s < store->retry_s || !is_flush_due(store, now_s))
        return err_up(r);
    r = store_flush(store, now_s);
    store->retry_s = r < 0 ? now_s + RETRY_S : 0;
    if (r == 0) {
        store->flushed_s = now_s;
        r = store_merge(store, now_s);
    }
    store_expire(store, now_s);
    return err_up(r);
}

/* ---- lifecycle */

/* -ENOENT: there is no names file. */
static int read_names(struct metric_store *store)
{
    scope(text_free) char *path = mem_format("%s/series", store->dir);
    scope(buffer_fini) struct buffer cell = {0}, names = {0};
    int r = file_read(path, SIZE_MAX, &cell);

    if (r < 0)
        return err_up(r);
    if (cell.len < CELL_HEAD_BYTES)
        return err_new(-EUCLEAN);
    r = cell_read(store->config.keys, "series", (struct bytes){cell.base, cell.len}, &names);
    if (r == 0 && !series_unpack(&store->series, (struct bytes){names.base, names.len}))
        r = err_new(-EUCLEAN);
    return err_up(r);
}

/* List the journals' numbers in order. The caller frees *out, even on failure. */
static int find_journals(const struct metric_store *store, uint64_t **out, size_t *out_count)
{
    scope(directory_close) DIR *dir = opendir(store->dir);
    uint64_t *numbers = NULL, number;
    size_t count = 0;
    int r = dir ? 0 : err_new(-errno);

    for (const char *entry; (entry = directory_read(dir, &r));)
        if (sample_journal_parse(entry, &number)) {
            numbers = mem_resize(numbers, count + 1, sizeof *numbers);
            numbers[count++] = number;
        }
    if (count > 1)
        qsort(numbers, count, sizeof *numbers, numbers_compare);
    *out = numbers;
    *out_count = count;
    return err_up(r);
}

static bool is_flush_started(const struct metric_store *store, uint64_t journal)
{
    for (size_t i = 0; i < store->tiers.count; i++)
        if (store_covers(store, store->tiers.steps[i].step_s, journal))
            return true;
    return false;
}

/* Replay the journals and continue the newest. One whose flush was interrupted is flushed first,
 * which creates its missing parts. */
static int recover_journals(struct metric_store *store)
{
    uint64_t *numbers = NULL;
    size_t count = 0;
    int r = find_journals(store, &numbers, &count);

    for (size_t i = 0; r == 0 && i < count; i++) {
        store->journal = numbers[i];
        r = sample_journal_replay(store, numbers[i]);
        if (r == 0 && (i + 1 < count || is_flush_started(store, numbers[i])))
            r = store_flush(store, 0);
    }
    free(numbers);
    return err_up(r);
}

/* Return the number after the last journal that any part covers. */
static uint64_t first_journal(const struct metric_store *store)
{
    uint64_t number = 0;

    for (size_t i = 0; i < store->part_count; i++)
        if (store->parts[i]->name.last > number)
            number = store->parts[i]->name.last;
    return number + 1;
}

static int load_store(struct metric_store *store)
{
    int r = directory_make(store->dir), names_result;

    if (r < 0)
        return err_up(r);
    names_result = read_names(store);
    if (names_result == -EUCLEAN || names_result == -ENOKEY)
        store_report_damage(store, "series", names_result);
    else if (names_result < 0 && names_result != -ENOENT)
        return err_up(names_result); /* The file may be intact, so the parts must stay. */
    r = store_open_parts(store);
    if (r < 0)
        return err_up(r);
    store->journal = first_journal(store);
    /* Without names, the samples in the parts cannot be attributed, so start over. */
    if (names_result < 0)
        store_remove_parts(store);
    return err_up(recover_journals(store));
}

static void store_free(struct metric_store *store)
{
    for (size_t i = 0; i < store->part_count; i++)
        metric_part_free(store->parts[i]);
    free(store->parts);
    if (store->journal_fd >= 0)
        close(store->journal_fd);
    series_table_fini(&store->series);
    buffer_fini(&store->pending);
    pthread_mutex_destroy(&store->lock);
    free(store->dir);
    free(store);
}

int metric_store_open(const struct metric_store_config *config, struct metric_store **out)
{
    struct metric_store *store = mem_new(struct metric_store);
    int r;

    store->config = *config;
    store->tiers = config->tiers ? *config->tiers : cloudwatch_tiers;
    if (config->flush_s == 0)
        store->config.flush_s = FLUSH_S;
    store->dir = mem_string(config->dir);
    store->series.is_transient = config->is_transient;
    store->journal_fd = -1;
    must_succeed(pthread_mutex_init(&store->lock, NULL));
    r = load_store(store);
    if (r < 0) {
        store_free(store);
        return err_up(r);
    }
    *out = store;
    return 0;
}

void metric_store_close(struct metric_store *store)
{
    if (!store)
        return;
    (void)write_pending(store);
    store_free(store);
}
