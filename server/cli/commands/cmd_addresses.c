/* `cais addresses`: floating addresses. */
#include <stdio.h>

#include "proto/limits/addresses.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"

static int add_main(int argc, char **argv)
{
    bool has_api = false;
    const char *router_id = NULL;
    const struct flag flags[] = {
        {"api", NULL, "also serve the API, the console, the registry and DNS at it",
         FLAG_AT(&has_api)},
        {"router-id", "N",
         "its VRRP router id, which no other device on the network may use [its last byte]",
         FLAG_AT(&router_id)},
    };
    struct operate operate = {.own = flags, .own_count = sizeof flags / sizeof *flags};
    uint64_t id = 0;
    json_t *request;

    operate_parse(argc, argv, OPERATE_JSON, "ADDRESS",
                  "Serve all load balancers at an unused IPv4 address of the nodes' network. One "
                  "node holds it at a time, and another takes it when that one fails. For an "
                  "address that exists, this sets or clears --api.",
                  &operate);
    if (router_id && !number_parse(router_id, 1, LIMIT_ROUTER_ID, &id)) {
        fprintf(stderr, "%s: --router-id must be from 1 to %u\n", argv[0], LIMIT_ROUTER_ID);
        operate_fini(&operate);
        return EXIT_USAGE;
    }
    request = json_pack("{s:o,s:b}", "address", reply_string(operate.names[0]), "api", has_api);
    if (router_id)
        json_object_set_new(request, "routerId", json_integer((json_int_t)id));
    return operate_finish(&operate, operate_request(argv[0], &operate, "AddAddress", request),
                          operate.names[0], "is added: `cais addresses list` shows who holds it");
}

static int remove_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, "ADDRESS",
                  "Remove a floating address. Each node releases it as soon as it is in contact "
                  "with the leader.",
                  &operate);
    response = operate_request(argv[0], &operate, "RemoveAddress",
                               json_pack("{s:o}", "address", reply_string(operate.names[0])));
    return operate_finish(&operate, response, operate.names[0], "is removed");
}

/* Return why a node is in its state, or NULL. */
static const char *note_of(const json_t *node)
{
    if (!node)
        return "no worker has --balancer";
    return text_equals(reply_text(node, "state"), "unknown")
               ? "no recent report: it is down or cut off"
               : reply_text(node, "problem");
}

static void print_addresses(const json_t *addresses)
{
    scope(table_free) struct table *table =
        table_new("ADDRESS", "API", "ROUTER ID", "NODE", "ZONE", "STATE", "NOTE", NULL);
    const json_t *address;
    size_t i;

    json_array_foreach(addresses, i, address)
    {
        const json_t *nodes = json_object_get(address, "nodes");

        for (size_t j = 0; j == 0 || j < json_array_size(nodes); j++) {
            const json_t *node = json_array_get(nodes, j);

            table_add(table, reply_text(address, "address"));
            table_add(table, json_is_true(json_object_get(address, "api")) ? "yes" : "no");
            table_add_number(table, reply_number(address, "routerId"));
            table_add(table, reply_text(node, "worker"));
            table_add(table, reply_text(node, "zone"));
            table_add(table, reply_text(node, "state"));
            table_add(table, note_of(node));
        }
    }
    table_print(table, stdout);
}

static int list_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, NULL,
                  "List the floating addresses, with what each node has just reported about them.",
                  &operate);
    response = operate_request(argv[0], &operate, "ListAddresses", json_object());
    if (response && operate.json)
        reply_print(response);
    else if (response)
        print_addresses(json_object_get(response, "addresses"));
    operate_fini(&operate);
    json_decref(response);
    return response ? EXIT_DONE : EXIT_FAILED;
}

int addresses_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"add", "ADDRESS [--api]", "add an address that moves between machines", add_main},
        {"list", NULL, "show which machine holds each address", list_main},
        {"remove", "ADDRESS", "remove an address", remove_main},
    };

    return cli_dispatch("cais addresses",
                        "Manage floating addresses, which stay reachable when a machine fails.",
                        commands, sizeof commands / sizeof *commands, argc, argv);
}
