#include "server/model/logs/firelens.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/number.h"

static const char *find(Ecs__MapEntry *const *options, size_t count, const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (options[i]->key && strcmp(options[i]->key, key) == 0)
            return options[i]->value ? options[i]->value : "";
    return NULL;
}

/* ---- the router */

const Ecs__ContainerDefinition *
firelens_router(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++)
        if (definition->container_definitions[i]->firelens_configuration)
            return definition->container_definitions[i];
    return NULL;
}

bool firelens_is_fluentd(const Ecs__ContainerDefinition *router)
{
    return router->firelens_configuration->type == ECS__FIRELENS_CONFIGURATION_TYPE__VALUE__fluentd;
}

const char *firelens_attribute(const Ecs__ContainerDefinition *router)
{
    return firelens_is_fluentd(router) ? FIRELENS_FLUENTD_ATTRIBUTE : FIRELENS_FLUENTBIT_ATTRIBUTE;
}

const char *firelens_router_option(const Ecs__ContainerDefinition *router, const char *key)
{
    const Ecs__FirelensConfiguration *configuration = router->firelens_configuration;

    return configuration ? find(configuration->options, configuration->n_options, key) : NULL;
}

const char *firelens_object(const Ecs__ContainerDefinition *container)
{
    const char *type = firelens_router_option(container, FIRELENS_FILE_TYPE);

    return type && strcmp(type, "s3") == 0 ? firelens_router_option(container, FIRELENS_FILE_VALUE)
                                           : NULL;
}

/* ---- containers that send to it */

const Ecs__LogConfiguration *firelens_logging(const Ecs__ContainerDefinition *container)
{
    const Ecs__LogConfiguration *logging = container->log_configuration;

    return logging && logging->log_driver == ECS__LOG_DRIVER__VALUE__awsfirelens ? logging : NULL;
}

const char *firelens_option(const Ecs__LogConfiguration *logging, const char *key)
{
    return find(logging->options, logging->n_options, key);
}

bool firelens_has_secret(const Ecs__LogConfiguration *logging, const char *name)
{
    for (size_t i = 0; i < logging->n_secret_options; i++)
        if (logging->secret_options[i]->name && strcmp(logging->secret_options[i]->name, name) == 0)
            return true;
    return false;
}

const char *firelens_plugin_key(const Ecs__ContainerDefinition *router)
{
    return firelens_is_fluentd(router) ? "@type" : "Name";
}

bool firelens_is_for_plugin(const Ecs__ContainerDefinition *router, const char *key)
{
    return strcmp(key, firelens_plugin_key(router)) != 0 && strcmp(key, FIRELENS_INCLUDE) != 0 &&
           strcmp(key, FIRELENS_EXCLUDE) != 0 && strcmp(key, FIRELENS_BUFFER_LIMIT) != 0;
}

uint32_t firelens_buffer_limit(const Ecs__LogConfiguration *logging)
{
    const char *text = firelens_option(logging, FIRELENS_BUFFER_LIMIT);
    unsigned long long limit = text ? number_prefix(text) : 0;

    if (text && (!*text || text[strspn(text, "0123456789")] || limit > FIRELENS_BUFFER_LINES_MAX))
        return 0;
    return limit ? (uint32_t)limit : FIRELENS_BUFFER_LINES;
}
