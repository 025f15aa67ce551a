/*
 * Reports the secrets and parameters that workers are sent, for the audit trail. As in AWS, the
 * reader is a session of the execution role that is named after the task.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"
#include "server/manager/dispatch/secrets.h"

/* Report what `response` has for a task that will start. `task` is NULL if the worker only pulls
 * the definition's images. Reads nothing if the definition has no secrets. */
int secret_reads_report(const struct dispatch *dispatch, const State__Settings *settings,
                        uint64_t worker_seq, const Worker__Assignment *task,
                        const struct secrets_wanted *wanted, const Worker__PullResponse *response);
