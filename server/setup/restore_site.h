/*
 * `cais setup manager --restore`: starts a cluster whose machines are all lost from a backup.
 *
 * Both functions return NULL, or an error message that the caller frees.
 */
#pragma once

#include "server/setup/request.h"

/* Create the manager's directory from the backup that the request names, or from the newest one in
 * its place. */
char *restore_site_state(const struct setup_request *request);

/* Remove the workers of that state, once the manager in `dir` serves. */
char *restore_site_remove_workers(const struct setup_request *request, const char *dir);
