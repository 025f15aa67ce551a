/* Tests where a virtual address leads, and which flows to it are kept. */
#include <string.h>

#include "server/base/mem.h"
#include "server/model/network/virtual_address.h"
#include "server/worker/network/virtual/virtual_rules.h"
#include "tests/unit/cases.h"

#define ADDRESS (VIRTUAL_FIRST + 7)

enum { READY = 1, STANDBY, EXCLUDED, STARTING, GONE };

static const struct {
    const char *why;
    bool has_ready;
    uint32_t own; /* The client, if it is a task of the service. */
    struct virtual_flow flow;
    bool is_stale;
} rows[] = {
    {"a ready task keeps its flows", true, 0, {ADDRESS, READY, false, false}, false},
    {"a standby serves alone", false, 0, {ADDRESS, STANDBY, false, false}, false},
    {"a standby yields to a ready task", true, 0, {ADDRESS, STANDBY, false, false}, true},
    {"but keeps its connections", true, 0, {ADDRESS, STANDBY, true, true}, false},
    {"if it has answered them", true, 0, {ADDRESS, STANDBY, true, false}, true},
    {"datagrams leave a stopping task", false, 0, {ADDRESS, EXCLUDED, false, false}, true},
    {"its connections drain", true, 0, {ADDRESS, EXCLUDED, true, true}, false},
    {"also in their handshake", true, 0, {ADDRESS, EXCLUDED, true, false}, false},
    {"until it has stopped", true, 0, {ADDRESS, GONE, true, true}, true},
    {"a starting task reaches itself", true, STARTING, {ADDRESS, STARTING, false, false}, false},
    {"and not its predecessor", true, STARTING, {ADDRESS, READY, false, false}, true},
    {"a flow from before the rules", true, 0, {ADDRESS, ADDRESS, false, false}, true},
    {"a deleted service", true, 0, {ADDRESS + 1, READY, true, true}, true},
    {"a direct call", true, 0, {GONE, GONE, false, false}, false},
};

TEST(flows_stay_only_with_tasks_that_may_have_them)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        Network__VirtualService service = {.address = ADDRESS,
                                           .ready = &(uint32_t){READY},
                                           .n_ready = rows[i].has_ready,
                                           .standby = &(uint32_t){STANDBY},
                                           .n_standby = 1,
                                           .excluded = &(uint32_t){EXCLUDED},
                                           .n_excluded = 1};
        Network__VirtualService *services[] = {&service};
        const Network__Layout layout = {.virtual_services = services, .n_virtual_services = 1};
        const struct virtual_client client = {&layout, rows[i].own ? ADDRESS : 0,
                                              .task_address = rows[i].own};

        ck_assert_msg(virtual_flow_is_stale(&client, &rows[i].flow) == rows[i].is_stale, "%s",
                      rows[i].why);
    }
}

enum { FIRST = 0x0a400002, SECOND = 0x0a400402, SPARE = 0x0a400802 }; /* On three machines. */

static const struct {
    size_t silent_count;
    const char *translations;
    bool first_gets_flows;
} silences[] = {
    {0, "{\n244.0.0.7 . 0 : 10.64.0.2,\n244.0.0.7 . 1 : 10.64.4.2,\n}", true},
    {1, "{\n244.0.0.7 . 0 : 10.64.4.2,\n}", false},
    {2, "{\n244.0.0.7 . 0 : 10.64.8.2,\n}", false},
    {3, "{\n244.0.0.7 . 0 : 10.64.0.2,\n244.0.0.7 . 1 : 10.64.4.2,\n}", true},
};

TEST(a_silent_machine_keeps_only_the_connections_that_it_has_answered, .rows = ROWS(silences))
{
    struct silent_machine silent[] = {
        {.subnet = FIRST - 2}, {.subnet = SECOND - 2}, {.subnet = SPARE - 2}};
    Network__VirtualService service = {.address = ADDRESS,
                                       .ready = (uint32_t[]){FIRST, SECOND},
                                       .n_ready = 2,
                                       .standby = &(uint32_t){SPARE},
                                       .n_standby = 1};
    Network__VirtualService *services[] = {&service};
    const Network__Layout layout = {.virtual_services = services, .n_virtual_services = 1};
    const struct virtual_client client = {.layout = &layout,
                                          .silent = {silent, silences[_i].silent_count}};
    scope(buffer_fini) struct buffer rules = {0};

    virtual_rules_write(&client, &rules);
    ck_assert_msg(strstr(buffer_text(&rules), silences[_i].translations), "%s",
                  buffer_text(&rules));
    ck_assert(!virtual_flow_is_stale(&client, &(struct virtual_flow){ADDRESS, FIRST, true, true}));
    ck_assert(virtual_flow_is_stale(&client, &(struct virtual_flow){ADDRESS, FIRST, true, false}) !=
              silences[_i].first_gets_flows);
}

enum { FIXED = 0x0a050002 };

static const struct {
    char *name, *group; /* Of both services, and of the client. */
    bool is_translated;
} fixed[] = {
    {"10.5.0.2", "shared", true},
    {"10.5.0.2", "other", false},
    {"10.64.0.9", "shared", false},
    {"203.0.113.1", "shared", false},
};

TEST(a_fixed_address_leads_to_the_oldest_service_in_a_shared_group, .rows = ROWS(fixed))
{
    scope(text_free) char *twice = mem_string(fixed[_i].name), *again = mem_string(twice);
    Network__VirtualService oldest = {.address = ADDRESS,
                                      .ready = &(uint32_t){FIRST},
                                      .n_ready = 1,
                                      .container_names = (char *[]){"db", fixed[_i].name, twice},
                                      .n_container_names = 3,
                                      .group_ids = (char *[]){"shared"},
                                      .n_group_ids = 1},
                            newer = oldest;
    Network__VirtualService *services[] = {&oldest, &newer};
    const Network__Layout layout = {.virtual_services = services, .n_virtual_services = 2};
    const Network__Attachment attachment = {.group_ids = (char *[]){fixed[_i].group},
                                            .n_group_ids = 1};
    const struct virtual_client client = {.layout = &layout, .attachment = &attachment};
    scope(buffer_fini) struct buffer rules = {0};

    newer.address++;
    newer.ready = &(uint32_t){SECOND};
    newer.container_names = &again;
    newer.n_container_names = 1;
    virtual_rules_write(&client, &rules);
    ck_assert_msg(
        strstr(buffer_text(&rules),
               fixed[_i].is_translated
                   ? "10.64.0.2,\n10.5.0.2 . 0 : 10.64.0.2,\n244.0.0.8 . 0 : 10.64.4.2,\n}"
                   : "10.64.0.2,\n244.0.0.8 . 0 : 10.64.4.2,\n}"),
        "%s", buffer_text(&rules));
    ck_assert(!virtual_flow_is_stale(&client, &(struct virtual_flow){FIXED, FIRST, false, true}));
    ck_assert(virtual_flow_is_stale(&client, &(struct virtual_flow){FIXED, SPARE, false, true}) ==
              fixed[_i].is_translated);
}

SUITE();
