/*
 * Creates parts from the samples in memory, merges them, and removes them. All of this runs in the
 * store's maintenance thread, which holds the lock only to read or change shared state.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "storage/metrics/cell.h"
#include "storage/metrics/store_internal.h"

enum {
    DAY_S = 24 * 60 * 60,
    TRANSIENT_RETENTION_S = 15 * DAY_S,
};

const struct metric_tiers cloudwatch_tiers = {4,
                                              {{1, 3 * 60 * 60, 16, 0},
                                               {60, 15 * DAY_S, 16, 1},
                                               {300, 63 * DAY_S, 16, 2},
                                               {3600, 455 * DAY_S, 16, 2}}};

void store_report_damage(const struct metric_store *store, const char *file, int r)
{
    if (store->config.on_damaged)
        store->config.on_damaged(store->config.context, file, r);
}

/* ---- the list of parts: call with the lock held, or before other threads start */

static void add_part(struct metric_store *store, struct metric_part *part)
{
    store->parts = mem_resize(store->parts, store->part_count + 1, sizeof *store->parts);
    store->parts[store->part_count++] = part;
}

void store_release(struct metric_store *store, struct metric_part *part)
{
    (void)store;
    if (--part->references == 0)
        metric_part_free(part);
}

static void remove_part(struct metric_store *store, size_t index)
{
    struct metric_part *part = store->parts[index];
    scope(text_free) char *path = metric_part_path(store->dir, &part->name);

    unlink(path);
    store->parts[index] = store->parts[--store->part_count];
    store_release(store, part);
}

void store_remove_parts(struct metric_store *store)
{
    while (store->part_count > 0)
        remove_part(store, store->part_count - 1);
}

/* Return whether `inner` was merged into `outer`, or was built from the same samples. */
static bool is_within(const struct metric_part_name *inner, const struct metric_part_name *outer)
{
    return inner->step_s == outer->step_s && inner->level < outer->level &&
           inner->first >= outer->first && inner->last <= outer->last;
}

bool store_covers(const struct metric_store *store, uint32_t step_s, uint64_t journal)
{
    for (size_t i = 0; i < store->part_count; i++) {
        const struct metric_part_name *name = &store->parts[i]->name;

        if (name->step_s == step_s && name->first <= journal && name->last >= journal)
            return true;
    }
    return false;
}

/* Remove parts that were merged into others. A crash may have interrupted that. */
static void remove_merged(struct metric_store *store)
{
    for (size_t i = store->part_count; i-- > 0;)
        for (size_t n = 0; n < store->part_count; n++)
            if (is_within(&store->parts[i]->name, &store->parts[n]->name)) {
                remove_part(store, i);
                break;
            }
}

static void open_part(struct metric_store *store, const struct metric_part_name *name,
                      const char *file)
{
    struct metric_part *part = NULL;
    int r = metric_part_open(store->dir, name, store->config.keys, &part);

    if (r == 0)
        add_part(store, part);
    else
        store_report_damage(store, file, r);
}

int store_open_parts(struct metric_store *store)
{
    scope(directory_close) DIR *dir = opendir(store->dir);
    int r = dir ? 0 : err_new(-errno);

    for (const char *entry; r == 0 && (entry = directory_read(dir, &r));) {
        struct metric_part_name name;

        if (metric_part_parse(entry, &name))
            open_part(store, &name, entry);
        else if (text_ends_with(entry, ".new"))
            (void)unlinkat(dirfd(dir), entry, 0);
    }
    if (r == 0)
        remove_merged(store);
    return err_up(r);
}

/* ---- flushing memory */

void samples_read(const struct buffer *samples, const struct metric_range *range,
                  struct metric_sets *out)
{
    struct packed packed = packed_of(buffer_bytes(samples));
    uint32_t before_s = 0;

    while (packed.at < packed.end) {
        struct sample sample;
        bool is_read = sample_unpack(&packed, before_s, &sample);

        before_s = sample.set.at_s;
        if (is_read && before_s >= range->from_s && before_s < range->to_s &&
            (sample.is_high_resolution || range->step_s >= 60))
            metric_sets_add(out, &sample.set);
        free(sample.set.buckets);
        if (!is_read)
            return;
    }
}

