/*
 * Runs a request in a task's container (Exec in ask.proto) with this process's standard streams,
 * forwards signals, and resumes the session if its connection breaks.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "server/cli/connection/contact.h"

/* All pointers are borrowed. */
struct exec_request {
    const char *program;
    struct contact *contact;
    const char *task;                /* Or a service. */
    const char *cluster, *container; /* Each may be NULL. */
    /* Either a command or a request about the main process. */
    Ask__Process *process;
    Ask__Control *control;
    bool has_terminal;
    bool ignores_input;
};

/* Return the command's exit status, or EXIT_FAILED after printing an error. */
int exec_session_run(const struct exec_request *request);
