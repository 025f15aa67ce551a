/*
 * A worker's options for public addresses. The agent writes them to DIR/public, where the processes
 * that create task networks read them.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "server/base/scope.h"

/* Validate the value of --public-addresses for a worker at `worker_address`. Return NULL, or an
 * error message that the caller frees. */
char *public_pool_problem(const char *pool, const char *worker_address);

/* Save the values of --public-addresses and --balancer. Either may be NULL. */
int public_settings_write(const char *dir, const char *pool, const char *balancer);

/* Read the settings, which are empty if none were saved. The caller frees *out. */
int public_settings_read(const char *dir, Supervise__PublicSettings **out);

void public_settings_free(Supervise__PublicSettings *settings);
SCOPED(Supervise__PublicSettings *, public_settings_free);
