#include "server/manager/outgoing/allowed.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/base/number.h"

enum { ADDRESS_BYTES = 16, BITS_IN_BYTE = 8, V4_BITS = 32, V6_BITS = 128, V4_AT = 12 };

struct allow_entry {
    char *name;                     /* NULL for a network. */
    uint8_t network[ADDRESS_BYTES]; /* As IPv6; IPv4 is mapped. */
    unsigned bits;
    uint16_t port; /* 0 for any port. */
};

struct allowed {
    struct allow_entry *entries;
    size_t count;
    const uint16_t *own_ports;
    size_t own_port_count;
};

/* ---- addresses, all as IPv6 */

static void map_v4(const void *v4, uint8_t out[ADDRESS_BYTES])
{
    memset(out, 0, ADDRESS_BYTES);
    memset(out + V4_AT - 2, UINT8_MAX, 2);
    memcpy(out + V4_AT, v4, ADDRESS_BYTES - V4_AT);
}

/* Return false if the address is neither IPv4 nor IPv6. */
static bool to_v6(const struct sockaddr *address, uint8_t out[ADDRESS_BYTES], uint16_t *out_port)
{
    const struct sockaddr_in *v4 = (const void *)address;
    const struct sockaddr_in6 *v6 = (const void *)address;

    if (address->sa_family == AF_INET) {
        map_v4(&v4->sin_addr, out);
        *out_port = ntohs(v4->sin_port);
        return true;
    }
    if (address->sa_family != AF_INET6)
        return false;
    memcpy(out, &v6->sin6_addr, ADDRESS_BYTES);
    *out_port = ntohs(v6->sin6_port);
    return true;
}

static bool is_within(const uint8_t *address, const uint8_t *network, unsigned bits)
{
    unsigned whole = bits / BITS_IN_BYTE, rest = bits % BITS_IN_BYTE;

    if (memcmp(address, network, whole) != 0)
        return false;
    return rest == 0 || (address[whole] ^ network[whole]) >> (BITS_IN_BYTE - rest) == 0;
}

/* Match loopback, link-local and non-unicast addresses. 0.0.0.0 also reaches this machine. */
static bool is_special(const uint8_t *address)
{
    static const struct {
        uint8_t network[ADDRESS_BYTES];
        unsigned bits;
    } special[] = {
        {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127}, 104},
        {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 169, 254}, 112},
        {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0}, 104},
        {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 224}, 99}, /* Multicast and above. */
        {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, 96},            /* ::, ::1, and ::127.0.0.1. */
        {{0xfe, 0x80}, 10},
        {{0xff}, 8},
        {{0, 0x64, 0xff, 0x9b}, 32}, /* NAT64, which maps to IPv4. */
        {{0x20, 0x02}, 16},          /* 6to4, which maps to IPv4. */
    };

    for (size_t i = 0; i < sizeof special / sizeof *special; i++)
        if (is_within(address, special[i].network, special[i].bits))
            return true;
    return false;
}

/* ---- parsing */

/* Parse and remove ":PORT", unless the string is an IPv6 address. */
static bool parse_port(char *text, struct allow_entry *out)
{
    char *colon = strrchr(text, ':');
    unsigned port;

    if (!colon || (text[0] != '[' && strchr(text, ':') != colon) || strchr(colon, ']'))
        return true;
    if (!number_parse_u32(colon + 1, 1, UINT16_MAX, &port))
        return false;
    *colon = '\0';
    out->port = (uint16_t)port;
    return true;
}

/* Remove the brackets from "[fd00::]/8" and "[fd00::/8]". */
static void strip_brackets(char *text)
{
    char *to = text;

    for (; *text; text++)
        if (*text != '[' && *text != ']')
            *to++ = *text;
    *to = '\0';
}

/* Return false if the string is not an address. */
static bool read_network(char *text, struct allow_entry *out)
{
    char *slash = strchr(text, '/');
    struct in_addr v4;
    unsigned max_bits, bits;
    bool is_v4;

    if (slash)
        *slash = '\0';
    is_v4 = inet_pton(AF_INET, text, &v4) == 1;
    if (is_v4)
        map_v4(&v4, out->network);
    else if (inet_pton(AF_INET6, text, out->network) != 1)
        return false;
    max_bits = bits = is_v4 ? V4_BITS : V6_BITS;
    if (slash && !number_parse_u32(slash + 1, 0, max_bits, &bits))
        return false;
    out->bits = bits + V6_BITS - max_bits;
    return true;
}

