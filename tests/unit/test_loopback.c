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

static const struct {
    const char *hosts;
    uint32_t member;
    const char *address; /* NULL: it gets a random one. */
} members[] = {
    {"127.130.0.1 127.130.0.2", 1, "127.130.0.2"},
    {"127.130.0.1", 256, "127.130.1.1"},
    {"127.255.255.254", 1, NULL},
    {"127.130.0.1", UINT32_MAX, NULL},
    {"127.1.1.1", 0, NULL},
    {"db-0 db-1", 0, NULL},
    {"", 0, NULL},
    {NULL, 0, NULL},
};

TEST(a_member_has_a_lasting_address_in_the_range_of_tasks, .rows = ROWS(members))
{
    Ecs__KeyValuePair variable = {.name = (char *)LOOPBACK_MEMBERS_VARIABLE,
                                  .value = (char *)members[_i].hosts};
    Ecs__KeyValuePair *variables = &variable;
    Ecs__ContainerDefinition container = {.n_environment = 1, .environment = &variables};
    Ecs__ContainerDefinition *containers = &container;
    Ecs__RegisterTaskDefinitionRequest definition = {.n_container_definitions = 1,
                                                     .container_definitions = &containers};
    char address[INET_ADDRSTRLEN];
    bool has_one = loopback_of_member(&definition, members[_i].member, address);

    ck_assert_pstr_eq(has_one ? address : NULL, members[_i].address);
}
