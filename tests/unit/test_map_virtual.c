/* Tests virtual addresses in the network map: how they are chosen, and which tasks they list. */
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_virtual.h"
#include "server/model/network/virtual_address.h"
#include "server/model/task/container_names.h"
#include "tests/unit/apply_world.h"

#define STATE(name)  .state = STATE__TASK_STATE__TASK_##name
#define HEALTH(name) .health = STATE__HEALTH_STATE__HEALTH_##name
#define CHECK(name)                                                                                \
    .n_containers = 1, .containers = (State__Container *[])                                        \
    {                                                                                              \
        &(State__Container)                                                                        \
        {                                                                                          \
            HEALTH(name)                                                                           \
        }                                                                                          \
    }

static struct apply command;

static void set_up(void)
{
    world_open();
    command = (struct apply){.txn = w.txn};
}

TEST(addresses_stay_unique_when_the_numbers_wrap)
{
    const uint64_t last = VIRTUAL_ADDRESSES - 1;
    const struct {
        uint64_t seq;
        uint32_t offset;
    } rows[] = {
        {1, 1}, {last, VIRTUAL_ADDRESSES - 1}, {last + 1, 0}, {last + VIRTUAL_ADDRESSES, 2}};

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        uint32_t address;

        ck_assert_int_eq(map_add_virtual(&command, rows[i].seq, false, &address), 0);
        ck_assert_uint_eq(address, VIRTUAL_FIRST + rows[i].offset);
    }
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        ck_assert_int_eq(map_remove_virtual(&command, rows[i].seq), 0);
}

TEST(a_task_is_in_the_list_that_its_status_implies)
{
    State__NetworkInterface interface = {.address = "10.64.0.2"};
    const State__Task task = {.service_seq = 1};
    struct {
        const char *why;
        State__TaskStatus status;
        size_t ready, standby, excluded;
    } rows[] = {
        {"it starts", {STATE(PENDING)}, 0, 0, 0},
        {"it does not listen yet", {STATE(RUNNING), HEALTH(UNKNOWN), CHECK(NONE)}, 0, 1, 0},
        {"it listens", {STATE(RUNNING), CHECK(NONE)}, 1, 0, 0},
        {"its worker is lost", {STATE(RUNNING), .silent = true}, 0, 1, 0},
        {"no check has passed", {STATE(RUNNING), HEALTH(UNKNOWN), CHECK(UNKNOWN)}, 0, 0, 1},
        {"it is healthy", {STATE(RUNNING), HEALTH(HEALTHY), CHECK(HEALTHY)}, 1, 0, 0},
        {"it was healthy",
         {STATE(RUNNING), HEALTH(UNKNOWN), CHECK(HEALTHY), .silent = true},
         0,
         1,
         0},
        {"it is unhealthy", {STATE(RUNNING), HEALTH(UNHEALTHY), CHECK(UNHEALTHY)}, 0, 0, 1},
        {"it is asked to stop", {STATE(RUNNING), .desired_stopped = true}, 0, 0, 1},
        {"it is absent",
         {STATE(RUNNING), .desired_stopped = true, .silent = true, .absent = true},
         0,
         1,
         0},
        {"a container has exited", {STATE(STOPPING)}, 0, 0, 1},
        {"it has stopped", {STATE(STOPPED)}, 0, 0, 0},
    };

    ck_assert_int_eq(map_add_virtual(&command, 1, false, &(uint32_t){0}), 0);
    for (size_t i = 1; i < sizeof rows / sizeof *rows; i++) {
        Network__VirtualService *service;

        rows[i].status.interface = &interface;
        ck_assert_int_eq(map_update_virtual(&command, &task, &rows[i - 1].status, &rows[i].status),
                         0);
        ck_assert_int_eq(table_get(w.txn, &map_virtual_table, key_number(1), &service), 0);
        ck_assert_msg(service->n_ready == rows[i].ready && service->n_standby == rows[i].standby &&
                          service->n_excluded == rows[i].excluded,
                      "%s", rows[i].why);
        network__virtual_service__free_unpacked(service, NULL);
    }
    ck_assert_int_eq(map_remove_virtual(&command, 1), 0);
}

static void register_names(char *names)
{
    Ecs__MapEntry label = ECS__MAP_ENTRY__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;

    label.key = CONTAINER_NAMES_LABEL;
    label.value = names;
    container.name = container.image = request.family = "web";
    container.docker_labels = (Ecs__MapEntry *[]){&label};
    container.n_docker_labels = request.n_container_definitions = 1;
    request.container_definitions = (Ecs__ContainerDefinition *[]){&container};
    body.request = &request;
    APPLY(REGISTER_TASK_DEFINITION, register_task_definition, &body);
    ck_assert_done();
}

TEST(from_level_4_a_service_has_the_names_of_the_tasks_that_serve, .rows = 2)
{
    State__NetworkInterface interface = {.address = "10.64.0.2"};
    const State__TaskStatus pending = {STATE(PENDING)},
                            starting = {STATE(RUNNING), HEALTH(UNKNOWN), .interface = &interface},
                            ready = {STATE(RUNNING), .interface = &interface};
    Network__Attachment attachment = {.n_group_ids = 1, .group_ids = (char *[]){"sg-1"}};
    const struct {
        uint32_t revision;
        const State__TaskStatus *before, *after;
        const char *expected;
    } steps[] = {
        {1, &pending, &starting, "blog old sg-1 "}, {1, &starting, &ready, "blog old sg-1 "},
        {2, &pending, &starting, "blog old sg-1 "}, {2, &starting, &ready, "new sg-1 "},
        {1, &ready, &starting, "new sg-1 "},        {3, &pending, &ready, ""}};
    State__Settings settings = settings_at(_i ? CURRENT_LEVEL : 3);

    register_names("blog,old");
    register_names("new");
    register_names("not valid");
    command = (struct apply){.txn = w.txn, .settings = &settings};
    ck_assert_int_eq(map_add_virtual(&command, 1, false, &(uint32_t){0}), 0);
    for (int i = 0; i < ROWS(steps); i++) {
        const State__Task task = {.service_seq = 1,
                                  .family = "web",
                                  .revision = steps[i].revision,
                                  .attachment = &attachment};
        scope(buffer_fini) struct buffer text = {0};
        Network__VirtualService *service;

        ck_assert_int_eq(map_update_virtual(&command, &task, steps[i].before, steps[i].after), 0);
        ck_assert_int_eq(table_get(w.txn, &map_virtual_table, key_number(1), &service), 0);
        for (size_t j = 0; j < service->n_container_names; j++)
            buffer_append_format(&text, "%s ", service->container_names[j]);
        for (size_t j = 0; j < service->n_group_ids; j++)
            buffer_append_format(&text, "%s ", service->group_ids[j]);
        ck_assert_str_eq(buffer_text(&text), _i ? steps[i].expected : "");
        network__virtual_service__free_unpacked(service, NULL);
    }
    ck_assert_int_eq(map_remove_virtual(&command, 1), 0);
}

SUITE(.set_up = set_up, .tear_down = world_close);
