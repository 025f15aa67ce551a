/*
 * Pages of IAM's lists: MaxItems, Marker and IsTruncated, which is always there.
 */
#pragma once

#include "server/api/page.h"
#include "server/api/render.h"

struct iam_page {
    struct render *render;
    char after[PAGE_POSITION_MAX + 1]; /* What the page before ended with; "": it is the first. */
    char last[PAGE_POSITION_MAX + 1];
    size_t left; /* Room. */
    bool more;
};

int iam_page_begin(struct iam_page *page, struct render *render);
/* Sets the response's IsTruncated and Marker. */
void iam_page_end(struct iam_page *page);

/* Is there room for another? Then it counts as shown, and `key` says where the next page begins. */
bool iam_page_takes(struct iam_page *page, const char *key);

/* The same for a record's own list, whose items are offered in the order of their keys: false also
 * for those of the pages before. So items may be deleted between two pages. */
bool iam_page_shows(struct iam_page *page, const char *key);

/* Which items of a list that never changes are on the page: from *out_from to before *out_to. */
void iam_page_range(struct iam_page *page, size_t count, size_t *out_from, size_t *out_to);
