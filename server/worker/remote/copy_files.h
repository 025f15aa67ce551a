/*
 * Runs the command of server/model/task/copy_command.h, inside `cais enter`.
 */
#pragma once

#include "proto/supervise.pb-c.h"

/* `args` follow the command's name, and end with NULL. Call in the task's directory. The process is
 * confined to the container afterwards, and must exit. Return NULL, or an error message. */
const char *copy_files_run(const Supervise__Container *container, char *const *args);
