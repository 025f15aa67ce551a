/*
 * Reads what `docker login` or `podman login` has stored, in a file or with a credential helper.
 */
#pragma once

#include "server/cli/compose/project.h"

/* Return the host in a registry's name or URL. All of Docker Hub's names give "docker.io". */
const char *docker_registry_host(struct project *project, const char *name);

/* Return the `username` and `password` for such a host, or NULL. A login that cannot be used gives
 * a warning, since the image may be public. */
json_t *docker_login_find(struct project *project, const char *host);
