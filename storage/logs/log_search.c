/* Searches of a log store, and what it knows of streams. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "storage/logs/log_store_internal.h"
#include "storage/logs/words.h"

static bool wants_stream(const struct log_search *search, const char *name)
{
    if (search->stream)
        return strcmp(search->stream, name) == 0;
    return !search->wants_stream || search->wants_stream(search->context, name);
}

/* For each stream, from which time of arrival on its lines count; UINT64_MAX: they do not. */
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

/* The line that has this byte of the text. */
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

/* The first line from this one on that may have the words that are sought. */
static size_t next_line(const struct log_search *search, const struct log_batch *lines, size_t from)
{
    size_t begin = from > 0 ? lines->items[from - 1].end : 0;
    const uint8_t *found;

    if (search->word_count == 0 || from >= lines->count || lines->text.len == 0)
        return from;
    found = piece_find((struct bytes){lines->text.base + begin, lines->text.len - begin},
                       (struct bytes){search->words[0], strlen(search->words[0])});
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

/* The filter has whole words. Those at the ends of a piece may be parts of longer ones. */
static bool filter_admits(const struct log_search *search, struct bytes filter)
{
    for (size_t i = 0; i < search->word_count; i++) {
        struct bytes text = {search->words[i], strlen(search->words[i])}, word;
        size_t at = 0;

        while (word_next(text, &at, &word))
            if (word.base != text.base && at < text.len && !word_filter_admits(filter, word))
                return false;
    }
    return !search->stream || word_filter_admits_name(filter, search->stream);
}

/* What a store had of a group at one time. Files may be finished or go meanwhile. */
struct sight {
    struct log_batch deleted;
    struct open_view open[2]; /* The older one first. Of all groups. */
    struct chunk_place *places;
    size_t place_count;
};

static int by_oldest(const void *a, const void *b)
{
    const struct chunk_place *first = a, *second = b;

    return (first->head.oldest_ms > second->head.oldest_ms) -
           (first->head.oldest_ms < second->head.oldest_ms);
}

static void find_places(const struct store_files *files, uint64_t group, struct sight *out)
{
    size_t count = 0;

    for (size_t i = 0; i < files->chunk_count; i++)
        count += files->chunks[i].head.group == group;
    out->places = mem_new_array(struct chunk_place, count + 1);
    for (size_t i = 0; i < files->chunk_count; i++)
        if (files->chunks[i].head.group == group)
            out->places[out->place_count++] = files->chunks[i];
}

/* Call with the lock held. */
static void add_deleted(const struct log_store *store, uint64_t group, struct log_batch *out)
{
    const struct log_batch *deleted = log_store_deleted(store, group);

    if (deleted)
        log_batch_merge_streams(out, deleted);
}

static void sight_init(struct sight *sight, struct log_store *store, uint64_t group)
{
    pthread_mutex_lock(&store->lock);
    add_deleted(store, group, &sight->deleted);
    sight->open[0] = open_file_view(store->full);
    sight->open[1] = open_file_view(store->current);
    find_places(&store->files, group, sight);
    pthread_mutex_unlock(&store->lock);
    qsort(sight->places, sight->place_count, sizeof *sight->places, by_oldest);
}

static void sight_fini(struct sight *sight)
{
    log_batch_fini(&sight->deleted);
    open_file_release(sight->open[0].file);
    open_file_release(sight->open[1].file);
    free(sight->places);
}

/* A chunk whose file has gone meanwhile is not damaged. */
static void note_damaged(struct log_store *store, int r)
{
    if (r == -ENOENT)
        return;
    pthread_mutex_lock(&store->lock);
    store->counts.damaged++;
    pthread_mutex_unlock(&store->lock);
}

/* A search under way. Its memory serves one chunk after the other. */
struct scan {
    struct log_store *store;
    const struct log_search *search;
    struct log_page *page;
    struct sight sight;
    struct buffer body, filter;
    struct chunk_lines chunk;
};

static bool wants_span(const struct scan *scan, uint64_t oldest_ms, uint64_t newest_ms)
{
    return oldest_ms <= scan->search->until_ms && newest_ms >= scan->search->from_ms &&
           log_page_wants(scan->page, oldest_ms, newest_ms);
}

/* Read the beginning of a chunk's body, in place of the last one. */
static int read_body(struct scan *scan, const struct chunk_place *place, size_t len,
                     struct bytes *out)
{
    int r;

    buffer_clear(&scan->body);
    r = chunk_place_read(scan->store->dir, place, len, &scan->body);
    *out = (struct bytes){scan->body.base, scan->body.len};
    return err_up(r);
}

static void search_chunk(struct scan *scan, const struct chunk_place *place)
{
    struct keyring *keys = scan->store->config.keys;
    struct bytes body;
    int r = read_body(scan, place, place->head.filter_len, &body);

    buffer_clear(&scan->filter);
    if (r == 0)
        r = chunk_read_filter(&place->head, body, keys, &scan->filter);
    if (r == 0 && !filter_admits(scan->search, (struct bytes){scan->filter.base, scan->filter.len}))
        return;
    if (r == 0)
        r = read_body(scan, place, chunk_body_len(&place->head), &body);
    if (r == 0)
        r = chunk_read_lines(&place->head, body, keys, &scan->chunk);
    if (r < 0)
        note_damaged(scan->store, r);
    else
        search_lines(scan->search, &scan->chunk.lines, &scan->sight.deleted, scan->page);
}

/* Chunks are in the order of their oldest lines, so the rest has none before this one's. */
static void stop_if_due(struct scan *scan, const struct chunk_place *next)
{
    const struct log_search *search = scan->search;
    uint64_t oldest_ms = next->head.oldest_ms;

    if (search->should_stop && !scan->page->backward && oldest_ms > search->from_ms &&
        oldest_ms - 1 > search->from_ms && search->should_stop(search->context))
        log_page_stop_at(scan->page, oldest_ms - 1);
}

static void search_finished(struct scan *scan)
{
    size_t count = scan->sight.place_count;

    for (size_t i = 0; i < count; i++) {
        const struct chunk_place *place =
            &scan->sight.places[scan->page->backward ? count - 1 - i : i];

        if (!wants_span(scan, place->head.oldest_ms, place->head.newest_ms))
            continue;
        stop_if_due(scan, place);
        if (log_page_wants(scan->page, place->head.oldest_ms, place->head.newest_ms))
            search_chunk(scan, place);
    }
}

static void search_open(struct scan *scan, const struct open_view *view)
{
    for (const struct held_batch *batch = view->first; batch; batch = open_view_next(view, batch))
        if (batch->group == scan->search->group &&
            wants_span(scan, batch->lines.oldest_ms, batch->lines.newest_ms))
            search_lines(scan->search, &batch->lines, &scan->sight.deleted, scan->page);
}

/* It begins at the end that the page wants, which is then full early and passes over the rest. */
void log_store_search(struct log_store *store, const struct log_search *search,
                      struct log_page *page)
{
    struct scan scan = {.store = store, .search = search, .page = page};

    sight_init(&scan.sight, store, search->group);
    if (!page->backward)
        search_finished(&scan);
    search_open(&scan, &scan.sight.open[page->backward]);
    search_open(&scan, &scan.sight.open[!page->backward]);
    if (page->backward)
        search_finished(&scan);
    sight_fini(&scan.sight);
    buffer_fini(&scan.body);
    buffer_fini(&scan.filter);
    chunk_lines_fini(&scan.chunk);
}

/* ---- streams */

int log_store_read_streams(const struct log_store *store, const struct chunk_place *place,
                           struct log_batch *out)
{
    scope(buffer_fini) struct buffer body = {0};
    int r = chunk_place_read(store->dir, place,
                             (size_t)place->head.filter_len + place->head.streams_len, &body);

    return r < 0 ? err_up(r)
                 : err_up(chunk_read_streams(&place->head, (struct bytes){body.base, body.len},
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
    struct sight sight = {0};

    if (only_deleted) {
        pthread_mutex_lock(&store->lock);
        add_deleted(store, group, out);
        pthread_mutex_unlock(&store->lock);
        return;
    }
    sight_init(&sight, store, group);
    log_batch_merge_streams(out, &sight.deleted);
    add_open_streams(&sight.open[0], group, out);
    add_open_streams(&sight.open[1], group, out);
    for (size_t i = 0; i < sight.place_count; i++) {
        scope(log_batch_fini) struct log_batch streams = {0};
        int r = log_store_read_streams(store, &sight.places[i], &streams);

        if (r < 0)
            note_damaged(store, r);
        else
            log_batch_merge_streams(out, &streams);
    }
    sight_fini(&sight);
}
