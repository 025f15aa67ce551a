/*
 * Pagination of listings: Marker, PageSize and NextMarker. A marker identifies the last item
 * returned, by sequence number or by position.
 */
#pragma once

#include "server/api/render.h"

struct paging {
    struct render *render;
    size_t page_size, count;
    uint64_t last; /* The last item returned, or 0. */
    bool more;     /* The page is full and more items follow. */
};

/* Start a page. Refuse a marker from another operation. */
int paging_begin(struct paging *paging, struct render *render, const char *marker,
                 bool has_page_size, int32_t page_size);
/* Count the item `last` and return true, or return false if the page is full. */
bool paging_accept(struct paging *paging, uint64_t last);
/* Return NextMarker, or NULL on the last page. The caller frees it. */
char *paging_marker(const struct paging *paging);
