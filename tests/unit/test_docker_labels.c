#include "server/model/task/docker_labels.h"

#include <signal.h>

#include "proto/codec/message.h"
#include "server/base/bytes.h"
#include "server/worker/spec/docker_check.h"
#include "tests/unit/cases.h"

static const struct {
    const char *key, *value;
    bool is_valid;
} labels[] = {
    {HEALTH_CHECK_LABEL, "", true},
    {HEALTH_CHECK_LABEL, "retries=200,start_period_ms=900000", true},
    {HEALTH_CHECK_LABEL, "retries=4294967296", false},
    {HEALTH_CHECK_LABEL, "retries=1x", false},
    {HEALTH_CHECK_LABEL, "interval=1", false},
    {STOP_SIGNAL_LABEL, "SIGWINCH", true},
    {STOP_SIGNAL_LABEL, "0", false},
    {STOP_SIGNAL_LABEL, "RT", false},
    {STOP_SIGNAL_LABEL, "RTMIN+99", false},
    {HOST_PORTS_LABEL, "53:53/tcp,53:5353/udp", true},
    {HOST_PORTS_LABEL, "53:53/tcp,53:54/tcp", false},
    {HOST_PORTS_LABEL, "53:53", false},
    {HOST_PORTS_LABEL, "65536:53/tcp", false},
    {HOST_PORTS_LABEL, "53:53/tcp,,", false},
};

TEST(labels_are_validated, .rows = ROWS(labels))
{
    Ecs__RegisterTaskDefinitionRequest spec = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__MapEntry label = ECS__MAP_ENTRY__INIT;

    label.key = (char *)labels[_i].key;
    label.value = (char *)labels[_i].value;
    container.docker_labels = (Ecs__MapEntry *[]){&label};
    spec.container_definitions = (Ecs__ContainerDefinition *[]){&container};
    container.n_docker_labels = spec.n_container_definitions = 1;
    spec.has_network_mode = true;
    spec.network_mode = ECS__NETWORK_MODE__VALUE__awsvpc;
    ck_assert_int_eq(docker_labels_problem(&spec, &container) == NULL, labels[_i].is_valid);
}

TEST(signals_have_the_names_that_docker_accepts)
{
    ck_assert_int_eq(signal_parse("sigint"), SIGINT);
    ck_assert_int_eq(signal_parse("RTMIN"), SIGRTMIN);
    ck_assert_int_eq(signal_parse("SIGRTMAX-2"), SIGRTMAX - 2);
}

/* `check` has the command, interval, timeout, retries, start period and start interval. */
static const struct {
    const char *label, *of_image, *check;
} checks[] = {
    {"", "{}", ""},
    {"", "{\"Test\": [\"NONE\"]}", ""},
    {"", "{\"Test\": [\"CMD\"]}", ""},
    {"", "{\"Test\": [\"CMD\", \"a\", \"b\"], \"Interval\": -1}", "a b 30000 30000 3 0 5000"},
    {"interval_ms=7,start_interval_ms=8",
     "{\"Test\": [\"CMD-SHELL\", \"a\"], \"Interval\": 2000000000, \"Timeout\": 1000000, "
     "\"Retries\": 30, \"StartPeriod\": 9000000000000000000}",
     "/bin/sh -c a 7 1 30 4294967295 8"},
};

TEST(a_check_inherits_from_the_image_and_then_from_docker, .rows = ROWS(checks))
{
    Supervise__Container container = SUPERVISE__CONTAINER__INIT;
    Ecs__ContainerDefinition definition = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__MapEntry label = ECS__MAP_ENTRY__INIT;
    json_auto_t *of_image = json_loads(checks[_i].of_image, 0, NULL);
    scope(buffer_fini) struct buffer text = {0};
    Supervise__HealthCheck *check;

    label.key = HEALTH_CHECK_LABEL;
    label.value = (char *)checks[_i].label;
    definition.docker_labels = (Ecs__MapEntry *[]){&label};
    definition.n_docker_labels = 1;
    container.definition = &definition;
    ck_assert(docker_check_is_wanted(&container));
    docker_check_apply(&container, of_image);
    check = container.health_check;
    for (size_t i = 0; check && i < check->n_argv; i++)
        buffer_append_format(&text, "%s ", check->argv[i]);
    if (check)
        buffer_append_format(&text, "%u %u %u %u %u", check->interval_ms, check->timeout_ms,
                             check->retries, check->start_period_ms, check->start_interval_ms);
    ck_assert_str_eq(buffer_text(&text), checks[_i].check);
    message_free((ProtobufCMessage *)check);
}
