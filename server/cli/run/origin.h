/*
 * Distinguishes the resources that serve.h creates from the user's. No I/O.
 *
 * They have the service's name and a tag. Those of a caller who may not tag have none; they are
 * recognized by their settings, none of which is a default.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#define WEB_TAG       "cais.created-for" /* Its value is the service's name. */
#define WEB_CONTAINER "main"

/* Return whether a load balancer can have this name. */
bool web_name_is_valid(const char *name);

/* Return the fixed members of a target group, or of a container definition. The caller frees the
 * result. */
json_t *web_group_settings(void);
json_t *web_container_settings(void);

/* `tags` is a list in ECS's or ELB's spelling. */
bool web_has_tag(const json_t *tags, const char *name);
bool web_group_has_settings(const json_t *group);
bool web_definition_has_settings(const json_t *definition);