/* One series' samples that are being flushed, as of the start of the flush. */
struct flushing {
    uint32_t id;
    bool is_transient;
    struct buffer samples; /* Borrowed. */
};

/* Drops records queued for the journal, because their samples will be in parts. `is_retry` means
 * that an earlier attempt failed, and samples added since belong to the next journal. */
static struct flushing *begin_flush(struct metric_store *store, bool is_retry, size_t *out_count)
{
    struct flushing *all;
    size_t count = 0;

    pthread_mutex_lock(&store->lock);
    if (!is_retry)
        buffer_clear(&store->pending);
    all = mem_new_array(struct flushing, store->series.count + 1);
    for (size_t i = 0; i < store->series.count; i++) {
        struct metric_series *series = &store->series.items[i];

        if (!is_retry) {
            series->flushing = series->fresh;
            series->fresh = (struct buffer){0};
            series->before_s = 0;
        }
        if (series->flushing.len > 0)
            all[count++] = (struct flushing){series->id, series->is_transient, series->flushing};
    }
    pthread_mutex_unlock(&store->lock);
    *out_count = count;
    return all;
}

/* Write one part. No file is created if it would be empty. */
static int write_part(struct metric_store *store, const struct metric_step *step, uint32_t now_s,
                      const struct flushing *flushing, size_t count)
{
    const struct metric_part_name name = {step->step_s, 0, store->flushing, store->flushing};
    const struct metric_range range = {
        .from_s = now_s > step->retention_s ? now_s - step->retention_s : 0,
        .to_s = UINT32_MAX,
        .step_s = step->step_s};
    struct part_writer *writer = NULL;
    struct metric_part *part = NULL;
    int r = 0;

    for (size_t i = 0; r == 0 && i < count; i++) {
        scope(metric_sets_fini) struct metric_sets sets = {0};

        samples_read(&flushing[i].samples, &range, &sets);
        metric_sets_aggregate(&sets, 0, step->step_s);
        if (flushing[i].is_transient)
            metric_sets_drop_histograms(&sets);
        if (sets.count > 0 && !writer)
            r = part_writer_open(store->dir, &name, store_write_keys(store), &writer);
        if (sets.count > 0 && r == 0)
            r = part_writer_add(writer, flushing[i].id, &sets);
    }
    if (r < 0 || !writer) {
        part_writer_abort(writer);
        return err_up(r);
    }
    r = part_writer_end(writer);
    if (r == 0)
        r = metric_part_open(store->dir, &name, store->config.keys, &part);
    if (r < 0)
        return err_up(r);
    pthread_mutex_lock(&store->lock);
    add_part(store, part);
    pthread_mutex_unlock(&store->lock);
    return 0;
}

/* Atomically rewrite the file with the names of all series. */
static int write_names(struct metric_store *store)
{
    scope(buffer_fini) struct buffer names = {0}, cell = {0};
    scope(text_free) char *path = mem_format("%s/series", store->dir);

    pthread_mutex_lock(&store->lock);
    series_pack(&store->series, &names);
    pthread_mutex_unlock(&store->lock);
    cell_append(store_write_keys(store), "series", (struct bytes){names.base, names.len}, &cell);
    return err_up(file_replace(path, (struct bytes){cell.base, cell.len}, 0600, FILE_FDATASYNC));
}

static uint32_t ago(uint32_t now_s, uint32_t span_s)
{
    return now_s > span_s ? now_s - span_s : 0;
}

/* Drop series without samples in any part, and transient ones until a quarter of their limit is
 * free. Call with the lock held. */
static void forget_series(struct metric_store *store, uint32_t now_s)
{
    const struct metric_step *longest = &store->tiers.steps[store->tiers.count - 1];
    uint32_t cutoff_s =
        series_transient_cutoff(&store->series, store->config.max_transient / 4 * 3);

    if (cutoff_s > ago(now_s, TRANSIENT_MIN_IDLE_S))
        cutoff_s = ago(now_s, TRANSIENT_MIN_IDLE_S);
    if (cutoff_s < ago(now_s, TRANSIENT_RETENTION_S))
        cutoff_s = ago(now_s, TRANSIENT_RETENTION_S);
    series_drop_old(&store->series, ago(now_s, longest->retention_s), cutoff_s);
}

