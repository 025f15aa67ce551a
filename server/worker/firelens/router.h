/*
 * FireLens on a worker: locates a task's log router, and lets the task's containers reach it.
 *
 *   agent        puts the router's configuration (router_config.h) into the task's spec
 *   task up      mounts it in the router's container, with a directory for the router's socket
 *   supervisor   starts the router first and stops it last, and sends it the lines of the other
 *                containers (forwarder.h)
 *
 * The router's bundle has these files in addition to those of any container:
 *
 *   router.conf     the generated configuration
 *   included.conf   the user's own configuration, if it came from S3
 *   var-run/        the router's /var/run, in which it creates fluent.sock
 */
#pragma once

#include "proto/supervise.pb-c.h"

#define ROUTER_RUN_DIR "var-run"

/* How long a stopping task waits for its router to read the last lines, unless the router's
 * stopTimeout is shorter. */
enum { ROUTER_DRAIN_MS = 10000 };

/* Return the task's router, which points into `spec`, or NULL if it has none. */
const Supervise__Container *router_of(const Supervise__Spec *spec);

/* Return the path of the router's socket, relative to the task's directory. The caller frees the
 * result. */
char *router_socket_path(const Supervise__Container *router);

/* Add FLUENT_HOST and FLUENT_PORT to the environment of a container that sends to the router, if it
 * can reach the router's TCP port. */
void router_add_environment(const Supervise__Spec *spec, const Supervise__Network *network,
                            Supervise__Container *container);
