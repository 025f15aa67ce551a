#include "server/model/task/listen_variables.h"

#include <string.h>

#include "server/model/task/docker_labels.h"

const char *listen_variables_tag(size_t count, Ecs__Tag *const *tags)
{
    for (size_t i = 0; i < count; i++)
        if (tags[i]->key && strcmp(tags[i]->key, LISTEN_VARIABLES_TAG) == 0)
            return tags[i]->value ? tags[i]->value : "";
    return NULL;
}

const char *listen_variables_label(const Ecs__ContainerDefinition *container)
{
    return docker_label(container, LISTEN_VARIABLES_LABEL);
}

bool listen_variables_is_valid(const char *value)
{
    return !value || strcmp(value, "on") == 0 || strcmp(value, "off") == 0;
}

bool listen_variables_are_off(const char *value, bool default_off)
{
    return value ? strcmp(value, "off") == 0 : default_off;
}
