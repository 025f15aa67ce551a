/*
 * Adapts a manager's answer to the client that sent the query. Does no I/O.
 */
#pragma once

#include "server/worker/network/names/dns_query.h"

enum { DNS_STALE_TTL_S = 30 }; /* RFC 8767, section 4. */

struct dns_reply {
    const struct dns_query *query;
    struct bytes answer; /* The answer to the same question, of any length. */
    bool is_tcp;
    bool is_stale;   /* Clamp the records' TTLs to between 1 second and DNS_STALE_TTL_S. */
    size_t rotation; /* Selects which record comes first, because clients use that one. */
    bool renames;    /* `answer` is for another name, whose records get the queried name. */
};

/* Append the reply. If it is too long, the additional records are omitted, and then as many others
 * as necessary, which sets the TC flag. The reply is SERVFAIL if the answer cannot be parsed. */
void dns_reply_write(const struct dns_reply *reply, struct buffer *out);
