/*
 * Pagination for listings of rules, schedules and similar records, in name order.
 */
#pragma once

#include "server/api/events/tables.h"

struct named_page {
    enum table table;
    const char *prefix; /* Key prefix, or NULL for all keys. */
    const char *token;  /* The request's NextToken, or NULL. */
    int32_t limit;      /* 0 for the default. */
    /* Add a record to the response if it matches the request. Return the number of items added, or
     * -errno. */
    int (*add)(struct render *render, const void *record);
};

/* Fill a page. Unless it is the last, set *out_token, which the caller frees. Return an enum
 * render_outcome. */
int named_page_render(struct render *render, const struct named_page *page, char **out_token);

/* Decode a request's token, which may be NULL, into the name to continue after. Return an enum
 * render_outcome. */
int named_page_position(struct render *render, const char *token, char out[NAMED_KEY_CHARS + 1]);
/* Return the token that continues after `name`. The caller frees it. */
char *named_page_token(const struct render *render, const char *name);
