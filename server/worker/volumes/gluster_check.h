/*
 * Judges a file system pool on GlusterFS for `cais doctor`, by the output of the program `gluster`.
 */
#pragma once

#include <stdbool.h>

#include "server/model/doctor/findings.h"

#define POOL_CHECK   "pool"
#define POOL_SUBJECT "file system pool" /* All workers use it, so that equal findings merge. */

/* Add the findings for a mount whose source is "HOST:VOLUME" or "HOST:/VOLUME". The state of the
 * replicas is checked only if HOST is localhost. If the operator has declared the pool redundant,
 * a layout that cannot be judged is not reported. Blocks. Thread-safe. */
void gluster_check(const char *source, bool is_redundant, Operator__Inspection *inspection);

/* ---- the parts without I/O. Each returns false if it does not understand the output. */

/* Judge the output of `gluster volume info VOLUME`. */
bool gluster_judge_layout(const char *volume, const char *info, Operator__Inspection *inspection);

/* Judge the output of `gluster volume heal VOLUME info summary`. */
bool gluster_judge_replicas(const char *volume, const char *summary,
                            Operator__Inspection *inspection);
