#include "server/worker/spec/spec_order.h"

#include <string.h>

#include "proto/limits/ecs.h"
#include "server/base/mem.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/task_network.h"

static int index_of(const Supervise__Spec *spec, const char *name)
{
    for (size_t i = 0; name && i < spec->n_containers; i++)
        if (!strcmp(spec->containers[i]->name, name))
            return (int)i;
    return -1;
}

static int index_of_link(const Supervise__Spec *spec, const char *link)
{
    scope(text_free) char *name = link_container(link);

    return index_of(spec, name);
}

const Ecs__ContainerDefinition *spec_find(const Ecs__RegisterTaskDefinitionRequest *definition,
                                          const char *name)
{
    for (size_t i = 0; name && i < definition->n_container_definitions; i++)
        if (definition->container_definitions[i]->name &&
            !strcmp(definition->container_definitions[i]->name, name))
            return definition->container_definitions[i];
    return NULL;
}

/* ---- validation */

static char *check_dependency(const Ecs__RegisterTaskDefinitionRequest *definition,
                              const Ecs__ContainerDependency *dependency)
{
    const Ecs__ContainerDefinition *other = spec_find(definition, dependency->container_name);

    if (!other)
        return mem_format("dependsOn: there is no container %s", dependency->container_name
                                                                     ? dependency->container_name
                                                                     : "without a name");
    if (dependency->condition == ECS__CONTAINER_CONDITION__VALUE__HEALTHY && !other->health_check)
        return mem_format("dependsOn: container %s has no health check", other->name);
    return NULL;
}

static char *check_link(const Ecs__RegisterTaskDefinitionRequest *definition, const char *link)
{
    scope(text_free) char *name = link_container(link);

    return spec_find(definition, name) ? NULL : mem_format("links: there is no container %s", name);
}

char *spec_check_order(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    char *problem = NULL;

    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        for (size_t d = 0; d < container->n_depends_on && !problem; d++)
            problem = check_dependency(definition, container->depends_on[d]);
        for (size_t l = 0; l < container->n_links && !problem; l++)
            problem = check_link(definition, container->links[l]);
    }
    return problem;
}

/* ---- the log router */

static bool depends_on(const Ecs__ContainerDefinition *container, const char *name)
{
    bool depends = false;

    for (size_t i = 0; i < container->n_depends_on; i++)
        depends |= strcmp(container->depends_on[i]->container_name, name) == 0;
    for (size_t i = 0; i < container->n_links; i++) {
        scope(text_free) char *linked = link_container(container->links[i]);

        depends |= strcmp(linked, name) == 0;
    }
    return depends;
}

/* Return whether `first` is `last` or must start before it, directly or transitively. */
static bool comes_before(const Ecs__RegisterTaskDefinitionRequest *definition,
                         const Ecs__ContainerDefinition *first,
                         const Ecs__ContainerDefinition *last)
{
    const Ecs__ContainerDefinition *found[LIMIT_CONTAINERS + 1] = {last};
    bool is_found[LIMIT_CONTAINERS] = {false};

    for (size_t next = 0, count = 1; next < count; next++) {
        if (found[next] == first)
            return true;
        for (size_t i = 0; i < definition->n_container_definitions; i++) {
            const Ecs__ContainerDefinition *other = definition->container_definitions[i];

            if (!is_found[i] && other->name && depends_on(found[next], other->name)) {
                is_found[i] = true;
                found[count++] = other;
            }
        }
    }
    return false;
}

/* Return the log router if this container sends to it and can wait for it, or else NULL. */
static const Ecs__ContainerDefinition *
awaited_router(const Ecs__RegisterTaskDefinitionRequest *definition,
               const Ecs__ContainerDefinition *container)
{
    const Ecs__ContainerDefinition *router = firelens_router(definition);

    return router && firelens_logging(container) && !comes_before(definition, container, router)
               ? router
               : NULL;
}

/* ---- the order */

static bool is_next(const Supervise__Spec *spec,
                    const Ecs__RegisterTaskDefinitionRequest *definition,
                    const Ecs__ContainerDefinition *container)
{
    const Ecs__ContainerDefinition *router = awaited_router(definition, container);
    bool next =
        index_of(spec, container->name) < 0 && (!router || index_of(spec, router->name) >= 0);

    for (size_t i = 0; i < container->n_depends_on; i++)
        next = next && index_of(spec, container->depends_on[i]->container_name) >= 0;
    for (size_t i = 0; i < container->n_links; i++)
        next = next && index_of_link(spec, container->links[i]) >= 0;
    return next;
}

const Ecs__ContainerDefinition *
spec_next_container(const Supervise__Spec *spec,
                    const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++)
        if (is_next(spec, definition, definition->container_definitions[i]))
            return definition->container_definitions[i];
    return NULL;
}

static Supervise__Until until(Ecs__ContainerCondition__Value condition)
{
    switch (condition) {
    case ECS__CONTAINER_CONDITION__VALUE__COMPLETE:
        return SUPERVISE__UNTIL__COMPLETE;
    case ECS__CONTAINER_CONDITION__VALUE__SUCCESS:
        return SUPERVISE__UNTIL__SUCCESS;
    case ECS__CONTAINER_CONDITION__VALUE__HEALTHY:
        return SUPERVISE__UNTIL__HEALTHY;
    default:
        return SUPERVISE__UNTIL__STARTED;
    }
}

static void add_wait(Supervise__Container *out, int position, Supervise__Until until)
{
    Supervise__Wait *wait = mem_new(Supervise__Wait);

    supervise__wait__init(wait);
    wait->container = (uint32_t)position;
    wait->until = until;
    out->waits[out->n_waits++] = wait;
}

void spec_set_waits(const Supervise__Spec *spec,
                    const Ecs__RegisterTaskDefinitionRequest *definition,
                    const Ecs__ContainerDefinition *container, Supervise__Container *out)
{
    const Ecs__ContainerDefinition *router = awaited_router(definition, container);

    out->waits = mem_new_array(Supervise__Wait *,
                               container->n_depends_on + container->n_links + (router != NULL));
    for (size_t i = 0; i < container->n_depends_on; i++) {
        const Ecs__ContainerDependency *dependency = container->depends_on[i];

        add_wait(out, index_of(spec, dependency->container_name), until(dependency->condition));
    }
    for (size_t i = 0; i < container->n_links; i++)
        add_wait(out, index_of_link(spec, container->links[i]), SUPERVISE__UNTIL__STARTED);
    if (router)
        add_wait(out, index_of(spec, router->name), SUPERVISE__UNTIL__STARTED);
}
