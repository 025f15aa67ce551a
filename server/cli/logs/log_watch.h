/*
 * Reads the logs of a task, or of all tasks of a service, from their workers, with one request per
 * worker. If a manager or a worker's agent goes away, reading resumes where it stopped. If a worker
 * has no logs for a task, the copy stored by the managers is read instead (stored_logs.h).
 */
#pragma once

#include "proto/ask.pb-c.h"
#include "server/cli/contact/contact.h"

struct log_watch_request {
    const char *program;
    struct contact *contact;
    Ask__Question *question; /* The query for a task or a service. */
    bool json;
};

/* Print the logs. Return the exit code. */
int log_watch(const struct log_watch_request *request);
