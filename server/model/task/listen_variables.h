/*
 * The switch for the variables HOST, PORT and PORT_80, which tell a container where to listen.
 * Docker and ECS do not set them, and some images use these names for something else. Pure.
 *
 * The switch is a cluster tag or a container's docker label; the label wins. Values are "on" and
 * "off".
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/ecs.pb-c.h"

#define LISTEN_VARIABLES_TAG   "cais:listen-variables"
#define LISTEN_VARIABLES_LABEL "cais.listen-variables"

/* Return the value of the tag or label, borrowed, or NULL if it is absent. */
const char *listen_variables_tag(size_t count, Ecs__Tag *const *tags);
const char *listen_variables_label(const Ecs__ContainerDefinition *container);

/* Both accept NULL, which is valid and means `default_off`. */
bool listen_variables_is_valid(const char *value);
bool listen_variables_are_off(const char *value, bool default_off);
