/*
 * The condition keys that every request has, whatever its operation: the caller, source, time and
 * tags (aws:SourceIp, aws:PrincipalTag/team, aws:RequestTag/team).
 */
#pragma once

#include <arpa/inet.h>

#include "server/api/iam/principal.h"
#include "server/manager/http/http_internal.h"

/* Fill in access->request_keys. `session` and `principal` are the caller's; either may be NULL.
 * Borrows all arguments until access_fini(). */
void request_keys(struct access *access, const struct http_exchange *exchange,
                  const Sts__Session *session, const struct principal *principal);

/* Return the client's address, or "" if it came through a local socket or a worker. The result
 * points into `out`. */
const char *request_source(struct MHD_Connection *connection, char out[INET6_ADDRSTRLEN]);
