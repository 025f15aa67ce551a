#include "server/model/network/cidr.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/number.h"

static void clear_host_bits(struct cidr *cidr)
{
    for (unsigned i = 0; i < sizeof cidr->bytes; i++) {
        unsigned kept = cidr->prefix > 8 * i ? cidr->prefix - 8 * i : 0;

        if (kept < 8)
            cidr->bytes[i] &= (uint8_t)(0xff00 >> kept);
    }
}

bool cidr_parse(const char *text, struct cidr *out)
{
    const char *slash = text ? strchr(text, '/') : NULL;
    size_t digits = slash ? strspn(slash + 1, "0123456789") : 0;
    char address[INET6_ADDRSTRLEN];
    struct cidr cidr = {0};
    unsigned long prefix;

    if (digits == 0 || digits > 3 || slash[1 + digits] || slash - text >= INET6_ADDRSTRLEN)
        return false;
    snprintf(address, sizeof address, "%.*s", (int)(slash - text), text);
    cidr.is_ipv6 = strchr(address, ':') != NULL;
    prefix = number_prefix(slash + 1);
    if (prefix > (cidr.is_ipv6 ? 128 : 32) ||
        inet_pton(cidr.is_ipv6 ? AF_INET6 : AF_INET, address, cidr.bytes) != 1)
        return false;
    cidr.prefix = (uint8_t)prefix;
    clear_host_bits(&cidr);
    *out = cidr;
    return true;
}

bool cidr_of_address(const char *text, struct cidr *out)
{
    struct cidr cidr = {.is_ipv6 = strchr(text, ':') != NULL};

    if (inet_pton(cidr.is_ipv6 ? AF_INET6 : AF_INET, text, cidr.bytes) != 1)
        return false;
    cidr.prefix = (uint8_t)(8 * cidr_len(&cidr));
    *out = cidr;
    return true;
}

char *cidr_print(const struct cidr *cidr, char out[CIDR_TEXT_BYTES])
{
    size_t len;

    inet_ntop(cidr->is_ipv6 ? AF_INET6 : AF_INET, cidr->bytes, out, CIDR_TEXT_BYTES);
    len = strlen(out);
    snprintf(out + len, CIDR_TEXT_BYTES - len, "/%u", cidr->prefix);
    return out;
}

bool cidr_covers(const struct cidr *outer, const struct cidr *inner)
{
    struct cidr widened = *inner;

    widened.prefix = outer->prefix;
    clear_host_bits(&widened);
    return outer->is_ipv6 == inner->is_ipv6 && outer->prefix <= inner->prefix &&
           memcmp(outer->bytes, widened.bytes, sizeof widened.bytes) == 0;
}

bool cidrs_overlap(const struct cidr *a, const struct cidr *b)
{
    return cidr_covers(a, b) || cidr_covers(b, a);
}

bool ipv4_parse(const char *text, uint32_t *out)
{
    uint8_t bytes[4];

    if (inet_pton(AF_INET, text, bytes) != 1)
        return false;
    *out = be32_get(bytes);
    return true;
}

char *ipv4_print(uint32_t address, char out[CIDR_TEXT_BYTES])
{
    uint8_t bytes[4];

    be32_put(bytes, address);
    inet_ntop(AF_INET, bytes, out, CIDR_TEXT_BYTES);
    return out;
}

struct cidr cidr_of_tasks(uint32_t first, uint8_t ipv4_prefix, bool is_ipv6)
{
    struct cidr cidr = {.prefix = ipv4_prefix};

    if (is_ipv6)
        cidr = (struct cidr){true, (uint8_t)(96 + ipv4_prefix), {0xfd, 0x0c, 0x0a, 0x15}};
    be32_put(cidr.bytes + cidr_len(&cidr) - 4, first);
    return cidr;
}

char *ipv6_of_task(uint32_t address, char out[CIDR_TEXT_BYTES])
{
    const struct cidr cidr = cidr_of_tasks(address, 32, true);

    inet_ntop(AF_INET6, cidr.bytes, out, CIDR_TEXT_BYTES);
    return out;
}
