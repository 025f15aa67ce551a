#include "storage/logs/page.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

enum { LINE_BYTES = 48 }; /* Overhead of a line besides its text. */

static void found_fini(struct log_found *found)
{
    free(found->stream);
    free(found->text);
}

void log_page_fini(struct log_page *page)
{
    for (size_t i = 0; i < page->count; i++)
        found_fini(&page->items[i]);
    free(page->items);
    page->items = NULL;
    page->count = page->cap = page->bytes = 0;
}

int log_line_compare(const struct log_line *a, const struct log_line *b)
{
    if (a->time_ms != b->time_ms)
        return a->time_ms < b->time_ms ? -1 : 1;
    if (a->id.high != b->id.high)
        return a->id.high < b->id.high ? -1 : 1;
    return (a->id.low > b->id.low) - (a->id.low < b->id.low);
}

static int compare_forward(const void *a, const void *b)
{
    return log_line_compare(&((const struct log_found *)a)->line,
                            &((const struct log_found *)b)->line);
}

static int compare_backward(const void *a, const void *b)
{
    return compare_forward(b, a);
}

bool log_page_wants(const struct log_page *page, uint64_t oldest_ms, uint64_t newest_ms)
{
    if (!page->is_truncated)
        return true;
    return page->backward ? newest_ms >= page->bound.time_ms : oldest_ms <= page->bound.time_ms;
}

static size_t cost(const struct log_found *found)
{
    return LINE_BYTES + found->len + strlen(found->stream);
}

/* Sort, and drop duplicates and lines over the limits. */
static void compact(struct log_page *page)
{
    size_t kept = 0, bytes = 0, i;

    if (page->count == 0)
        return;
    qsort(page->items, page->count, sizeof *page->items,
          page->backward ? compare_backward : compare_forward);
    for (i = 0; i < page->count; i++) {
        struct log_found *found = &page->items[i];

        if (kept > 0 && log_line_compare(&found->line, &page->items[kept - 1].line) == 0) {
            found_fini(found);
            continue;
        }
        if (kept == page->max_lines || (kept > 0 && bytes + cost(found) > page->max_bytes))
            break;
        bytes += cost(found);
        page->items[kept++] = *found;
    }
    if (i < page->count) {
        page->is_truncated = true;
        page->is_stopped = false;
        page->bound = page->items[kept - 1].line;
    }
    for (; i < page->count; i++)
        found_fini(&page->items[i]);
    page->count = kept;
    page->bytes = bytes;
}

void log_page_add(struct log_page *page, const struct log_line *line, const char *stream,
                  struct bytes text)
{
    struct log_found *found;

    if (page->is_truncated && (log_line_compare(line, &page->bound) > 0) != page->backward)
        return;
    mem_reserve(page->items, page->count, page->cap);
    found = &page->items[page->count++];
    *found = (struct log_found){.line = *line, .stream = mem_string(stream), .len = text.len};
    found->text = mem_resize(NULL, text.len + 1, 1);
    if (text.len > 0)
        memcpy(found->text, text.base, text.len);
    found->text[text.len] = '\0';
    page->bytes += cost(found);
    if (page->count > 2 * page->max_lines || page->bytes > 2 * page->max_bytes + found->len)
        compact(page);
}

struct log_line log_time_end(uint64_t time_ms)
{
    return (struct log_line){.time_ms = time_ms, .id = {UINT64_MAX, UINT64_MAX}};
}

void log_page_stop_at(struct log_page *page, uint64_t time_ms)
{
    compact(page);
    if (page->is_truncated && page->bound.time_ms <= time_ms)
        return;
    while (page->count > 0 && page->items[page->count - 1].line.time_ms > time_ms) {
        page->bytes -= cost(&page->items[--page->count]);
        found_fini(&page->items[page->count]);
    }
    page->is_truncated = page->is_stopped = true;
    page->bound = log_time_end(time_ms);
}

bool log_page_was_stopped(const struct log_page *page, uint64_t *out_ms)
{
    if (page->is_stopped)
        *out_ms = page->bound.time_ms;
    return page->is_stopped;
}

void log_page_end(struct log_page *page)
{
    compact(page);
    for (size_t i = 0; page->backward && i < page->count / 2; i++) {
        struct log_found other = page->items[i];

        page->items[i] = page->items[page->count - 1 - i];
        page->items[page->count - 1 - i] = other;
    }
}
