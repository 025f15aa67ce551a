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
 * The token holds the position of the last item on the page (page_token.h), so a listing survives
 * deletions. There is a token only if another item follows. A record's position is its key. Other
 * listings call page_open(), start after `page.after`, and pass each position to page_accept().
 */
#pragma once

#include "server/api/kit/page_token.h"
#include "server/api/kit/table.h"
#include "server/api/render.h"

/* How a listing differs from the default, which is all zero. Released tokens must stay valid. */
struct page_format {
    const char *listing;        /* The name that tokens are valid for, if not the operation's. */
    bool by_request_type;       /* That name is the request type's. */
    bool holds_next;            /* A token holds the first position of the next page. */
    size_t min_len, max_len;    /* Of a position. */
    size_t visits_max;          /* A page ends after this many items, listed or not. */
    Command__ErrorCode invalid; /* With `bad_token`, replaces the API's error. */
    const char *bad_token;
};

#define PAGE_POSITION_LEN(len) .min_len = (len), .max_len = (len)

/* The default format, and the one for positions from key_number(). */
extern const struct page_format page_by_key, page_by_number;

struct page {
    struct render *render;
    char listing[128];
    struct key after; /* The token's position, padded with zeros. Empty on the first page. */
    struct key last;  /* The position for the next token. */
    size_t size, visits, visits_max;
    bool holds_next;
    bool more; /* The page has ended, and another follows. */
    struct scan scan;
    /* Optional. Set it before the first page_next() to list only the records that it accepts. */
    bool (*filter)(const void *request, const void *record);
};

/* The size of a page: the request's max_results or another member, or a default. */
#define PAGE_SIZE_OR(request, fallback) PAGE_SIZE_IN(request, max_results, fallback)
#define PAGE_SIZE_IN(request, member, fallback)                                                    \
    ((request)->has_##member ? (size_t)(request)->member : (size_t)(fallback))

/* Start a page. A NULL token means the first page. A bad token gives an empty page, which
 * page_end() refuses. The table's keys must be at most PAGE_POSITION_MAX long. */
struct page page_begin(struct render *render, struct scan scan, const char *token, size_t size);
struct page page_begin_as(struct render *render, const struct page_format *format, struct scan scan,
                          const char *token, size_t size);
/* Like scan_next(), until the page is full. */
bool page_next(struct page *page, void *out);
/* Like page_next(), for a loop that skips records itself. See page_visit(). */
bool page_visit_next(struct page *page, size_t listed, void *out);
/* Set *out_token if there is another page. Return an enum render_outcome. */
int page_end(struct page *page, char **out_token);

static inline void page_fini_scoped(struct page *page)
{
    scan_fini(&page->scan);
}

/* ---- listings whose positions are not keys of a table */

/* Start a page, which needs no page_fini. Return an enum render_outcome; *page is always set. */
int page_open(struct page *page, struct render *render, const struct page_format *format,
              const char *token, size_t size);

/* Return `page->after` as a string, or its first 8 bytes as a number: "" or 0 on the first page. */
const char *page_after_text(const struct page *page);
uint64_t page_after_number(const struct page *page);

/* Count an item that the caller then lists, or return false if the page is full. */
bool page_accept(struct page *page, struct key position);
/* Like page_accept(). These truncate the position to PAGE_POSITION_MAX. */
bool page_accept_bytes(struct page *page, const void *position, size_t len);
bool page_accept_text(struct page *page, const char *position);
/* Like page_accept_text(), for items in strcmp() order. Also false for those of earlier pages. */
bool page_accept_sorted(struct page *page, const char *position);
/* Like page_accept(), before the caller filters the item; the response has `listed` items so far.
 * With `visits_max`, a filter with few matches gives short pages instead of a long transaction. */
bool page_visit(struct page *page, struct key position, size_t listed);

/* Refuse with the API's error for a bad token. Returns RENDER_PROBLEM. */
int page_refuse(struct render *render);
