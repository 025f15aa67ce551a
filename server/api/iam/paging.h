/*
 * Pagination of IAM lists: MaxItems, Marker and IsTruncated, which is always present.
 */
#pragma once

#include "server/api/page.h"
#include "server/api/render.h"

struct iam_page {
    struct render *render;
    /* The last key of the previous page; "" on the first page. */
    char after[PAGE_POSITION_MAX + 1];
    char last[PAGE_POSITION_MAX + 1];
    size_t left; /* Remaining capacity. */
    bool more;
};

int iam_page_begin(struct iam_page *page, struct render *render);
/* Set the response's IsTruncated and Marker. */
void iam_page_end(struct iam_page *page);

/* Count an item and return true, or return false if the page is full. `key` marks where the next
 * page starts. */
bool iam_page_accept(struct iam_page *page, const char *key);

/* Like iam_page_accept(), for a record's own list, whose items must be offered in key order. Also
 * return false for items of earlier pages, so items can be deleted between two pages. */
bool iam_page_accept_sorted(struct iam_page *page, const char *key);

/* Compute the page's range in a list that never changes: from *out_from up to, but excluding,
 * *out_to. */
void iam_page_range(struct iam_page *page, size_t count, size_t *out_from, size_t *out_to);
