/*
 * The question of a DNS message (RFC 1035), and the options of its EDNS record (RFC 6891). Does no
 * I/O.
 *
 * This is all that the DNS server parses of the messages from tasks, and of those that it relays
 * from outside servers.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/model/network/dns_view.h"

enum {
    DNS_HEADER_BYTES = 12,
    DNS_NAME_BYTES = 255,
    DNS_DATAGRAM_BYTES = 4096, /* The maximum EDNS payload size here. */
    DNS_MESSAGE_BYTES = 65535,
};

enum dns_code {
    DNS_NOERROR = 0,
    DNS_FORMERR = 1,
    DNS_SERVFAIL = 2,
    DNS_NXDOMAIN = 3,
    DNS_NOTIMP = 4,
    DNS_REFUSED = 5,
    DNS_BADVERS = 16,
};

enum dns_query_outcome {
    DNS_QUERY_NONE = 1,    /* Too short for a header, or an answer; it gets no reply. */
    DNS_QUERY_INVALID = 2, /* Only `id`, `opcode` and `wants_recursion` are set. */
};

struct dns_query {
    uint16_t id;
    uint8_t opcode;
    bool wants_recursion;
    uint8_t name[DNS_NAME_BYTES]; /* In wire format, with the case that was sent. */
    size_t name_len;              /* 0 if there is no question. */
    uint16_t type, class;
    bool has_edns;
    uint8_t edns_version;
    uint16_t edns_bytes;           /* The longest datagram that the client accepts. */
    char view[DNS_VIEW_CHARS + 1]; /* Empty unless the name is in a hosted zone. */
};

/* Parse a query from untrusted bytes. Fills *out even on failure. */
int dns_query_parse(struct bytes message, struct dns_query *out);

/* Parse the question that an answer repeats. Return false unless it is an answer with one
 * question. */
bool dns_query_of_answer(struct bytes answer, struct dns_query *out);

/* Compare by name, ignoring case, and by type, class and view. */
int dns_query_compare(const struct dns_query *a, const struct dns_query *b);

bool dns_query_is_for(const struct dns_query *query, const char *name);

/* Return whether the name is this domain ("example.org") or below it. */
bool dns_query_is_in(const struct dns_query *query, const char *domain);

/* Return whether the name is one label, followed by this domain, which may be "". */
bool dns_query_is_host_in(const struct dns_query *query, const char *domain);

/* Return whether `message` answers this question, sent with this id. */
bool dns_query_is_answered(const struct dns_query *query, uint16_t id, struct bytes message);

/* Return the response code of a message, which must have a header. */
enum dns_code dns_code_of(struct bytes message);

/* Append the question as a query without id, and with EDNS only for a view. */
void dns_query_write(const struct dns_query *query, struct buffer *out);

/* Append an answer with a response code and no records. */
void dns_query_fail(const struct dns_query *query, enum dns_code code, struct buffer *out);

/* A record with the name and class of the question. */
struct dns_record {
    uint16_t type, ttl_s;
    struct bytes data;
};

/* Append an answer with one record. */
void dns_query_answer(const struct dns_query *query, const struct dns_record *record,
                      struct buffer *out);