/* Free the flushed samples, which are all in parts now. */
static void end_flush(struct metric_store *store, uint32_t now_s)
{
    pthread_mutex_lock(&store->lock);
    for (size_t i = 0; i < store->series.count; i++) {
        struct metric_series *series = &store->series.items[i];

        store->fresh_bytes -= series->flushing.len;
        buffer_fini(&series->flushing);
        series->flushing = (struct buffer){0};
    }
    forget_series(store, now_s);
    pthread_mutex_unlock(&store->lock);
}

int store_flush(struct metric_store *store, uint32_t now_s)
{
    bool is_retry = store->flushing > 0;
    struct flushing *flushing;
    size_t count;
    int r = 0;

    if (!is_retry) { /* Samples added from now on go to the next journal. */
        store->flushing = store->journal++;
        if (store->journal_fd >= 0)
            close(store->journal_fd);
        store->journal_fd = -1;
    }
    flushing = begin_flush(store, is_retry, &count);
    if (count > 0)
        r = write_names(store);
    for (size_t i = 0; r == 0 && i < store->tiers.count; i++)
        if (!store_covers(store, store->tiers.steps[i].step_s, store->flushing))
            r = write_part(store, &store->tiers.steps[i], now_s, flushing, count);
    free(flushing);
    if (r < 0)
        return err_up(r);
    end_flush(store, now_s);
    r = sample_journal_remove(store, store->flushing);
    store->flushing = 0;
    return err_up(r);
}

/* ---- merging */

static int by_first(const void *a, const void *b)
{
    const struct metric_part *first = *(struct metric_part *const *)a,
                             *second = *(struct metric_part *const *)b;

    return (first->name.first > second->name.first) - (first->name.first < second->name.first);
}

/* Find the oldest parts of a step and level, if there are enough to merge. */
static bool find_mergeable(struct metric_store *store, const struct metric_step *step,
                           uint32_t level, struct metric_part *out[])
{
    struct metric_part **found = mem_new_array(struct metric_part *, store->part_count + 1);
    size_t count = 0;

    must(step->merge_count > 1);
    must(step->merge_count <= METRIC_MERGE_MAX);
    for (size_t i = 0; i < store->part_count; i++)
        if (store->parts[i]->name.step_s == step->step_s && store->parts[i]->name.level == level)
            found[count++] = store->parts[i];
    if (count >= step->merge_count) {
        qsort(found, count, sizeof(struct metric_part *), by_first);
        memcpy(out, found, step->merge_count * sizeof(struct metric_part *));
    }
    free(found);
    return count >= step->merge_count;
}

/* Returns false if the series was dropped. */
static bool look_up(struct metric_store *store, uint32_t id, bool *out_is_transient)
{
    const struct metric_series *series;

    pthread_mutex_lock(&store->lock);
    series = series_of_id(&store->series, id);
    if (series)
        *out_is_transient = series->is_transient;
    pthread_mutex_unlock(&store->lock);
    return series != NULL;
}

/* Merge the next series from all cursors. Skips damaged data and dropped series. */
static int merge_series(struct metric_store *store, const struct metric_step *step, uint32_t now_s,
                        struct part_cursor cursors[], struct part_writer *writer)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};
    uint32_t id = UINT32_MAX;
    bool is_transient;

    for (size_t i = 0; i < step->merge_count; i++)
        id = cursors[i].id < id ? cursors[i].id : id;
    for (size_t i = 0; i < step->merge_count; i++) {
        int r = cursors[i].id == id ? part_cursor_next(&cursors[i], &sets) : 0;

        if (r == -EUCLEAN)
            store_report_damage(store, cursors[i].part->file_name, r);
        else if (r < 0)
            return err_up(r);
    }
    metric_sets_aggregate(&sets, 0, step->step_s);
    metric_sets_clip(&sets, ago(now_s, step->retention_s), UINT32_MAX);
    if (sets.count == 0 || !look_up(store, id, &is_transient))
        return 0;
    if (is_transient)
        metric_sets_drop_histograms(&sets);
    return err_up(part_writer_add(writer, id, &sets));
}

static bool is_at_end(const struct part_cursor *cursors, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (cursors[i].id != UINT32_MAX)
            return false;
    return true;
}

