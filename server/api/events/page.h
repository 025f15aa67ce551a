/*
 * Pagination for listings of rules, schedules and similar records, in name order:
 *
 *     scope(named_page_fini) struct named_page page =
 *         named_page_begin(render, &event_rule_table, key, request->next_token, request->limit);
 *
 *     while (named_page_next(&page, response->n_rules, &rule))
 *         ...
 *     return page_end(&page.base, &response->next_token);
 *
 * The loop may skip records. Unlike with the kit's filter, a page may then end before it is full,
 * so that a filter with few matches does not cause a long transaction.
 */
#pragma once

#include "server/api/events/tables.h"
#include "server/api/kit/paging.h"

enum { NAMED_KEY_CHARS = 2 * EVENTS_NAME_CHARS + 1 };

struct named_page {
    struct page base; /* Its size is the number of records that may be scanned. */
    size_t size;
};

/* Start a page of the records whose keys begin with `prefix`. The empty key selects all, and a
 * `limit` of 0 the default size. */
struct named_page named_page_begin(struct render *render, const struct record_table *table,
                                   struct key prefix, const char *token, int32_t limit);
/* Like page_next(). `listed` is the number of items in the response so far. */
bool named_page_next(struct named_page *page, size_t listed, void *out);

static inline void named_page_fini_scoped(struct named_page *page)
{
    scan_fini(&page->base.scan);
}

/* ---- listings of named items that are not records */

/* Decode a request's token, which may be NULL, into the name to continue after. Return an enum
 * render_outcome. */
int named_page_position(struct render *render, const char *token, char out[NAMED_KEY_CHARS + 1]);
/* Return the token that continues after `name`. The caller frees it. */
char *named_page_token(const struct render *render, const char *name);
