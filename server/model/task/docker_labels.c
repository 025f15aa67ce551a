#include "server/model/task/docker_labels.h"

#include <signal.h>
#include <string.h>
#include <strings.h>

#include "proto/limits/ecs.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/task/task_network.h"

const char *docker_label(const Ecs__ContainerDefinition *container, const char *key)
{
    for (size_t i = 0; container && i < container->n_docker_labels; i++) {
        const Ecs__MapEntry *label = container->docker_labels[i];

        if (text_equals(label->key, key))
            return label->value ? label->value : "";
    }
    return NULL;
}

const char *docker_label_of_first(const Ecs__RegisterTaskDefinitionRequest *definition,
                                  const char *key)
{
    return definition && definition->n_container_definitions > 0
               ? docker_label(definition->container_definitions[0], key)
               : NULL;
}

bool definition_has_label(const Ecs__RegisterTaskDefinitionRequest *spec, const char *key)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++)
        if (docker_label(spec->container_definitions[i], key))
            return true;
    return false;
}

/* ---- values */

/* These three return what follows, or NULL if `text` is NULL or starts with something else. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    return text && text_starts_with(text, prefix) ? text + strlen(prefix) : NULL;
}

static const char *skip_separator(const char *text)
{
    return text && !*text ? text : skip_prefix(text, ",");
}

static const char *scan_u32(const char *text, uint32_t min, uint32_t max, uint32_t *out)
{
    uint64_t number;

    text = text ? number_scan(text, min, max, &number) : NULL;
    if (text)
        *out = (uint32_t)number;
    return text;
}

bool health_times_parse(const char *text, struct health_times *out)
{
    struct health_times times = {0};
    const struct {
        const char *prefix;
        uint32_t *member;
    } rows[] = {
        {"interval_ms=", &times.interval_ms},
        {"timeout_ms=", &times.timeout_ms},
        {"retries=", &times.retries},
        {"start_period_ms=", &times.start_period_ms},
        {"start_interval_ms=", &times.start_interval_ms},
    };

    while (text && *text) {
        const char *rest = NULL;

        for (size_t i = 0; i < sizeof rows / sizeof *rows && !rest; i++)
            rest = scan_u32(skip_prefix(text, rows[i].prefix), 0, UINT32_MAX, rows[i].member);
        text = skip_separator(rest);
    }
    if (text)
        *out = times;
    return text != NULL;
}

/* Parse "RTMIN", "RTMIN+3", "RTMAX-1" and so on, after the "RT". */
static int real_time_signal(const char *text)
{
    const bool is_min = strncasecmp(text, "MIN", 3) == 0;
    uint32_t offset = 0;

    if ((!is_min && strncasecmp(text, "MAX", 3) != 0) ||
        (text[3] && (text[3] != (is_min ? '+' : '-') ||
                     !number_parse_u32(text + 4, 0, (uint32_t)(SIGRTMAX - SIGRTMIN), &offset))))
        return 0;
    return is_min ? SIGRTMIN + (int)offset : SIGRTMAX - (int)offset;
}

int signal_parse(const char *text)
{
    uint32_t given;

    if (number_parse_u32(text, 1, (uint32_t)SIGRTMAX, &given))
        return (int)given;
    if (strncasecmp(text, "SIG", 3) == 0)
        text += 3;
    for (int number = 1; number < SIGRTMIN; number++)
        if (sigabbrev_np(number) && strcasecmp(sigabbrev_np(number), text) == 0)
            return number;
    return strncasecmp(text, "RT", 2) == 0 ? real_time_signal(text + 2) : 0;
}

bool host_ports_next(const char **text, State__Binding *out)
{
    uint32_t host_port = 0, container_port = 0;
    const char *rest = scan_u32(*text, 1, UINT16_MAX, &host_port), *after_udp;

    rest = scan_u32(skip_prefix(rest, ":"), 1, UINT16_MAX, &container_port);
    after_udp = skip_prefix(rest, "/udp");
    rest = skip_separator(after_udp ? after_udp : skip_prefix(rest, "/tcp"));
    if (!rest)
        return false;
    *text = rest;
    out->host_port = host_port;
    out->container_port = container_port;
    out->udp = after_udp != NULL;
    return true;
}

/* ---- validation */

static bool are_host_ports_valid(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    State__Binding all[LIMIT_PORT_MAPPINGS];
    size_t count = 0;

    for (size_t c = 0; c < spec->n_container_definitions; c++) {
        const char *text = docker_label(spec->container_definitions[c], HOST_PORTS_LABEL);

        for (; count < LIMIT_PORT_MAPPINGS && host_ports_next(&text, &all[count]); count++)
            for (size_t i = 0; i < count; i++)
                if (all[i].host_port == all[count].host_port && all[i].udp == all[count].udp)
                    return false;
        if (text && *text)
            return false;
    }
    return task_has_address(spec);
}

const char *docker_labels_problem(const Ecs__RegisterTaskDefinitionRequest *spec,
                                  const Ecs__ContainerDefinition *container)
{
    const char *times = docker_label(container, HEALTH_CHECK_LABEL),
               *stop_signal = docker_label(container, STOP_SIGNAL_LABEL),
               *ports = docker_label(container, HOST_PORTS_LABEL);

    if (times && !health_times_parse(times, &(struct health_times){0}))
        return "The docker label " HEALTH_CHECK_LABEL " must list NAME=NUMBER for interval_ms, "
               "timeout_ms, retries, start_period_ms or start_interval_ms, separated by commas.";
    if (stop_signal && !signal_parse(stop_signal))
        return "The docker label " STOP_SIGNAL_LABEL " must be a signal's name or number.";
    if (ports && !are_host_ports_valid(spec))
        return "The docker label " HOST_PORTS_LABEL " needs networkMode=awsvpc, and must list up "
               "to 100 different host ports, as in 8080:80/tcp,53:53/udp.";
    return NULL;
}
