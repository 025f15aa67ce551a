#include <string.h>

#include "server/model/balancing/node_addresses.h"
#include "tests/unit/cases.h"

static const struct {
    const char *text;
    uint32_t place;
    const char *address; /* NULL if the string is invalid. */
} cases[] = {
    {"10.0.0.5", 0, "10.0.0.5"},
    {"10.0.0.5", 7, "10.0.0.5"},
    {"10.0.0.5,10.0.0.8-10.0.0.12", 0, "10.0.0.5"},
    {"10.0.0.5,10.0.0.8-10.0.0.12", 1, "10.0.0.8"},
    {"10.0.0.5,10.0.0.8-10.0.0.12", 5, "10.0.0.12"},
    {"10.0.0.5,10.0.0.8-10.0.0.12", 6, "10.0.0.5"},
    {"10.0.0.255-10.0.1.1", 1, "10.0.1.0"},
    {"10.0.0.5,10.0.0.5", 1, "10.0.0.5"},
    {"255.255.255.255", 0, "255.255.255.255"},
    {"10.0.0.5+10.0.0.100", 1, "10.0.0.5"},
    {"10.0.0.5-10.0.0.6+10.0.0.100", 1, "10.0.0.6"},
    {"", 0, NULL},
    {"10.0.0.5+", 0, NULL},
    {"+10.0.0.5", 0, NULL},
    {"10.0.0.5+10.0.0.6,10.0.0.7", 0, NULL},
    {"10.0.0.5+10.0.0.6+10.0.0.7", 0, NULL},
    {",", 0, NULL},
    {"10.0.0.5,", 0, NULL},
    {"10.0.0.5-", 0, NULL},
    {"10.0.0.5 ", 0, NULL},
    {"10.0.0.9-10.0.0.8", 0, NULL},
    {"10.0.0.1-10.0.0.2-10.0.0.3", 0, NULL},
    {"0.0.0.0-255.255.255.255", 0, NULL},
    {"10.0.0.0-10.0.4.0", 0, NULL},
    {"fd00::1", 0, NULL},
    {"web.example", 0, NULL},
};

TEST(a_place_has_an_address, .rows = ROWS(cases))
{
    char address[NODE_ADDRESS_CHARS + 1] = "";
    bool is_valid = node_address_at(cases[_i].text, cases[_i].place, address);

    ck_assert_int_eq(is_valid, cases[_i].address != NULL);
    ck_assert_int_eq(node_addresses_are_valid(cases[_i].text), is_valid);
    ck_assert_str_eq(address, is_valid ? cases[_i].address : "");
}

TEST(one_address_may_be_shared)
{
    char address[NODE_ADDRESS_CHARS + 1];

    ck_assert(!node_address_shared("10.0.0.5", address));
    ck_assert(!node_address_shared("10.0.0.5+", address));
    ck_assert(node_address_shared("10.0.0.5,10.0.0.7+127.0.0.1", address));
    ck_assert_str_eq(address, "127.0.0.1");
}

static const struct {
    const char *text, *first;
    uint32_t place;
    const char *address; /* NULL if there is no counterpart. */
} counterparts[] = {
    {"10.0.0.5", "2001:DB8:0::5", 7, "2001:db8::5"},
    {"10.0.0.5,10.0.0.8-10.0.0.9+10.0.0.100", "2001:db8::ffff", 2, "2001:db8::1:1"},
    {"10.0.0.5,10.0.0.8-10.0.0.9+10.0.0.100", "2001:db8::ffff", 3, "2001:db8::ffff"},
    {"10.0.0.5", NULL, 0, NULL},
    {NULL, "2001:db8::5", 0, NULL},
    {"10.0.0.5", "10.0.0.6", 0, NULL},
    {"10.0.0.5", "::", 0, NULL},
    {"10.0.0.5", "::ffff:10.0.0.6", 0, NULL},
    {"10.0.0.5", "fe80::5", 0, NULL},
    {"10.0.0.5", "ff02::1", 0, NULL},
};

TEST(each_address_has_an_ipv6_counterpart, .rows = ROWS(counterparts))
{
    const char *expected = counterparts[_i].address;
    char address[NODE_IPV6_CHARS + 1] = "";

    ck_assert_int_eq(node_ipv6_at(counterparts[_i].text, counterparts[_i].first,
                                  counterparts[_i].place, address),
                     expected != NULL);
    ck_assert_str_eq(address, expected ? expected : "");
}

TEST(no_text_has_no_address)
{
    char address[NODE_ADDRESS_CHARS + 1];

    ck_assert(!node_addresses_are_valid(NULL));
    ck_assert(!node_address_at(NULL, 0, address));
    ck_assert(!node_address_shared(NULL, address));
}
