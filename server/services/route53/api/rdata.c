#include "server/services/route53/api/rdata.h"

#include <arpa/inet.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/services/route53/api/names.h"

/* Fields: 1, 2 and 4 are numbers of that many bytes; a and A are IPv4 and IPv6 addresses; n is a
 * name; w is a word and S a list of quoted strings, each with its length; q is a quoted string
 * without its length. */
static const struct rdata_type types[] = {
    {"A", 1, "a", "192.0.2.1"},
    {"AAAA", 28, "A", "2001:db8::1"},
    {"CAA", 257, "1wq", "0 issue \"ca.example.net\""},
    {"CNAME", 5, "n", "www.example.org"},
    {"MX", 15, "2n", "10 mail.example.org"},
    {"NS", 2, "n", "ns.example.org"},
    {"PTR", 12, "n", "www.example.org"},
    {"SOA", 6, "nn44444", "ns.example.org hostmaster.example.org 1 7200 900 1209600 60"},
    {"SPF", 99, "S", "\"v=spf1 -all\""},
    {"SRV", 33, "222n", "1 10 5060 sip.example.org"},
    {"TXT", 16, "S", "\"quoted strings\" \"of up to 255 bytes\""},
};

const struct rdata_type *rdata_type_named(const char *name)
{
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (text_equals(name, types[i].name))
            return &types[i];
    return NULL;
}

static void put_byte(uint64_t value, struct buffer *out)
{
    buffer_append(out, &(uint8_t){(uint8_t)value}, 1);
}

static bool put_counted(const void *base, size_t len, struct buffer *out)
{
    put_byte(len, out);
    buffer_append(out, base, len);
    return len <= UINT8_MAX;
}

static bool put_number(const char *word, unsigned bytes, struct buffer *out)
{
    uint64_t number;

    if (!number_parse(word, 0, (UINT64_C(1) << 8 * bytes) - 1, &number))
        return false;
    while (bytes-- > 0)
        put_byte(number >> 8 * bytes, out);
    return true;
}

static bool put_name(const char *word, struct buffer *out)
{
    scope(text_free) char *name = domain_canonical(word);

    for (const char *label = name; label && *label; label = domain_parent(label))
        put_counted(label, strcspn(label, "."), out);
    put_byte(0, out);
    return text_equals(word, ".") || domain_is_valid(name);
}

/* ---- fields. These functions return what follows the field, or NULL if it is invalid. */

static const char *read_word(char field, const char *at, struct buffer *out)
{
    size_t len = strcspn(at, " ");
    scope(text_free) char *word = mem_format("%.*s", (int)len, at);
    bool is_valid;

    if (field == 'a')
        is_valid = inet_pton(AF_INET, word, buffer_extend(out, sizeof(struct in_addr))) == 1;
    else if (field == 'A')
        is_valid = inet_pton(AF_INET6, word, buffer_extend(out, sizeof(struct in6_addr))) == 1;
    else if (field == 'n')
        is_valid = put_name(word, out);
    else if (field == 'w')
        is_valid = len == strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789") &&
                   put_counted(word, len, out);
    else
        is_valid = put_number(word, (unsigned)(field - '0'), out);
    return is_valid ? at + len : NULL;
}

/* Unlike in zone files, numeric escapes are octal. */
static const char *read_quoted(const char *at, struct buffer *out)
{
    if (*at++ != '"')
        return NULL;
    for (; *at && *at != '"'; at++) {
        if (*at == '\\' && at[1] <= '3' && strspn(at + 1, "01234567") >= 3) {
            put_byte((uint8_t)((at[1] - '0') << 6 | (at[2] - '0') << 3 | (at[3] - '0')), out);
            at += 3;
        } else {
            at += *at == '\\' && at[1];
            put_byte((uint8_t)*at, out);
        }
    }
    return *at ? at + 1 : NULL;
}

static const char *read_strings(const char *at, struct buffer *out)
{
    do {
        scope(buffer_fini) struct buffer string = {0};

        at = read_quoted(at, &string);
        if (!at || !put_counted(string.base, string.len, out))
            return NULL;
        at += strspn(at, " ");
    } while (*at);
    return at;
}

bool rdata_encode(const struct rdata_type *type, const char *value, struct buffer *out)
{
    const char *at = value;

    for (const char *field = type->fields; *field && at; field++) {
        at += strspn(at, " ");
        if (*field == 'S')
            at = read_strings(at, out);
        else if (*field == 'q')
            at = read_quoted(at, out);
        else
            at = read_word(*field, at, out);
    }
    return at && !*at;
}
