#include "proto/task/docker_label.h"

#include "base/text.h"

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
