/*
 * The names that Docker gives a container in its networks, for awsvpc tasks. Pure.
 *
 * The docker label lists them, separated by commas. In the tasks of a service they resolve to the
 * task's own address. Other tasks with the label resolve them to that service's virtual address, if
 * the two share a security group. A name that is a *fixed address* is translated in those tasks
 * like the virtual address.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"

#define CONTAINER_NAMES_LABEL "cais.names"

enum { CONTAINER_NAMES_CHARS = 2048 };

/* Return the container's label, borrowed, or NULL. */
const char *container_names_label(const Ecs__ContainerDefinition *container);

bool container_names_are_valid(const char *label);

/* Return whether an IPv4 address is private (RFC 1918), and outside the tasks' 10.64.0.0/10. */
bool address_can_be_fixed(uint32_t address);
/* Return whether the name is such an address, and then set *out to it. */
bool container_name_is_fixed_address(const char *name, uint32_t *out);

/* Set *out to the names of the first container with a valid label, and return their count, which is
 * 0 if there is none. The caller frees each name and the array. */
size_t container_names_of(Ecs__ContainerDefinition *const *containers, size_t count, char ***out);
