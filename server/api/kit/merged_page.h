/*
 * One page of a listing whose items are in the managers' own files, and arrive in any order. The
 * page keeps those that come first by position. Each manager fills one, and the manager that
 * responds merges their items into another:
 *
 *     merged_page_open(&page, &format, request->next_token, size);
 *     if (merged_page_wants(&page, position))
 *         merged_page_add(&page, position, item_new());
 *     while ((item = merged_page_next(&page)))
 *         ADD(response, items, item);
 *     response->next_token = merged_page_end(&page);
 *
 * Tokens are those of paging.h: they hold the position of the last item on the page.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { MERGED_POSITION_MAX = 40 };

struct merged_page_format {
    const char *listing; /* The name that tokens are valid for. */
    size_t position_len; /* Positions are compared as this many bytes. */
    bool is_descending;
};

struct merged_page {
    const struct merged_page_format *format;
    size_t size;
    bool has_after, has_end;
    char after[MERGED_POSITION_MAX]; /* The token's position, padded with zeros. */
    char end[MERGED_POSITION_MAX];
    struct merged_item *items; /* Sorted. One more than `size` shows that another page follows. */
    size_t count, listed;
};

/* Start a page, which holds no memory until an item is added. Return false for an invalid token,
 * which like NULL means the first page. */
bool merged_page_open(struct merged_page *page, const struct merged_page_format *format,
                      const char *token, size_t size);

/* End the page at the position where a manager's own page ended, because later items are not all
 * known yet. Call it before adding items. */
void merged_page_truncate(struct merged_page *page, const void *position);

/* Return whether an item at this position is new, and belongs on the page so far. */
bool merged_page_wants(const struct merged_page *page, const void *position);
/* Return the position beyond which a full page wants nothing, or NULL if it is not full. */
const char *merged_page_bound(const struct merged_page *page);
/* Add a wanted item. Takes ownership of `message`. */
void merged_page_add(struct merged_page *page, const void *position, void *message);

/* Return the next message, which the caller frees, or NULL. The caller may stop after any item. */
void *merged_page_next(struct merged_page *page);
/* Free the page. Return the next page's token, which the caller frees, or NULL if there is none. */
char *merged_page_end(struct merged_page *page);
