#include <check.h>

#include "server/base/rng.h"
#include "server/manager/dispatch/sessions.h"
#include "tests/unit/cases.h"

enum { WORKERS = 6, ADDRESSES = 3 };

static const char *const addresses[ADDRESSES] = {"10.0.0.1", "10.0.0.2", ""};

/* Return a bit for each worker. */
static unsigned workers_at(const struct sessions *sessions, const char *address)
{
    unsigned found = 0;

    for (struct session *at = sessions_at_address(sessions, address); at; at = at->next_at_address)
        found |= 1u << at->worker_seq;
    return found;
}

TEST(workers_are_found_at_their_last_address_only)
{
    struct sessions sessions = {0};
    unsigned expected[ADDRESSES] = {0};
    struct rng rng;

    rng_seed(&rng, 1);
    for (int step = 0; step < 1000; step++) {
        uint64_t seq = 1 + rng_below(&rng, WORKERS), to = rng_below(&rng, ADDRESSES);

        sessions_set_address(&sessions, sessions_get(&sessions, seq), addresses[to]);
        for (size_t i = 0; i < ADDRESSES; i++) {
            expected[i] = i == to ? expected[i] | 1u << seq : expected[i] & ~(1u << seq);
            ck_assert_uint_eq(workers_at(&sessions, addresses[i]), expected[i]);
        }
    }
    sessions_clear(&sessions);
    ck_assert_ptr_null(sessions_at_address(&sessions, addresses[0]));
}
