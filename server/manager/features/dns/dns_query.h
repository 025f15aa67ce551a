/*
 * Reads the parts of a DNS query, for dns_answer.c.
 */
#pragma once

#include <stdbool.h>

#include <ldns/ldns.h>

#include "server/model/network/dns_view.h"

/* Return the queried name without the trailing dot. The caller frees the result. */
char *dns_query_name(const ldns_rr *question_rr);

/* Return whether the query has a view. */
bool dns_query_view(const ldns_pkt *query, char out[DNS_VIEW_CHARS + 1]);

/* Return the maximum size of the answer. `max_bytes` is as in dns_answer(). */
size_t dns_query_max_bytes(const ldns_pkt *query, size_t max_bytes);

/* Return false for a zone transfer, and for a class that has no records here. */
bool dns_query_is_served(const ldns_rr *question_rr);
