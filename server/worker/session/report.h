/*
 * Creates, copies and queues task reports.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "proto/worker.pb-c.h"
#include "server/base/list.h"

#define SUPERVISOR_KILLED_REASON "The task's supervisor was killed"

/* Create a report with only this state. The caller frees the result. */
Command__TaskReport *report_new(const char *task_id, State__TaskState state);
void report_free(Command__TaskReport *report); /* Accepts NULL. */

/* Return a deep copy, which the caller frees. */
Command__TaskReport *report_copy(const Command__TaskReport *report);

/* Create a report that the task is STOPPED. The caller frees the result. */
Command__TaskReport *report_stopped(const char *task_id, State__StopCode code, const char *reason,
                                    uint64_t now_ms);

/* Replace the reason with a copy of `reason`. */
void report_set_reason(Command__TaskReport *report, const char *reason);

/* Add a container that has the task's state and this reason. Copies the strings. */
void report_add_container(Command__TaskReport *report, const char *name, const char *reason);

/* A FIFO queue of reports. */
/* Takes ownership of `report`. */
void report_push(struct list *queue, Command__TaskReport *report);
/* NULL if empty. The caller frees the result. */
Command__TaskReport *report_pop(struct list *queue);
