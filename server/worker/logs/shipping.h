/*
 * DIR/shipping/ID records how much of a task's logs the managers have, for tasks with containers
 * that use the awslogs log driver (message Shipping in proto/supervise.proto). The file exists from
 * before the task starts until all its output has been sent, so that the next agent can continue
 * where this one stopped.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"

/* Create the record, if the task has such containers. `task_path` is the task's directory
 * (task_dir.h). */
int shipping_begin(const char *task_path, const Supervise__Spec *spec);

/* Create the record for an access log directory (access_log.h), whose id takes the place of a task
 * id. `dir` is the worker's directory. */
int shipping_begin_access_log(const char *dir, const char *id, const char *load_balancer,
                              const char *output);

/* Read, write and remove a record. `dir` is the worker's directory. shipping_read() returns a
 * message_file_outcome, and the caller frees *out. */
int shipping_read(const char *dir, const char *task_id, Supervise__Shipping **out);
int shipping_write(const char *dir, const Supervise__Shipping *shipping);
void shipping_end(const char *dir, const char *task_id);

/* Return how many bytes of an output the managers are known to have, which lags by one call. Return
 * UINT64_MAX if the output is not shipped. */
uint64_t shipping_position(const char *dir, const char *task_id, const char *container,
                           bool errors);

/* Return whether the task has lines that are not known to have been sent. */
bool shipping_is_pending(const char *dir, const char *task_id);

/* Call each(context, id) for every record. */
void shipping_each(const char *dir, void (*each)(void *context, const char *task_id),
                   void *context);
