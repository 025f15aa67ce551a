/*
 * How a client reaches a service through its load balancer, and who gave the response. Pure.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/net/response_parser.h"

enum {
    LOAD_PATH_SIZE = 256,
    ENTRY_HOST_SIZE = 256,
    ENTRY_HEADERS_SIZE = 1024,
    ENTRY_GROUPS_SIZE = 256,
    ENTRY_LISTENERS_MAX = 8,
};

/* A plain value. All zeroes means that there is no load balancer. */
struct service_entry {
    struct sockaddr_in address;
    char dns_name[ENTRY_HOST_SIZE]; /* The load balancer's. */
    /* Another load balancer has a listener on this port, so `address` may be that one's. */
    bool is_contested;
    bool is_public;
    bool is_http; /* The load balancer parses HTTP. Otherwise it only passes connections on. */
    bool is_tls, is_udp;

    /* The request. */
    char host[ENTRY_HOST_SIZE]; /* Without a port; "" stands for the address. */
    char path[LOAD_PATH_SIZE];
    char headers[ENTRY_HEADERS_SIZE]; /* Lines that a rule requires; they end with CRLF. */
    bool is_routed;                   /* By the listener's rules, a GET goes to the service. */
    bool takes_get; /* One of the service's rules fits a GET, though an earlier rule may take it. */

    /* Ids of target groups, each followed by a space. */
    char groups[ENTRY_GROUPS_SIZE];   /* The service's; "" if they may change. */
    char siblings[ENTRY_GROUPS_SIZE]; /* Others that get a share of the same requests. */

    /* The HTTP and HTTPS listeners, to which redirects may lead. */
    struct entry_listener {
        uint16_t port;
        bool is_tls;
    } listeners[ENTRY_LISTENERS_MAX];
};

enum entry_source {
    ENTRY_FROM_SERVICE,
    ENTRY_FROM_SIBLING,
    ENTRY_FROM_ELSEWHERE, /* The load balancer itself, or another rule's target group. */
};

static inline bool entry_exists(const struct service_entry *entry)
{
    return entry->address.sin_port != 0;
}

/* Return HOST:PORT of `address`, or a URL such as https://shop.example.com:443/cart. The caller
 * frees the result. */
char *entry_address(const struct service_entry *entry);
char *entry_url(const struct service_entry *entry);

/* Append a request's headers, including the one that entry_source_of() depends on. */
void entry_append_headers(const struct service_entry *entry, bool with_host, struct buffer *out);

/* The response's head must be complete. */
enum entry_source entry_source_of(const struct service_entry *entry,
                                  const struct response_parser *response);

/* If the response redirects to the same host and load balancer, change the entry to that location
 * and return true. */
bool entry_follow(struct service_entry *entry, const struct response_parser *response);
