/* Searches a log store, and lists its streams. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/logs/log_store_internal.h"
#include "storage/logs/words.h"

static bool wants_stream(const struct log_search *search, const char *name)
{
    if (search->stream)
        return strcmp(search->stream, name) == 0;
    return !search->wants_stream || search->wants_stream(search->context, name);
}

/* Return, for each stream, the ingestion time after which its lines count, or UINT64_MAX if none
 * do. */
static uint64_t *find_wanted(const struct log_search *search, const struct log_batch *lines,
                             struct log_batch *deleted)
{
    uint64_t *wanted = mem_new_array(uint64_t, lines->stream_count + 1);

    for (size_t i = 0; i < lines->stream_count; i++) {
        const char *name = lines->streams[i].name;

        if (!wants_stream(search, name))
            wanted[i] = UINT64_MAX;
        else if (deleted->stream_count > 0)
            wanted[i] = log_batch_entry(deleted, name)->deleted_ms;
    }
    return wanted;
}

/* Return the line that contains this byte of the text. */
static size_t line_at(const struct log_batch *lines, size_t at)
{
    size_t low = 0, high = lines->count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (lines->items[middle].end <= at)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Return the first line from `from` on that may contain the search words. */
static size_t next_line(const struct log_search *search, const struct log_batch *lines, size_t from)
{
    size_t begin = from > 0 ? lines->items[from - 1].end : 0;
    const uint8_t *found;

    if (search->word_count == 0 || from >= lines->count || lines->text.len == 0)
        return from;
    found = substring_find((struct bytes){lines->text.base + begin, lines->text.len - begin},
                           text_bytes(search->words[0]));
    return found ? line_at(lines, (size_t)(found - lines->text.base)) : lines->count;
}

static void search_lines(const struct log_search *search, const struct log_batch *lines,
                         struct log_batch *deleted, struct log_page *page)
{
    uint64_t *wanted = find_wanted(search, lines, deleted);

    for (size_t i = next_line(search, lines, 0); i < lines->count;
         i = next_line(search, lines, i + 1)) {
        const struct log_line *line = &lines->items[i];

        if (line->ingested_ms > wanted[line->stream] && line->time_ms >= search->from_ms &&
            line->time_ms <= search->until_ms &&
            log_page_wants(page, line->time_ms, line->time_ms) &&
            (!search->wants || search->wants(search->context, line, log_batch_text(lines, i))))
            log_page_add(page, line, lines->streams[line->stream].name, log_batch_text(lines, i));
    }
    free(wanted);
}

/* The words at the ends of a search string may be parts of longer ones. */
static bool filter_admits(const struct log_search *search, struct bytes filter, bool has_trigrams)
{
    for (size_t i = 0; i < search->word_count; i++) {
        struct bytes text = {search->words[i], strlen(search->words[i])}, word;
        size_t at = 0;

        while (word_next(text, &at, &word)) {
            bool is_whole = word.base != text.base && at < text.len;

            if ((is_whole && !word_filter_admits(filter, word)) ||
                (has_trigrams && !word_filter_admits_part(filter, word)))
                return false;
        }
    }
    return !search->stream || word_filter_admits_name(filter, search->stream);
}

/* A snapshot of a store's data for one group. Files may be finished or removed meanwhile. */
struct group_view {
    struct log_batch deleted;
    struct open_view open[2]; /* The older one first. They hold all groups. */
    struct chunk_location *locations;
    size_t location_count;
};

static int by_oldest(const void *a, const void *b)
{
    const struct chunk_location *first = a, *second = b;

    return (first->head.oldest_ms > second->head.oldest_ms) -
           (first->head.oldest_ms < second->head.oldest_ms);
}

static void find_locations(const struct store_files *files, uint64_t group, struct group_view *out)
{
    size_t count = 0;

    for (size_t i = 0; i < files->chunk_count; i++)
        count += files->chunks[i].head.group == group;
    out->locations = mem_new_array(struct chunk_location, count + 1);
    for (size_t i = 0; i < files->chunk_count; i++)
        if (files->chunks[i].head.group == group)
            out->locations[out->location_count++] = files->chunks[i];
}

/* Call with the lock held. */
static void add_deleted(const struct log_store *store, uint64_t group, struct log_batch *out)
{
    const struct log_batch *deleted = log_store_deleted(store, group);

    if (deleted)
        log_batch_merge_streams(out, deleted);
}

static void group_view_init(struct group_view *group_view, struct log_store *store, uint64_t group)
{
    pthread_mutex_lock(&store->lock);
    add_deleted(store, group, &group_view->deleted);
    group_view->open[0] = open_file_view(store->full);
    group_view->open[1] = open_file_view(store->current);
    find_locations(&store->files, group, group_view);
    pthread_mutex_unlock(&store->lock);
    qsort(group_view->locations, group_view->location_count, sizeof *group_view->locations,
          by_oldest);
}

static void group_view_fini(struct group_view *group_view)
{
    log_batch_fini(&group_view->deleted);
    open_file_release(group_view->open[0].file);
    open_file_release(group_view->open[1].file);
    free(group_view->locations);
}

/* A chunk whose file was removed meanwhile is not damaged. */
static void count_damaged(struct log_store *store, int r)
{
    if (r == -ENOENT)
        return;
    pthread_mutex_lock(&store->lock);
    store->counts.damaged++;
    pthread_mutex_unlock(&store->lock);
}

/* A search in progress. The buffers are reused from chunk to chunk. */
struct scan {
    struct log_store *store;
    const struct log_search *search;
    struct log_page *page;
    struct group_view group_view;
    struct buffer body, filter;
    struct chunk_lines chunk;
};

static bool wants_span(const struct scan *scan, uint64_t oldest_ms, uint64_t newest_ms)
{
    return oldest_ms <= scan->search->until_ms && newest_ms >= scan->search->from_ms &&
           log_page_wants(scan->page, oldest_ms, newest_ms);
}

/* Read the start of a chunk's body, replacing the previous one. */
static int read_body(struct scan *scan, const struct chunk_location *location, size_t len,
                     struct bytes *out)
{
    int r;

    buffer_clear(&scan->body);
    r = chunk_location_read(scan->store->dir, location, len, &scan->body);
    *out = (struct bytes){scan->body.base, scan->body.len};
    return err_up(r);
}

static void search_chunk(struct scan *scan, const struct chunk_location *location)
{
    struct keyring *keys = scan->store->config.keys;
    struct bytes body;
    int r = read_body(scan, location, location->head.filter_len, &body);

    buffer_clear(&scan->filter);
    if (r == 0)
        r = chunk_read_filter(&location->head, body, keys, &scan->filter);
    if (r == 0 && !filter_admits(scan->search, (struct bytes){scan->filter.base, scan->filter.len},
                                 location->head.has_trigrams))
        return;
    if (r == 0)
        r = read_body(scan, location, chunk_body_len(&location->head), &body);
    if (r == 0)
        r = chunk_read_lines(&location->head, body, keys, &scan->chunk);
    if (r < 0)
        count_damaged(scan->store, r);
    else
        search_lines(scan->search, &scan->chunk.lines, &scan->group_view.deleted, scan->page);
}

/* Chunks are sorted by their oldest line, so no remaining chunk has an earlier line than `next`. */
static void stop_if_due(struct scan *scan, const struct chunk_location *next)
{
    const struct log_search *search = scan->search;
    uint64_t oldest_ms = next->head.oldest_ms;

    if (search->should_stop && !scan->page->backward && oldest_ms > search->from_ms &&
        oldest_ms - 1 > search->from_ms && search->should_stop(search->context))
        log_page_stop_at(scan->page, oldest_ms - 1);
}

static void search_finished(struct scan *scan)
{
    size_t count = scan->group_view.location_count;

    for (size_t i = 0; i < count; i++) {
        const struct chunk_location *location =
            &scan->group_view.locations[scan->page->backward ? count - 1 - i : i];

        if (!wants_span(scan, location->head.oldest_ms, location->head.newest_ms))
            continue;
        stop_if_due(scan, location);
        if (log_page_wants(scan->page, location->head.oldest_ms, location->head.newest_ms))
            search_chunk(scan, location);
    }
}

static void search_open(struct scan *scan, const struct open_view *view)
{
    for (const struct held_batch *batch = view->first; batch; batch = open_view_next(view, batch))
        if (batch->group == scan->search->group &&
            wants_span(scan, batch->lines.oldest_ms, batch->lines.newest_ms))
            search_lines(scan->search, &batch->lines, &scan->group_view.deleted, scan->page);
}

/* Starts at the end that the page wants, so that it fills early and the rest is skipped. */
void log_store_search(struct log_store *store, const struct log_search *search,
                      struct log_page *page)
{
    struct scan scan = {.store = store, .search = search, .page = page};

    group_view_init(&scan.group_view, store, search->group);
    if (!page->backward)
        search_finished(&scan);
    search_open(&scan, &scan.group_view.open[page->backward]);
    search_open(&scan, &scan.group_view.open[!page->backward]);
    if (page->backward)
        search_finished(&scan);
    group_view_fini(&scan.group_view);
    buffer_fini(&scan.body);
    buffer_fini(&scan.filter);
    chunk_lines_fini(&scan.chunk);
}

/* ---- reading in order */

static bool find_next(struct log_store *store, struct log_position *position,
                      struct chunk_location *out)
{
    const struct store_files *files = &store->files;
    bool is_found = false;

    pthread_mutex_lock(&store->lock);
    for (size_t i = 0; i < files->chunk_count; i++) {
        const struct chunk_location *chunk = &files->chunks[i];

        if ((chunk->file > position->file ||
             (chunk->file == position->file && chunk->at >= position->at)) &&
            (!is_found || chunk->file < out->file)) {
            *out = *chunk;
            is_found = true;
        }
    }
    *position = is_found ? (struct log_position){out->file, out->at}
                         : (struct log_position){.file = (store->full ?: store->current)->number};
    pthread_mutex_unlock(&store->lock);
    return is_found;
}

bool log_store_read_next(struct log_store *store, struct log_position *position,
                         uint64_t *out_group, struct chunk_lines *out)
{
    struct chunk_location location = {0};

    for (; find_next(store, position, &location); position->at++) {
        scope(buffer_fini) struct buffer body = {0};
        int r = chunk_location_read(store->dir, &location, chunk_body_len(&location.head), &body);

        if (r == 0)
            r = chunk_read_lines(&location.head, buffer_bytes(&body), store->config.keys, out);
        if (r == 0) {
            *out_group = location.head.group;
            return true;
        }
        count_damaged(store, r);
    }
    return false;
}

/* ---- streams */

int log_store_read_streams(const struct log_store *store, const struct chunk_location *location,
                           struct log_batch *out)
{
    scope(buffer_fini) struct buffer body = {0};
    int r =
        chunk_location_read(store->dir, location,
                            (size_t)location->head.filter_len + location->head.streams_len, &body);

    return r < 0 ? err_up(r)
                 : err_up(chunk_read_streams(&location->head, (struct bytes){body.base, body.len},
                                             store->config.keys, out));
}

static void add_open_streams(const struct open_view *view, uint64_t group, struct log_batch *out)
{
    for (const struct held_batch *batch = view->first; batch; batch = open_view_next(view, batch))
        if (batch->group == group)
            log_batch_merge_streams(out, &batch->lines);
}

void log_store_streams(struct log_store *store, uint64_t group, bool only_deleted,
                       struct log_batch *out)
{
    struct group_view group_view = {0};

    if (only_deleted) {
        pthread_mutex_lock(&store->lock);
        add_deleted(store, group, out);
        pthread_mutex_unlock(&store->lock);
        return;
    }
    group_view_init(&group_view, store, group);
    log_batch_merge_streams(out, &group_view.deleted);
    add_open_streams(&group_view.open[0], group, out);
    add_open_streams(&group_view.open[1], group, out);
    for (size_t i = 0; i < group_view.location_count; i++) {
        scope(log_batch_fini) struct log_batch streams = {0};
        int r = log_store_read_streams(store, &group_view.locations[i], &streams);

        if (r < 0)
            count_damaged(store, r);
        else
            log_batch_merge_streams(out, &streams);
    }
    group_view_fini(&group_view);
}
