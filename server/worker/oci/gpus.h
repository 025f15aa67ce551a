/*
 * Finds what a container needs from this host to use its GPUs: device files, driver libraries,
 * mounts and hooks.
 *
 * Hosts describe these with the Container Device Interface (CDI): JSON or YAML files in /etc/cdi
 * and /var/run/cdi, as written by `nvidia-ctk cdi generate`. Without such files, the container gets
 * the device files of NVIDIA's driver.
 */
#pragma once

#include <jansson.h>

#include "proto/supervise.pb-c.h"

/* NULL-terminated list of directories with CDI files. Later ones win. */
extern const char *const gpus_cdi_dirs[];

/* Build the CDI "containerEdits" for the container's GPUs, with the type, major and minor of each
 * device. *out is NULL if it has no GPUs. Return NULL or an error message. The caller frees
 * both. */
char *gpus_find(const Supervise__Container *container, const char *const *cdi_dirs, json_t **out);
