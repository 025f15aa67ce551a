/*
 * Judges a file system pool on GlusterFS for `cais doctor`, by the output of the program `gluster`.
 */
#pragma once

#include <stdbool.h>

#include "server/model/doctor/findings.h"
#include "server/model/efs/pool_health.h"

/* Add the findings for the layout of a mount whose source is "HOST:VOLUME" or "HOST:/VOLUME". If
 * the operator has declared the pool redundant, a layout that cannot be judged is not reported.
 * Blocks. Thread-safe. */
void gluster_check(const char *source, bool is_redundant, Operator__Inspection *inspection);

/* Judge the output of `gluster volume info VOLUME`. Returns false if it is not understood. */
bool gluster_judge_layout(const char *volume, const char *info, Operator__Inspection *inspection);
