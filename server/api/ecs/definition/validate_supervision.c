/*
 * Validates the supervision of containers in a task definition: health checks, restart policies,
 * dependencies.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ecs/checks.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/task/health_command.h"
#include "server/model/task/task_network.h"

enum { IGNORED_EXIT_CODES_MAX = 50 };

/* The contents of rows for bounds, with ECS's messages. */
#define AT_LEAST(limit, What)                                                                      \
    .min = (limit), .max = INT32_MAX,                                                              \
    CLIENT_ERROR(What " must be greater than or equal to the minimum allowed value {min} for "     \
                      "container '{owner}'")
#define AT_MOST(limit, What)                                                                       \
    .max = (limit),                                                                                \
    CLIENT_ERROR(                                                                                  \
        What                                                                                       \
        " must be less than or equal to the maximum allowed value {max} for container '{owner}'")

/* ---- health checks and restart policies */

static void check_command(struct check *check, const void *message)
{
    const char **argv = NULL;
    bool shell;
    size_t argc;

    if (health_command_read(message, &shell, &argv, &argc) == HEALTH_COMMAND_MALFORMED)
        check_client(check,
                     "Health check command must be CMD or CMD-SHELL followed by a command, for "
                     "container '%s'",
                     check->owner);
    free(argv);
}

const struct field_rule ecs_health_check_rules[] = {
    {.check = check_command},
    {"interval", AT_LEAST(5, "Health check interval")},
    {"interval", AT_MOST(300, "Health check interval")},
    {"timeout", AT_LEAST(2, "Health check timeout")},
    {"timeout", AT_MOST(60, "Health check timeout")},
    {"retries", AT_LEAST(1, "Health check retries")},
    {"retries", AT_MOST(10, "Health check retries")},
    {"start_period", AT_LEAST(0, "Health check startPeriod")},
    {"start_period", AT_MOST(300, "Health check startPeriod")},
    {0},
};

const struct field_rule ecs_restart_rules[] = {
    {"enabled", .present = true,
     CLIENT_ERROR("Restart policy must specify whether it is enabled for container '{owner}'")},
    {"ignored_exit_codes", .max = IGNORED_EXIT_CODES_MAX,
     CLIENT_ERROR("Restart policy ignoredExitCodes cannot have more than {max} elements for "
                  "container '{owner}'")},
    {"restart_attempt_period", AT_LEAST(60, "Restart policy restartAttemptPeriod")},
    {"restart_attempt_period", AT_MOST(1800, "Restart policy restartAttemptPeriod")},
    {0},
};

/* ---- dependencies */

size_t definition_container_index(const Ecs__RegisterTaskDefinitionRequest *spec, const char *name)
{
    size_t i = 0;

    while (i < spec->n_container_definitions &&
           (!name || !spec->container_definitions[i]->name ||
            strcmp(spec->container_definitions[i]->name, name) != 0))
        i++;
    return i;
}

static void check_dependency(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                             const char *container, const Ecs__ContainerDependency *dependency)
{
    size_t position = definition_container_index(spec, dependency->container_name);
    const Ecs__ContainerDefinition *other;

    if (position == spec->n_container_definitions) {
        check_client(check,
                     "Invalid 'dependsOn' setting for container '%s'. There is no container "
                     "'" QUOTED "'.",
                     container, dependency->container_name ? dependency->container_name : "");
        return;
    }
    other = spec->container_definitions[position];
    if (!dependency->has_condition)
        check_client(check,
                     "Invalid 'dependsOn' setting for container '%s'. The condition is "
                     "missing.",
                     container);
    if (dependency->condition == ECS__CONTAINER_CONDITION__VALUE__HEALTHY && !other->health_check)
        check_client(check, "A dependency container with HEALTHY condition must have health check "
                            "configured");
    if ((dependency->condition == ECS__CONTAINER_CONDITION__VALUE__COMPLETE ||
         dependency->condition == ECS__CONTAINER_CONDITION__VALUE__SUCCESS) &&
        (!other->has_essential || other->essential))
        check_client(check,
                     "Invalid 'dependsOn' setting for container '%s'. The conditions "
                     "COMPLETE and SUCCESS cannot be set on the essential container '%s'.",
                     container, other->name);
}

static void check_link(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                       const char *container, const char *link)
{
    scope(text_free) char *name = link_container(link);
    size_t position = definition_container_index(spec, name);

    if (spec->has_network_mode && spec->network_mode != ECS__NETWORK_MODE__VALUE__bridge)
        check_client(check, "Links are valid only with networkMode=bridge.");
    else if (position == spec->n_container_definitions)
        check_client(check,
                     "Invalid 'links' setting for container '%s'. There is no container '" QUOTED
                     "'.",
                     container, name);
    else if (spec->container_definitions[position]->disable_networking)
        check_client(check,
                     "Invalid 'links' setting for container '%s'. The container '%s' has "
                     "disableNetworking.",
                     container, name);
    else if (strlen(link_alias(link)) > LIMIT_NAME_CHARS || !name_is_valid(link_alias(link)))
        check_client(
            check, "Invalid 'links' setting for container '%s'. '" QUOTED "' is not a valid alias.",
            container, link_alias(link));
}

static bool waits_for_link(const Ecs__RegisterTaskDefinitionRequest *spec, const char *link,
                           const bool *reached)
{
    scope(text_free) char *name = link_container(link);

    return !reached[definition_container_index(spec, name)];
}

/* Return whether the dependencies have a cycle. Repeatedly marks the containers that wait only for
 * marked ones; any that remain are on or behind a cycle. */
static bool has_cycle(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    bool reached[LIMIT_CONTAINERS] = {false};
    size_t remaining = spec->n_container_definitions;

    for (bool progressed = true; progressed;) {
        progressed = false;
        for (size_t i = 0; i < spec->n_container_definitions; i++) {
            const Ecs__ContainerDefinition *container = spec->container_definitions[i];
            bool waits = reached[i];

            for (size_t d = 0; d < container->n_depends_on; d++)
                waits |= !reached[definition_container_index(
                    spec, container->depends_on[d]->container_name)];
            for (size_t l = 0; l < container->n_links; l++)
                waits |= waits_for_link(spec, container->links[l], reached);
            if (!waits) {
                reached[i] = progressed = true;
                remaining--;
            }
        }
    }
    return remaining > 0;
}

void check_dependencies(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = message;

    for (size_t i = 0; i < spec->n_container_definitions && !check->problem; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        for (size_t d = 0; d < container->n_depends_on; d++)
            check_dependency(check, spec, container->name, container->depends_on[d]);
        for (size_t l = 0; l < container->n_links; l++)
            check_link(check, spec, container->name, container->links[l]);
    }
    if (!check->problem && has_cycle(spec))
        check_client(check,
                     "Invalid 'dependsOn' or 'links' setting. The containers wait for each other.");
}
