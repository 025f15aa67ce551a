/*
 * Starts a move, backup or restore, and reports on it until it ends. The job runs in the cluster,
 * whatever happens to this program.
 */
#pragma once

#include "server/cli/volumes/volume_calls.h"

enum job_result {
    JOB_SUCCEEDED, /* Or, with --no-wait, it has started. */
    JOB_FAILED,    /* It was refused, it failed, or its result was replaced by a later job's. */
    JOB_ABANDONED, /* This program stopped waiting, and the job may go on. */
};

/* Call `action`, whose response has a job, and follow that job unless --no-wait was given. Takes
 * ownership of `request`. Failures go to standard error. Unless --json was given, the steps and the
 * volume's final location go to standard output.
 *
 * *out is {"job": ..., "volume": ...} as far as they are known, or NULL if no job started. The
 * caller frees it. */
enum job_result volume_job_run(const struct volume_ref *volume, const char *action, json_t *request,
                               json_t **out);
