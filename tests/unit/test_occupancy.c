/* Tests which connection a full listener closes. */
#include <ctype.h>
#include <string.h>

#include "server/net/address.h"
#include "server/net/occupancy.h"
#include "tests/unit/cases.h"

/* c and d share a network, and e is a in its mapped form. */
static const char *const addresses[] = {"192.0.2.1:1", "192.0.2.2:1", "[2001:db8::1]:1",
                                        "[2001:db8::2]:1", "[::ffff:192.0.2.1]:1"};

static const struct {
    const char *why;
    const char *arrivals; /* A letter for each address; a capital if the connection is busy. */
    size_t evicted;
} choices[] = {
    {"the oldest of the largest, not of all", "baac", 1},
    {"another's, if it has as many", "baab", 1},
    {"idle before busy", "AAaab", 2},
    {"a busy one for a smaller client", "bAAAb", 1},
    {"no busy one for an equal client", "AABB", 3},
    {"no busy one for its own client", "bAAa", 3},
    {"its own idle one", "bAaa", 2},
    {"an IPv6 network is one client", "acdb", 1},
    {"a mapped address is the same client", "caeb", 1},
};

TEST(the_client_with_most_connections_loses_one, .rows = ROWS(choices))
{
    const size_t count = strlen(choices[_i].arrivals);
    struct occupant occupants[8] = {0}, *evicted;
    struct occupancy occupancy;

    occupancy_init(&occupancy);
    for (size_t i = 0; i < count; i++) {
        const char letter = choices[_i].arrivals[i];
        struct sockaddr_storage from;

        ck_assert_int_eq(address_parse(addresses[tolower(letter) - 'a'], &from, NULL), 0);
        occupants[i].is_idle = islower(letter);
        occupancy_add(&occupancy, &occupants[i], &from);
    }
    evicted = occupancy_evict(&occupancy, &occupants[count - 1]);
    ck_assert_msg(evicted == &occupants[choices[_i].evicted], "%s: %td", choices[_i].why,
                  evicted - occupants);
    ck_assert_uint_eq(occupancy.count, count - 1);
    for (size_t i = 0; i < count; i++)
        occupancy_remove(&occupants[i]);
    ck_assert_uint_eq(occupancy.count, 0);
}
