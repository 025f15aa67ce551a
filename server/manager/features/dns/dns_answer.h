/*
 * Answers DNS queries for Cloud Map namespaces and services (RFC 1035, RFC 2782 for SRV, RFC 6891
 * for larger answers). Answers come from the tables, so any manager can give them, even without a
 * leader.
 *
 *   web.internal            A, AAAA or SRV, per the service's DnsConfig: all healthy instances
 *   ID.web.internal         one instance; this is the target of an SRV record
 *   tasks.web.internal      A or AAAA: the tasks of a service with a virtual address
 *   internal                SOA and NS
 *   ns.internal             A or AAAA: the managers that are alive, unless a service has this name
 *
 * It also answers queries for load balancers and hosted zones (dns_hosted.h), and those of Service
 * Connect proxies (service_connect.h).
 */
#pragma once

#include "server/base/bytes.h"
#include "server/manager/features/dns/dns_access.h"
#include "server/manager/features/dns/live_managers.h"
#include "server/manager/features/dns/unreachable.h"
#include "storage/env/env.h"

enum {
    DNS_UDP_BYTES = 512, /* Maximum size of a UDP answer, unless the query allows more. */
    DNS_UDP_MAX = 4096,  /* Upper limit for what a query may allow. */
    DNS_TCP_MAX = 65535,
};

struct dns_client {
    bool translates;           /* It is a worker, whose tasks have virtual addresses and views. */
    struct dns_access *access; /* Decides whether it gets private names; NULL if it does. */
    const struct sockaddr *address; /* Needed with `access`. */
};

/* Answers queries, and briefly caches the addresses of a service's tasks, because the next query is
 * often for the same service. Not thread-safe. */
struct dns_answerer;

struct dns_answerer *dns_answerer_new(struct env *env); /* Borrows `env`. */
void dns_answerer_free(struct dns_answerer *answerer);

/* Copy the managers that are alive now, for the next answers. Takes a lock. */
void dns_answerer_set_managers(struct dns_answerer *answerer, struct live_managers *managers);
/* The same for the listeners that cannot be reached. */
void dns_answerer_set_unreachable(struct dns_answerer *answerer, struct unreachable *unreachable);
/* Set whom the next answers are for. Copies `client`, and borrows its members. */
void dns_answerer_set_client(struct dns_answerer *answerer, const struct dns_client *client);

/* Answer a query, which may be arbitrary bytes. Appends the answer to `out`, or nothing if there is
 * none. `max_bytes` limits the answer unless the query specifies a size; what does not fit is
 * omitted and the TC flag is set. `now_ms` is monotonic. */
int dns_answer(struct dns_answerer *answerer, uint64_t now_ms, struct bytes query, size_t max_bytes,
               struct buffer *out);

/* Append a header-only answer with the query's id and an error code (ldns_enum_pkt_rcode), for a
 * query that cannot be parsed. Appends nothing if the query has no id or is itself an answer. */
void dns_answer_header(struct bytes query, int code, struct buffer *out);
