/*
 * Builds the environment variables of an OCI container. Later sources win:
 *
 *   Docker's defaults        PATH, HOSTNAME, HOME, and TERM with a terminal
 *   Cais's defaults          HOST, PORT (Supervise__Container.offered)
 *   the image
 *   the definition, and everything that the worker added to it (spec_environment.h)
 */
#pragma once

#include <jansson.h>

#include "server/worker/oci/oci_config.h"

/* Build a JSON array of NAME=VALUE strings. The caller frees the result. */
json_t *oci_environment_new(const struct oci_config *config);

/* Set NAME=VALUE in such an array, replacing an earlier value. */
void oci_environment_set(json_t *list, const char *variable);
