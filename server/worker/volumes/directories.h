/*
 * Volumes for a task of plain processes: the directories that a container would have mounted
 * (volumes.h), reached through symlinks.
 *
 * A plain process sees the host's file system, where containerPath may be something else. It finds
 * each volume through the variable VOLUME_NAME, and at work/ + containerPath, so /data is
 * work/data. It starts in work/ unless it has a workingDirectory.
 */
#pragma once

#include "proto/supervise.pb-c.h"

/* Create the directories and symlinks. Call in the task's directory. If the task cannot start, the
 * reason is written to `prepared`, as task_up() does. */
int directories_prepare(const Supervise__Spec *spec);
