/*
 * Validates the supervision of containers in a task definition: health checks, restart policies,
 * dependencies.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/base/mem.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/task/health_command.h"
#include "proto/task/task_network.h"
#include "server/api/ecs/checks.h"

enum { IGNORED_EXIT_CODES_MAX = 50 };

/* Check a range, using ECS's messages. */
static void check_number(struct check *check, const char *container, const char *member, bool has,
                         int32_t value, int32_t min, int32_t max)
{
    if (has && value > max)
        check_client(check,
                     "%s must be less than or equal to the maximum allowed value %d "
                     "for container '%s'",
                     member, max, container);
    if (has && value < min)
        check_client(check,
                     "%s must be greater than or equal to the minimum allowed value "
                     "%d for container '%s'",
                     member, min, container);
}

/* ---- health checks */

static bool is_command(const Ecs__HealthCheck *config)
{
    const char **argv = NULL;
    bool shell;
    size_t argc;
    int r = health_command_read(config, &shell, &argv, &argc);

    free(argv);
    return r != HEALTH_COMMAND_MALFORMED;
}

void check_health_check(struct check *check, const Ecs__ContainerDefinition *container)
{
    const Ecs__HealthCheck *config = container->health_check;
    const char *name = container->name ? container->name : "";

    if (!config)
        return;
    if (!is_command(config))
        check_client(check,
                     "Health check command must be CMD or CMD-SHELL followed by a command, for "
                     "container '%s'",
                     name);
    check_number(check, name, "Health check interval", config->has_interval, config->interval, 5,
                 300);
    check_number(check, name, "Health check timeout", config->has_timeout, config->timeout, 2, 60);
    check_number(check, name, "Health check retries", config->has_retries, config->retries, 1, 10);
    check_number(check, name, "Health check startPeriod", config->has_start_period,
                 config->start_period, 0, 300);
}

/* ---- restart policies */

void check_restart_policy(struct check *check, const Ecs__ContainerDefinition *container)
{
    const Ecs__ContainerRestartPolicy *config = container->restart_policy;
    const char *name = container->name ? container->name : "";

    if (!config)
        return;
    if (!config->has_enabled)
        check_client(check, "Restart policy must specify whether it is enabled for container '%s'",
                     name);
    if (config->n_ignored_exit_codes > IGNORED_EXIT_CODES_MAX)
        check_client(check,
                     "Restart policy ignoredExitCodes cannot have more than %d elements for "
                     "container '%s'",
                     IGNORED_EXIT_CODES_MAX, name);
    check_number(check, name, "Restart policy restartAttemptPeriod",
                 config->has_restart_attempt_period, config->restart_attempt_period, 60, 1800);
}

/* ---- dependencies */

/* Return the container's index, or the number of containers if it is not found. */
static size_t container_index(const Ecs__RegisterTaskDefinitionRequest *spec, const char *name)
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
    size_t position = container_index(spec, dependency->container_name);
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
    size_t position = container_index(spec, name);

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

    return !reached[container_index(spec, name)];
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
                waits |= !reached[container_index(spec, container->depends_on[d]->container_name)];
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

void check_dependencies(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec)
{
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
