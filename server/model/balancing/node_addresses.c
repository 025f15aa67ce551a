#include "server/model/balancing/node_addresses.h"

#include <arpa/inet.h>
#include <string.h>

/* An inclusive range, in host byte order. */
struct range {
    uint32_t first, last;
};

/* Parse an address that ends at one of the characters in `end`, or at the end of the string.
 * Returns what follows it, or NULL if it is invalid. */
static const char *parse_address(const char *text, const char *end, uint32_t *out)
{
    char copy[NODE_ADDRESS_CHARS + 1];
    size_t len = strcspn(text, end);
    struct in_addr address;

    if (len > NODE_ADDRESS_CHARS)
        return NULL;
    memcpy(copy, text, len);
    copy[len] = '\0';
    if (inet_pton(AF_INET, copy, &address) != 1)
        return NULL;
    *out = ntohl(address.s_addr);
    return text + len;
}

static const char *parse_range(const char *text, struct range *out)
{
    text = parse_address(text, "-,+", &out->first);
    out->last = out->first;
    if (text && *text == '-')
        text = parse_address(text + 1, ",+", &out->last);
    return out->last < out->first ? NULL : text;
}

/* Parse the list. Sets *out to the address at index `at` if there is one, and *out_shared to the
 * shared address or 0. Returns the number of addresses without the shared one, or 0 if the list is
 * invalid. */
static uint64_t scan_addresses(const char *text, uint64_t at, uint32_t *out, uint32_t *out_shared)
{
    uint64_t count = 0;

    *out_shared = 0;
    for (;;) {
        struct range range = {0};

        text = parse_range(text, &range);
        if (!text)
            return 0;
        if (at >= count && at - count <= range.last - range.first)
            *out = range.first + (uint32_t)(at - count);
        count += (uint64_t)(range.last - range.first) + 1;
        if (*text != ',')
            break;
        text++;
    }
    if (*text == '+' && !parse_address(text + 1, "", out_shared))
        return 0;
    return count <= NODE_ADDRESSES_MAX ? count : 0;
}

uint32_t node_addresses_count(const char *text)
{
    uint32_t address, shared;

    return text ? (uint32_t)scan_addresses(text, 0, &address, &shared) : 0;
}

bool node_addresses_are_valid(const char *text)
{
    return node_addresses_count(text) > 0;
}

bool node_addresses_contain(const char *text, const char *address)
{
    uint32_t count = node_addresses_count(text), wanted;

    if (!parse_address(address, "", &wanted))
        return false;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t found = 0, shared;

        scan_addresses(text, i, &found, &shared);
        if (found == wanted || (shared != 0 && shared == wanted))
            return true;
    }
    return false;
}

static bool format_address(uint32_t address, char out[NODE_ADDRESS_CHARS + 1])
{
    const struct in_addr found = {.s_addr = htonl(address)};

    return inet_ntop(AF_INET, &found, out, NODE_ADDRESS_CHARS + 1) != NULL;
}

bool node_address_at(const char *text, uint32_t place, char out[NODE_ADDRESS_CHARS + 1])
{
    uint32_t address = 0, shared;
    uint64_t count = text ? scan_addresses(text, 0, &address, &shared) : 0;

    if (count == 0)
        return false;
    scan_addresses(text, place % count, &address, &shared);
    return format_address(address, out);
}

bool node_address_shared(const char *text, char out[NODE_ADDRESS_CHARS + 1])
{
    uint32_t address, shared;

    return text && scan_addresses(text, 0, &address, &shared) > 0 && shared != 0 &&
           format_address(shared, out);
}

/* ---- IPv6 */

static bool parse_ipv6(const char *text, struct in6_addr *out)
{
    return text && inet_pton(AF_INET6, text, out) == 1 && !IN6_IS_ADDR_UNSPECIFIED(out) &&
           !IN6_IS_ADDR_MULTICAST(out) && !IN6_IS_ADDR_LINKLOCAL(out) && !IN6_IS_ADDR_V4MAPPED(out);
}

bool node_ipv6_is_valid(const char *first_ipv6)
{
    struct in6_addr address;

    return parse_ipv6(first_ipv6, &address);
}

bool node_ipv6_at(const char *text, const char *first_ipv6, uint32_t place,
                  char out[NODE_IPV6_CHARS + 1])
{
    uint32_t count = node_addresses_count(text);
    struct in6_addr address;

    if (count == 0 || !parse_ipv6(first_ipv6, &address))
        return false;
    address.s6_addr32[3] = htonl(ntohl(address.s6_addr32[3]) + place % count);
    return inet_ntop(AF_INET6, &address, out, NODE_IPV6_CHARS + 1) != NULL;
}
