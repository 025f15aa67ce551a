#include "server/policy/operand.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/base64.h"
#include "server/base/timestamp.h"

enum {
    DECIMAL = 10,
    V4_PREFIX = 96, /* Prefix length of ::ffff:0:0/96. */
    V6_BITS = 128,
};

/* ---- parsers for each type of value, from a policy or a request; each returns false on failure */

/* Accepts -12, 1.5 and 1e3, but not 0x10 or inf. */
static bool read_number(const char *text, double *out)
{
    char *end;

    if (text[strspn(text, "0123456789+-.eE")] || !isdigit((unsigned char)text[*text == '-']))
        return false;
    *out = strtod(text, &end);
    return !*end && isfinite(*out);
}

/* Accepts ISO 8601 at any precision from a year to a fraction of a second, or seconds since 1970.
 * Four digits are a year. */
static bool read_time(const char *text, int64_t *out_ms)
{
    static const char rest[] = "0000-01-01T00:00:00Z";
    static const size_t dates[] = {4, 7, 10};                    /* YYYY, YYYY-MM, YYYY-MM-DD */
    static const size_t minutes = sizeof "0000-01-01T00:00" - 1; /* A zone follows. */
    size_t len = strlen(text);
    char whole[40];

    for (size_t i = 0; i < sizeof dates / sizeof dates[0]; i++)
        if (len == dates[i] && strspn(text, "0123456789") == 4) {
            snprintf(whole, sizeof whole, "%s%s", text, rest + len);
            return timestamp_read(whole, out_ms);
        }
    if (len > minutes && len < sizeof whole - 3 && text[10] == 'T' && text[minutes] != ':') {
        snprintf(whole, sizeof whole, "%.*s:00%s", (int)minutes, text, text + minutes);
        return timestamp_read(whole, out_ms);
    }
    return timestamp_read(text, out_ms);
}

static bool read_bool(const char *text, bool *out)
{
    *out = strcasecmp(text, "true") == 0;
    return *out || strcasecmp(text, "false") == 0;
}

static bool read_address(const char *text, struct network *out)
{
    static const uint8_t v4[] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

    out->prefix = V6_BITS;
    if (inet_pton(AF_INET6, text, out->address) == 1)
        return true;
    memcpy(out->address, v4, sizeof v4);
    return inet_pton(AF_INET, text, out->address + sizeof v4) == 1;
}

/* Accepts an address, or a range in CIDR form. */
static bool read_network(const char *text, struct network *out)
{
    const char *slash = strchr(text, '/');
    size_t len = slash ? (size_t)(slash - text) : strlen(text);
    char address[INET6_ADDRSTRLEN];
    unsigned long before;
    char *end;

    if (len >= sizeof address)
        return false;
    memcpy(address, text, len);
    address[len] = '\0';
    if (!read_address(address, out))
        return false;
    if (!slash)
        return true;
    before = strchr(address, ':') ? 0 : V4_PREFIX;
    out->prefix = (unsigned)(before + strtoul(slash + 1, &end, DECIMAL));
    return isdigit((unsigned char)slash[1]) && !*end && end - slash <= 4 && out->prefix <= V6_BITS;
}

/* ---- a policy's values */

static bool parse_binary(const char *text, struct arena *arena, union operand *out)
{
    scope(buffer_fini) struct buffer binary = {0}, again = {0};
    const char *error;

    if (!base64_read(text, &binary))
        return false;
    base64_append((struct bytes){binary.base, binary.len}, &again);
    return glob_parse(buffer_text(&again), 0, arena, &out->glob, &error);
}

static bool parse_arn(const char *text, unsigned syntax, struct arena *arena, union operand *out,
                      const char **out_error)
{
    if (strcmp(text, "*") == 0)
        text = "*:*:*:*:*:*";
    if (!glob_parse(text, syntax, arena, &out->glob, out_error))
        return false;
    *out_error = "an ARN must have six parts, separated by colons";
    return glob_arn_resource(&out->glob) > 0;
}

bool operand_parse(enum operand_type type, const char *text, bool has_variables,
                   struct arena *arena, union operand *out, const char **out_error)
{
    unsigned variables = has_variables ? GLOB_VARIABLES : 0;

    switch (type) {
    case OPERAND_TEXT:
        return glob_parse(text, variables, arena, &out->glob, out_error);
    case OPERAND_CASELESS:
        return glob_parse(text, variables | GLOB_CASELESS, arena, &out->glob, out_error);
    case OPERAND_PATTERN:
        return glob_parse(text, variables | GLOB_WILDCARDS, arena, &out->glob, out_error);
    case OPERAND_ARN:
        return parse_arn(text, variables | GLOB_WILDCARDS, arena, out, out_error);
    case OPERAND_NUMBER:
        *out_error = "a number was expected";
        return read_number(text, &out->number);
    case OPERAND_TIME:
        *out_error = "a time was expected, like 2026-12-24T08:00:00Z";
        return read_time(text, &out->ms);
    case OPERAND_BOOL:
        *out_error = "true or false was expected";
        return read_bool(text, &out->boolean);
    case OPERAND_BINARY:
        *out_error = "base64 was expected";
        return parse_binary(text, arena, out);
    case OPERAND_NETWORK:
        *out_error = "an address or a range was expected, like 203.0.113.0/24";
        return read_network(text, &out->network);
    }
    return false;
}

/* ---- comparing */

/* `order` is negative, zero or positive if the request's value is less than, equal to or greater
 * than the policy's. */
static bool relation_holds(enum relation relation, int order)
{
    switch (relation) {
    case EQUAL:
        return order == 0;
    case LESS:
        return order < 0;
    case LESS_OR_EQUAL:
        return order <= 0;
    case GREATER:
        return order > 0;
    case GREATER_OR_EQUAL:
        return order >= 0;
    }
    return false;
}

static bool is_v4(const struct network *network)
{
    static const struct network v4 = {.address = {[10] = 0xff, [11] = 0xff}};

    return network->prefix >= V4_PREFIX && memcmp(network->address, v4.address, 12) == 0;
}

static bool network_has(const struct network *network, const struct network *address)
{
    size_t bytes = network->prefix / 8;
    unsigned bits = network->prefix % 8;

    if (is_v4(network) != is_v4(address) || memcmp(network->address, address->address, bytes) != 0)
        return false;
    return bits == 0 || (network->address[bytes] ^ address->address[bytes]) >> (8 - bits) == 0;
}

bool operand_matches(enum operand_type type, enum relation relation, const union operand *operand,
                     const char *value, const struct policy_request *request)
{
    struct bytes text = {value, strlen(value)};
    struct network address;
    double number;
    int64_t ms;
    bool boolean;

    switch (type) {
    case OPERAND_TEXT:
    case OPERAND_CASELESS:
    case OPERAND_PATTERN:
    case OPERAND_BINARY:
        return glob_match(&operand->glob, text, request);
    case OPERAND_ARN:
        return glob_match_arn(&operand->glob, text, request);
    case OPERAND_NUMBER:
        return read_number(value, &number) &&
               relation_holds(relation, (number > operand->number) - (number < operand->number));
    case OPERAND_TIME:
        return read_time(value, &ms) &&
               relation_holds(relation, (ms > operand->ms) - (ms < operand->ms));
    case OPERAND_BOOL:
        return read_bool(value, &boolean) && boolean == operand->boolean;
    case OPERAND_NETWORK:
        return read_address(value, &address) && network_has(&operand->network, &address);
    }
    return false;
}
