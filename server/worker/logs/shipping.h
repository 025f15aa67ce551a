/*
 * DIR/shipping/ID: how much of a task's logs the managers have, of tasks with containers whose log
 * driver is awslogs (message Shipping in proto/supervise.proto). The file is there from before the
 * task starts until all that it wrote was sent, so that the next agent goes on where this one was.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"

/* Begin, if the task has such containers. task_path: its directory (task_dir.h). */
int shipping_begin(const char *task_path, const Supervise__Spec *spec);

/* Begin for a folder of access_log.h, whose id stands for a task's. dir: the worker's. */
int shipping_begin_access_log(const char *dir, const char *id, const char *load_balancer,
                              const char *output);

/* Read, write and remove one. dir: the worker's. Reading gives *out; outcomes are
 * message_file_outcome. */
int shipping_read(const char *dir, const char *task_id, Supervise__Shipping **out);
int shipping_write(const char *dir, const Supervise__Shipping *shipping);
void shipping_end(const char *dir, const char *task_id);

/* How many bytes of an output the managers are known to have. It lags by one call. UINT64_MAX:
 * nobody sends this output. */
uint64_t shipping_position(const char *dir, const char *task_id, const char *container,
                           bool errors);

/* Has this task lines that are not known to be sent? */
bool shipping_is_under_way(const char *dir, const char *task_id);

/* Call each(context, id) for all that there are. */
void shipping_each(const char *dir, void (*each)(void *context, const char *task_id),
                   void *context);
