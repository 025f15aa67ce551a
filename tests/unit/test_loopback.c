/* Tests that process tasks get their own loopback address, so that they can use the same port, as
 * containers can. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "server/worker/network/loopback.h"
#include "tests/unit/cases.h"

TEST(workers_at_loopback_addresses_can)
{
    ck_assert(loopback_contains("127.1.2.1"));
    ck_assert(!loopback_contains("10.0.0.1"));
    ck_assert(!loopback_contains("::1"));
}

TEST(each_task_has_another_where_no_worker_is)
{
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    char one[INET_ADDRSTRLEN], other[INET_ADDRSTRLEN];
    State__NetworkInterface *interface;
    struct rng rng;

    rng_seed(&rng, 1);
    loopback_choose(&rng, &definition, one);
    loopback_choose(&rng, &definition, other);
    ck_assert_str_ne(one, other);
    ck_assert_int_eq(strncmp(one, "127.", 4), 0);
    ck_assert_int_ge(strtol(one + 4, NULL, 10), 128);
    interface = loopback_interface("127.130.2.255");
    ck_assert_str_eq(interface->address, "127.130.2.255");
    ck_assert_str_eq(interface->mac, "0a:58:7f:82:02:ff");
    state__network_interface__free_unpacked(interface, NULL);
}