static bool is_name(const char *text)
{
    if (strcmp(text, "*") == 0)
        return true;
    if (strncmp(text, "*.", 2) == 0)
        text += 2;
    if (!*text || *text == '.')
        return false;
    for (; *text; text++)
        if (!isalnum((unsigned char)*text) && *text != '-' && *text != '.' && *text != '_')
            return false;
    return true;
}

static bool parse_entry(const char *source, struct allow_entry *out)
{
    scope(text_free) char *text = mem_string(source);
    scope(text_free) char *name = NULL;

    if (!parse_port(text, out))
        return false;
    strip_brackets(text);
    name = mem_string(text);
    if (read_network(text, out))
        return true;
    if (!is_name(name))
        return false;
    out->name = steal(name);
    return true;
}

char *allowed_parse(const char *list, const uint16_t *own_ports, size_t own_port_count,
                    struct allowed **out)
{
    scope(allowed_free) struct allowed *allowed = mem_new(struct allowed);

    allowed->own_ports = own_ports;
    allowed->own_port_count = own_port_count;
    while (list && *list) {
        size_t len = strcspn(list, ",");
        scope(text_free) char *text = mem_format("%.*s", (int)len, list);
        struct allow_entry allow_entry = {0};

        if (!parse_entry(text, &allow_entry))
            return mem_format("\"%s\" is neither a host, such as hooks.example.com:443, nor a "
                              "network, such as 10.0.0.0/8",
                              text);
        allowed->entries =
            mem_resize(allowed->entries, allowed->count + 1, sizeof *allowed->entries);
        allowed->entries[allowed->count++] = allow_entry;
        list += len + (list[len] == ',');
    }
    *out = steal(allowed);
    return NULL;
}

void allowed_free(struct allowed *allowed)
{
    if (!allowed)
        return;
    for (size_t i = 0; i < allowed->count; i++)
        free(allowed->entries[i].name);
    free(allowed->entries);
    free(allowed);
}

/* ---- matching */

static bool name_matches(const char *pattern, const char *host)
{
    size_t len = strlen(host), end = strlen(pattern) - 1;

    if (*pattern != '*')
        return strcasecmp(pattern, host) == 0;
    return len > end && strcasecmp(host + len - end, pattern + 1) == 0;
}

static bool is_own_port(const struct allowed *allowed, uint16_t port)
{
    for (size_t i = 0; i < allowed->own_port_count; i++)
        if (allowed->own_ports[i] == port)
            return true;
    return false;
}

/* `at` is NULL if the host's address is unknown. */
static bool permits(const struct allowed *allowed, const char *host, const uint8_t *at,
                    uint16_t port)
{
    bool is_own = is_own_port(allowed, port), special = at && is_special(at);

    for (size_t i = 0; i < allowed->count; i++) {
        const struct allow_entry *allow_entry = &allowed->entries[i];

        if (allow_entry->port ? allow_entry->port != port : is_own)
            continue;
        if (allow_entry->name ? !special && name_matches(allow_entry->name, host)
                              : at && is_within(at, allow_entry->network, allow_entry->bits))
            return true;
    }
    return false;
}

bool allowed_permits(const struct allowed *allowed, const char *host,
                     const struct sockaddr *address)
{
    uint8_t at[ADDRESS_BYTES];
    uint16_t port;

    return to_v6(address, at, &port) && permits(allowed, host, at, port);
}

bool allowed_permits_unresolved(const struct allowed *allowed, const char *host, uint16_t port)
{
    uint8_t at[ADDRESS_BYTES];
    struct in_addr v4;
    bool is_v4 = inet_aton(host, &v4); /* Resolvers accept forms such as "127.1" too. */

    if (is_v4)
        map_v4(&v4, at);
    if (is_v4 || inet_pton(AF_INET6, host, at) == 1)
        return port > 0 && permits(allowed, host, at, port);
    return port > 0 && *host != '*' && is_name(host) && permits(allowed, host, NULL, port);
}
