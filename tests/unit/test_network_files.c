/* Tests what a container definition adds to its hosts and resolv.conf files. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/worker/network/network.h"
#include "tests/unit/cases.h"
#include "tests/unit/worker_bench.h"

static const char definition[] =
    "{'name':'a','dnsServers':['192.0.2.1','192.0.2.2'],'dnsSearchDomains':['a.local','b.local'],"
    "'extraHosts':[{'hostname':'db','ipAddress':'192.0.2.3'}]}";

TEST(hosts_and_name_servers_of_a_definition_are_in_its_files)
{
    Supervise__Network network = SUPERVISE__NETWORK__INIT;
    Ecs__ContainerDefinition *container = (Ecs__ContainerDefinition *)bench_message(
        &ecs__container_definition__descriptor, definition);
    char *hosts, *servers;

    network.mode = ECS__NETWORK_MODE__VALUE__bridge;
    network.task_id = "00000000000000000000000000000001";
    hosts = network_hosts(&network, container);
    servers = network_resolv_conf(&network, container);
    ck_assert_msg(strstr(hosts, "\n192.0.2.3 db\n") != NULL, "%s", hosts);
    ck_assert_str_eq(servers, "nameserver 192.0.2.1\nnameserver 192.0.2.2\n"
                              "search a.local b.local\n");
    free(hosts);
    free(servers);
    message_free(&container->base);
}

TEST(only_a_task_of_the_service_has_its_container_names, .rows = 2)
{
    Ecs__ContainerDefinition *container = (Ecs__ContainerDefinition *)bench_message(
        &ecs__container_definition__descriptor, "{'name':'a','hostname':'one','extraHosts':[{'"
                                                "hostname':'two','ipAddress':'host-gateway'}]}");
    State__NetworkInterface interface = {.address = "10.64.5.7", .ipv6_address = ""};
    Supervise__ContainerNetwork own = {.name = "a", .interface = &interface};
    const Supervise__Network network = {.mode = ECS__NETWORK_MODE__VALUE__awsvpc,
                                        .member_name = "",
                                        .n_containers = 1,
                                        .containers = (Supervise__ContainerNetwork *[]){&own},
                                        .n_container_names = 3,
                                        .container_names = (char *[]){"one", "two", "three"},
                                        .is_of_service = _i};
    char *hosts = network_hosts(&network, container);

    ck_assert_str_eq(strstr(hosts, "10.64."), _i ? "10.64.5.7 one\n10.64.4.1 two\n10.64.5.7 three\n"
                                                 : "10.64.5.7 one\n10.64.4.1 two\n");
    free(hosts);
    message_free(&container->base);
}

TEST(a_member_has_its_name_in_every_network_mode)
{
    static const Ecs__NetworkMode__Value modes[] = {
        ECS__NETWORK_MODE__VALUE__bridge, ECS__NETWORK_MODE__VALUE__awsvpc,
        ECS__NETWORK_MODE__VALUE__host, ECS__NETWORK_MODE__VALUE__none};
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Supervise__Network network = SUPERVISE__NETWORK__INIT;

    network.member_name = "db-2";
    for (int i = 0; i < ROWS(modes); i++) {
        char *name, *hosts;

        network.mode = modes[i];
        name = network_hostname(&network, &container);
        hosts = network_hosts(&network, &container);
        ck_assert_str_eq(name, "db-2");
        ck_assert_msg(strstr(hosts, "\n127.0.1.1 db-2\n") != NULL, "%s", hosts);
        free(name);
        free(hosts);
    }
}
