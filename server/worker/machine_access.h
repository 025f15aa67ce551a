/*
 * What a worker's tasks may have of its machine: the defaults of the settings that decide it, and
 * what `cais doctor` reports about them.
 */
#pragma once

#include <stdbool.h>

#include "server/model/doctor/findings.h"

struct worker_options;

/* Set `runtime`, `process_user` and the `allow-` settings where the operator has not. Tasks are
 * then containers that get nothing of the machine, except in a lab and for what an upgrade has kept
 * (server/migrations/worker/kept_access.h). Return NULL, or an error message that the caller
 * frees. */
char *machine_access_set_defaults(struct worker_options *options);

/* The same for `require_filter`, `overlay` and `exceptions`, once `filter_impairment` is known. */
char *machine_access_set_network(struct worker_options *options);

/* Return whether the worker cannot filter packets, and is told to serve anyway. */
bool machine_access_waives_filter(const struct worker_options *options);

/* Report what an upgrade has kept and, for production, each setting that lets a task take over the
 * worker. */
void machine_access_inspect(const struct worker_options *options, Operator__Inspection *inspection);