static int merge_parts(struct metric_store *store, const struct metric_step *step, uint32_t now_s,
                       struct metric_part *const parts[], const struct metric_part_name *name)
{
    struct part_cursor cursors[METRIC_MERGE_MAX] = {0};
    struct part_writer *writer = NULL;
    int r = part_writer_open(store->dir, name, store_write_keys(store), &writer);

    for (size_t i = 0; r == 0 && i < step->merge_count; i++) {
        int result = part_cursor_begin(&cursors[i], parts[i], store->config.keys);

        if (result == -EUCLEAN) /* The cursor is then at its end. */
            store_report_damage(store, parts[i]->file_name, result);
        else
            r = result;
    }
    while (r == 0 && !is_at_end(cursors, step->merge_count))
        r = merge_series(store, step, now_s, cursors, writer);
    for (size_t i = 0; i < step->merge_count; i++)
        part_cursor_fini(&cursors[i]);
    if (r == 0)
        return err_up(part_writer_end(writer));
    part_writer_abort(writer);
    return err_up(r);
}

/* Only this thread removes parts, so they stay valid. */
static int merge_and_replace(struct metric_store *store, const struct metric_step *step,
                             uint32_t now_s, struct metric_part *const parts[])
{
    struct metric_part_name name = parts[0]->name;
    struct metric_part *merged = NULL;
    int r;

    name.level++;
    for (size_t i = 0; i < step->merge_count; i++)
        name.last = parts[i]->name.last > name.last ? parts[i]->name.last : name.last;
    r = merge_parts(store, step, now_s, parts, &name);
    if (r == 0)
        r = metric_part_open(store->dir, &name, store->config.keys, &merged);
    if (r < 0)
        return err_up(r);
    pthread_mutex_lock(&store->lock);
    add_part(store, merged);
    remove_merged(store);
    pthread_mutex_unlock(&store->lock);
    return 0;
}

int store_merge(struct metric_store *store, uint32_t now_s)
{
    struct metric_part *mergeable[METRIC_MERGE_MAX];

    for (size_t i = 0; i < store->tiers.count; i++)
        for (uint32_t level = 0; level < store->tiers.steps[i].max_level; level++)
            if (find_mergeable(store, &store->tiers.steps[i], level, mergeable))
                return err_up(merge_and_replace(store, &store->tiers.steps[i], now_s, mergeable));
    return 0;
}

/* ---- retention and size limit */

static uint32_t retention_of(const struct metric_store *store, const struct metric_part *part)
{
    for (size_t i = 0; i < store->tiers.count; i++)
        if (store->tiers.steps[i].step_s == part->name.step_s)
            return store->tiers.steps[i].retention_s;
    return 0;
}

static uint64_t bytes_of(const struct metric_store *store, uint32_t step_s)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < store->part_count; i++)
        if (step_s == 0 || store->parts[i]->name.step_s == step_s)
            bytes += store->parts[i]->bytes;
    return bytes;
}

/* Remove the oldest part of the step that uses the most space. */
static void remove_oldest(struct metric_store *store)
{
    uint32_t largest_s = store->tiers.steps[0].step_s;
    size_t oldest = SIZE_MAX;

    for (size_t i = 0; i < store->tiers.count; i++)
        if (bytes_of(store, store->tiers.steps[i].step_s) > bytes_of(store, largest_s))
            largest_s = store->tiers.steps[i].step_s;
    for (size_t i = 0; i < store->part_count; i++)
        if (store->parts[i]->name.step_s == largest_s &&
            (oldest == SIZE_MAX || store->parts[i]->name.first < store->parts[oldest]->name.first))
            oldest = i;
    if (oldest != SIZE_MAX)
        remove_part(store, oldest);
}

void store_expire(struct metric_store *store, uint32_t now_s)
{
    pthread_mutex_lock(&store->lock);
    for (size_t i = store->part_count; i-- > 0;)
        if ((uint64_t)store->parts[i]->newest_s + retention_of(store, store->parts[i]) < now_s)
            remove_part(store, i);
    while (store->part_count > 0 && bytes_of(store, 0) > store->config.max_bytes)
        remove_oldest(store);
    pthread_mutex_unlock(&store->lock);
}
