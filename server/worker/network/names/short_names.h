/*
 * Applies a task's search domain for programs that do not, such as nginx with `resolver`. Docker's
 * DNS server answers such programs too. Does no I/O.
 */
#pragma once

#include "server/worker/network/names/name_request.h"

/* Answers the request, now or later. Borrows `message`, which is the request's query. */
typedef void name_resolver(void *context, struct name_request *request, struct bytes message);

/* If the request is for NAME or tasks.NAME, and the task has a search domain, set *out to the query
 * for that name in that domain, and return true. */
bool short_names_qualify(const struct name_request *request, struct dns_query *out);

/* Answer the request with the records that resolve() finds for `qualified`. If that name does not
 * exist, pass the request itself to resolve(). Copies `message`. */
void short_names_resolve(struct name_request *request, struct bytes message,
                         const struct dns_query *qualified, name_resolver *resolve, void *context);
