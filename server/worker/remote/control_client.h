/*
 * The part of `cais enter` that passes an operator's request to the task's supervisor
 * (supervisor/control.h). While it is attached, it forwards signals and relays the terminal.
 */
#pragma once

#include "proto/ask.pb-c.h"
#include "proto/supervise.pb-c.h"

/* Call in the task's directory. Return 0 when the request is complete, or 1 after printing why it
 * was refused. If an attached operator leaves (SIGHUP), the task is stopped. */
int control_client_run(const Supervise__Container *container, Ask__Control *request);
