/*
 * IPv4 and IPv6 CIDR blocks in EC2's notation, and the addresses of tasks.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
    CIDR_TEXT_BYTES = 50, /* An IPv6 address, "/128" and the NUL. */
};

struct cidr {
    bool is_ipv6;
    uint8_t prefix;
    uint8_t bytes[16]; /* In network order, without host bits. IPv4 uses the first four. */
};

/* Parse "10.0.0.0/16" or "2001:db8::/56". Host bits are cleared, as in EC2. Returns false if it is
 * invalid. */
bool cidr_parse(const char *text, struct cidr *out);

/* Parse a single address, "10.0.0.1" or "2001:db8::1", as a block. Returns false if it is
 * invalid. */
bool cidr_of_address(const char *text, struct cidr *out);

/* Return the address length in bytes. */
static inline unsigned cidr_len(const struct cidr *cidr)
{
    return cidr->is_ipv6 ? 16 : 4;
}

/* Format the block. Returns out. */
char *cidr_print(const struct cidr *cidr, char out[CIDR_TEXT_BYTES]);

/* Return whether every address of `inner` is in `outer`. Blocks of different families never
 * overlap. */
bool cidr_covers(const struct cidr *outer, const struct cidr *inner);
bool cidrs_overlap(const struct cidr *a, const struct cidr *b);

/* Convert between an IPv4 address string and a number. ipv4_print() returns out. */
bool ipv4_parse(const char *text, uint32_t *out);
char *ipv4_print(uint32_t address, char out[CIDR_TEXT_BYTES]);

/* Tasks have unique local IPv6 addresses (RFC 4193) that end in their IPv4 addresses, so workers
 * only need to agree on IPv4 ranges: a worker's /22 maps to a /118. */
#define VPC_IPV6_ADDRESSES "fd0c:a15::a40:0/106"

/* Format the IPv6 address of the task or gateway with this IPv4 address. Returns out. */
char *ipv6_of_task(uint32_t address, char out[CIDR_TEXT_BYTES]);

/* Return an IPv4 block or, with is_ipv6, the block of its tasks' IPv6 addresses. `first` has no
 * host bits. */
struct cidr cidr_of_tasks(uint32_t first, uint8_t ipv4_prefix, bool is_ipv6);
