/*
 * One page of a listing of records:
 *
 *     scope(page_fini) struct page page =
 *         page_begin(render, scan_all(render->txn, &topics), request->next_token, LIMIT_PAGE);
 *     State__Topic *topic;
 *
 *     while (page_next(&page, &topic))
 *         ADD(response, topics, topic_new(topic));
 *     return page_end(&page, &response->next_token);
 *
 * The token holds the key of the last record on the page (server/api/page.h), so a listing
 * survives deletions. There is a token only if another record follows.
 */
#pragma once

#include "server/api/kit/table.h"
#include "server/api/render.h"

struct page {
    struct render *render;
    const char *listing; /* The name that its tokens are valid for. */
    struct scan scan;
    /* Optional. Set it before the first page_next() to list only the records that it accepts. */
    bool (*filter)(const void *request, const void *record);
    size_t remaining;
    struct key last;
    bool more;
};

/* The size of a page: the request's max_results, or a default. */
#define PAGE_SIZE_OR(request, fallback)                                                            \
    ((request)->has_max_results ? (size_t)(request)->max_results : (size_t)(fallback))

/* Start a page. A NULL token means the first page. A bad token gives an empty page, which
 * page_end() refuses. The table's keys must be at most PAGE_POSITION_MAX long. */
struct page page_begin(struct render *render, struct scan scan, const char *token, size_t size);
/* Like page_begin(), for tokens that are valid for a name other than the operation's. Borrows
 * `listing` for the life of the page. */
struct page page_begin_named(struct render *render, const char *listing, struct scan scan,
                             const char *token, size_t size);
/* Like scan_next(), until the page is full. */
bool page_next(struct page *page, void *out);
/* Set *out_token if there is another page. Return an enum render_outcome. */
int page_end(struct page *page, char **out_token);

static inline void page_fini_scoped(struct page *page)
{
    scan_fini(&page->scan);
}

/* ---- listings of numbered items that are not records, such as the versions within a record */

/* Get the number after which the page starts, or 0 for the first page. Return an enum
 * render_outcome. */
int page_number(struct render *render, const char *token, uint64_t *out);
/* Return the token that continues after `last`. The caller frees it. */
char *page_number_token(const struct render *render, uint64_t last);

/* Refuse with the API's error for a bad token. Returns RENDER_PROBLEM. */
int page_refuse(struct render *render);
