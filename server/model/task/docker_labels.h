/*
 * Docker labels for settings that Docker has and ECS's container definitions lack. `cais compose`
 * sets them, and workers act on them (docs/reference/containers.md). Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"
#include "proto/state.pb-c.h"

/* The host name of a container that has no `hostname`, while it is its service's only task. */
#define SOLE_HOSTNAME_LABEL "cais.hostname"

/*
 * Keeps a container at one image although its tag moves. The value is "sha256:...", or:
 *
 *   first    whatever a service first runs with this revision, also in its later deployments
 *   resolve  the worker only reports the image's digest, and the task stops without starting
 */
#define IMAGE_DIGEST_LABEL   "cais.image-digest"
#define IMAGE_DIGEST_FIRST   "first"
#define IMAGE_DIGEST_RESOLVE "resolve"

#define HEALTH_CHECK_LABEL "cais.health-check" /* See struct health_times. */
#define STOP_SIGNAL_LABEL  "cais.stop-signal"
#define GROUP_ADD_LABEL    "cais.group-add"  /* Names or numbers, separated by commas. */
#define HOST_PORTS_LABEL   "cais.host-ports" /* "8080:80/tcp,53:53/udp", for awsvpc tasks. */

#define DOCKER_LABELS_ATTRIBUTE "cais.docker-labels" /* Of workers that know these labels. */

/* HEALTH_CHECK_LABEL gives a container Docker's rules for health checks. Its value lists any of
 * these members, as in "interval_ms=500,retries=20". 0 stands for the image's value. */
struct health_times {
    uint32_t interval_ms, timeout_ms, retries, start_period_ms, start_interval_ms;
};

/* Return the label's value, borrowed, or NULL if it is absent or `container` is NULL. */
const char *docker_label(const Ecs__ContainerDefinition *container, const char *key);

/* The same for the first container of a definition, which may be NULL. */
const char *docker_label_of_first(const Ecs__RegisterTaskDefinitionRequest *definition,
                                  const char *key);

/* Return whether any container of the definition has the label. */
bool definition_has_label(const Ecs__RegisterTaskDefinitionRequest *spec, const char *key);

/* Return a static error message if one of these labels is invalid, or else NULL. */
const char *docker_labels_problem(const Ecs__RegisterTaskDefinitionRequest *spec,
                                  const Ecs__ContainerDefinition *container);

/* Return false if `text` is invalid. */
bool health_times_parse(const char *text, struct health_times *out);

/* Return the number of a signal such as "SIGQUIT", "quit", "RTMIN+3" or "3", or else 0. */
int signal_parse(const char *text);

/* Set the ports and protocol of *out from the next entry of HOST_PORTS_LABEL, and advance *text,
 * which may be NULL. Return false at the end, or at an invalid entry. */
bool host_ports_next(const char **text, State__Binding *out);
