/*
 * Helpers shared by the files that render IAM's read operations.
 */
#pragma once

#include "server/api/iam/tables.h"
#include "server/api/kit/paging.h"

/* Read the user, group or role that the request names, or refuse if it does not exist. The caller
 * frees *out. */
int read_identity(struct render *render, State__Identity **out);

/* Render a page of tags. Sorts `tags` by key in place. */
int render_tags(struct render *render, Secrets__Tag **tags, size_t count);

/* page_open() with the request's Marker and MaxItems. */
int iam_page_open(struct page *page, struct render *render);
/* Set the response's IsTruncated and Marker. */
void iam_page_end(struct page *page);
