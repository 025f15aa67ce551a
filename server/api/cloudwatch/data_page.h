/*
 * Splits the time range of a GetMetricData request into pages. Pages depend only on the request, so
 * every manager computes the same page.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/cloudwatch.pb-c.h"

struct data_page {
    uint64_t from_ms, to_ms;
    bool is_last;
    uint64_t number; /* Starts at 0. */
};

/* Get the page number from a token. Return false if the token is invalid. */
bool data_page_number(const char *token, uint64_t *out);
void data_page_find(const Cloudwatch__GetMetricDataRequest *request, struct data_page *out);
/* Return the next page's token, or NULL on the last page. The caller frees the result. */
char *data_page_next(const struct data_page *page);

/* The default order is newest first. */
bool data_is_ascending(const Cloudwatch__GetMetricDataRequest *request);
