/* Tests the allowlist of notification destinations. No connections are made. */
#include <arpa/inet.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/manager/outgoing/allowed.h"
#include "tests/unit/cases.h"

static const uint16_t own[] = {4510, 4511};

static struct sockaddr_storage address_of(const char *text, uint16_t port)
{
    struct sockaddr_storage out = {0};
    struct sockaddr_in *v4 = (void *)&out;
    struct sockaddr_in6 *v6 = (void *)&out;

    if (inet_pton(AF_INET, text, &v4->sin_addr) == 1) {
        v4->sin_family = AF_INET;
        v4->sin_port = htons(port);
    } else {
        ck_assert_int_eq(inet_pton(AF_INET6, text, &v6->sin6_addr), 1);
        v6->sin6_family = AF_INET6;
        v6->sin6_port = htons(port);
    }
    return out;
}

static const struct row {
    const char *list, *host, *address;
    uint16_t port;
    bool is_allowed;
} rows[] = {
    {NULL, "a.example", "192.0.2.1", 443, false},
    {"a.example", "a.example", "192.0.2.1", 443, true},
    {"a.example", "A.Example", "192.0.2.1", 443, true},
    {"a.example:443", "a.example", "192.0.2.1", 80, false},
    {"a.example", "b.a.example", "192.0.2.1", 443, false},
    {"*.a.example", "b.a.example", "192.0.2.1", 443, true},
    {"*.a.example", "xa.example", "192.0.2.1", 443, false},
    {"*", "b.example", "2001:db8::1", 443, true},
    /* A host name never allows a special address, whoever controls the name. */
    {"*", "a.example", "127.0.0.1", 80, false},
    {"a.example", "a.example", "169.254.1.1", 80, false},
    {"a.example", "a.example", "0.0.0.0", 80, false},
    {"a.example", "a.example", "::1", 80, false},
    {"a.example", "a.example", "::ffff:127.0.0.1", 80, false},
    {"a.example", "a.example", "64:ff9b::7f00:1", 80, false},
    {"a.example", "a.example", "fe80::1", 80, false},
    {"localhost", "localhost", "127.0.0.1", 80, false},
    /* Networks match exactly the addresses they contain. */
    {"127.0.0.0/8", "a.example", "127.1.2.3", 8080, true},
    {"127.0.0.0/8", "a.example", "::ffff:127.1.2.3", 8080, true},
    {"127.0.0.0/8", "a.example", "::1", 8080, false},
    {"[::1]", "a.example", "::1", 8080, true},
    {"[::1]:8080", "a.example", "::1", 8081, false},
    {"10.0.0.0/9", "a.example", "10.127.0.1", 80, true},
    {"10.0.0.0/9", "a.example", "10.128.0.1", 80, false},
    {"b.example,10.1.2.3", "a.example", "10.1.2.3", 80, true},
    {"[fd00::]/8", "a.example", "fd12::1", 80, true},
    /* The cluster's own ports. */
    {"10.0.0.0/8", "a.example", "10.1.2.3", 4510, false},
    {"*", "a.example", "192.0.2.1", 4511, false},
    {"10.1.2.3:4510", "a.example", "10.1.2.3", 4510, true},
};

TEST(an_address_is_allowed_by_what_names_it, .rows = ROWS(rows))
{
    const struct row *row = &rows[_i];
    struct sockaddr_storage at = address_of(row->address, row->port);
    scope(allowed_free) struct allowed *allowed = NULL;
    scope(text_free) char *why = allowed_parse(row->list, own, 2, &allowed);

    ck_assert_msg(!why, "%s", why);
    ck_assert_msg(allowed_permits(allowed, row->host, (const struct sockaddr *)&at) ==
                      row->is_allowed,
                  "%s: %s at %s:%u", row->list, row->host, row->address, row->port);
}

static const char *const malformed[] = {",",           "a b",         "10.0.0.0/33",
                                        "a.example:0", "a.example:x", "http://a.example",
                                        "*a.example",  "10.0.0.0/x"};

TEST(a_malformed_list_is_refused, .rows = ROWS(malformed))
{
    struct allowed *allowed = NULL;
    scope(text_free) char *why = allowed_parse(malformed[_i], own, 2, &allowed);

    ck_assert_msg(why && !allowed, "%s is taken", malformed[_i]);
}

static const struct {
    const char *list, *host;
    uint16_t port;
    bool is_allowed;
} unresolved[] = {
    {"*.example", "a.example", 443, true},
    {"a.example:443", "a.example", 80, false},
    {"0.0.0.0/0", "a.example", 443, false},
    {"192.0.2.0/24", "192.0.2.1", 443, true},
    {"*", "a.example", 4510, false},
    {"*", "a.example", 0, false},
    {"*", "127.1", 80, false},
    {"*", "::ffff:127.0.0.1", 80, false},
    {"*", "%31%32%37.1", 80, false},
};

TEST(a_proxy_gets_only_what_is_allowed_as_it_is_written, .rows = ROWS(unresolved))
{
    scope(allowed_free) struct allowed *allowed = NULL;

    ck_assert_ptr_null(allowed_parse(unresolved[_i].list, own, 2, &allowed));
    ck_assert_int_eq(allowed_permits_unresolved(allowed, unresolved[_i].host, unresolved[_i].port),
                     unresolved[_i].is_allowed);
}
