/*
 * The switch for HOST, PORT and PORT_80, which tell a container where to listen. Docker and ECS set
 * none of them, and some images take them for something else. Pure.
 *
 * It is a tag of the cluster, or a docker label of the container, which wins. Values are "on" and
 * "off".
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/ecs.pb-c.h"

#define LISTEN_VARIABLES_TAG   "cais:listen-variables"
#define LISTEN_VARIABLES_LABEL "cais.listen-variables"

/* The values of the tag and of the label, borrowed; NULL: it is not there. */
const char *listen_variables_tag(size_t count, Ecs__Tag *const *tags);
const char *listen_variables_label(const Ecs__ContainerDefinition *container);

/* Both take NULL, which is valid, and means `otherwise`. */
bool listen_variables_is_valid(const char *value);
bool listen_variables_are_off(const char *value, bool otherwise);
