#include "server/lab/rehearsal/stateful.h"

#include <string.h>

#include "server/base/bytes.h"
#include "server/base/crc32c.h"
#include "server/base/mem.h"
#include "server/lab/rehearsal/definition.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/worker/network/loopback.h"

enum {
    MEMBER_PORT = 7400,
    /* The /24 networks of 127.128.0.0/9, less those that the largest service would overrun. */
    NETWORKS = (1 << 15) - SCENARIO_TASKS_MAX / 256 - 1,
};

#define DATA_VARIABLE "DATA"
#define DATA_PATH     "/data"

/* Labs that run side by side have different ports, and so different addresses for one name. */
static void append_address(const struct scenario *scenario, const char *name, unsigned member,
                           struct buffer *out)
{
    uint64_t key = (uint64_t)crc32c(0, name, strlen(name)) + scenario->layout->options.api_port;
    unsigned at = (unsigned)(key % NETWORKS) * 256 + 1 + member;

    buffer_append_format(out, "127.%u.%u.%u", 128 + (at >> 16), at >> 8 & 255, at & 255);
}

/* Return the hosts of the members that the service starts with, or NULL if they have none. The
 * caller frees the result. */
static char *hosts_of(const struct scenario *scenario, size_t service)
{
    const struct scenario_step *step = scenario->steps, *end = step + scenario->step_count;
    const char *name = scenario->services[service];
    scope(buffer_fini) struct buffer hosts = {0};

    while (step < end && !(step->service == service && step->program.definition))
        step++;
    if (step == end || scenario->uses[service].member_count == 0)
        return NULL;
    for (unsigned i = 0; i < scenario->uses[service].member_count; i++) {
        buffer_append_text(&hosts, i > 0 ? " " : "");
        if (definition_runs_image(step->program.definition, scenario->layout->options.runtime))
            buffer_append_format(&hosts, "%s-%u", name, i);
        else
            append_address(scenario, name, i, &hosts);
    }
    return mem_string(buffer_text(&hosts));
}

json_t *stateful_variables(const struct scenario *scenario)
{
    json_t *variables = json_object();

    for (size_t i = 0; i < scenario->service_count; i++) {
        scope(text_free) char *name = play_variable_name(scenario->services[i], "HOSTS");
        scope(text_free) char *hosts = hosts_of(scenario, i);

        if (hosts)
            json_object_set_new(variables, name, json_string(hosts));
    }
    return variables;
}

/* A task with an address of its own listens on its container ports. */
static void give_address(json_t *definition, bool is_command)
{
    json_t *container, *mapping;
    size_t i, j;

    json_object_set_new(definition, "networkMode", json_string("awsvpc"));
    json_array_foreach(json_object_get(definition, "containerDefinitions"), i, container)
    {
        json_array_foreach(json_object_get(container, "portMappings"), j, mapping)
        {
            json_object_del(mapping, "hostPort");
            if (is_command)
                json_object_set_new(mapping, "containerPort", json_integer(MEMBER_PORT));
        }
    }
}

/* Outside the store, no snapshot syncs the program's files for it, and a power cut can tear them.
 */
static void give_volume(json_t *definition, const char *name, bool runs_image)
{
    definition_add_volume(definition,
                          json_pack("{s:s, s:{s:s, s:b, s:{s:s, s:s}}}", "name", name,
                                    "dockerVolumeConfiguration", "scope", "shared", "autoprovision",
                                    1, "labels", "cais.variable", DATA_VARIABLE, "cais.standby",
                                    "off"),
                          DATA_PATH);
    if (runs_image)
        definition_set_variable(definition, DATA_VARIABLE, DATA_PATH);
}

void stateful_adapt(const struct scenario *scenario, const struct scenario_step *step,
                    json_t *definition)
{
    bool runs_image = definition_runs_image(definition, scenario->layout->options.runtime);
    scope(text_free) char *hosts = hosts_of(scenario, step->service);
    json_auto_t *variables = stateful_variables(scenario);
    const json_t *value;
    const char *name;

    json_object_foreach(variables, name, value)
        definition_set_variable(definition, name, json_string_value(value));
    definition_set_variable(definition, LOOPBACK_MEMBERS_VARIABLE, hosts);
    if (hosts && !runs_image)
        give_address(definition, step->program.source == SCENARIO_COMMAND);
    if (scenario->uses[step->service].has_volume)
        give_volume(definition, scenario->services[step->service], runs_image);
}
