/*
 * Finds and kills a lab's processes without its daemon's help.
 *
 * The daemon has an environment variable that names the lab's directory, and everything it starts
 * inherits it. Tasks and HAProxy get their own environments, so tasks are recognized by their IDs
 * and HAProxy by its command line. Every descendant of these processes belongs to the lab too.
 */
#pragma once

#include <stddef.h>

#include "server/lab/rehearsal/record.h"

#define LAB_MARKER_VARIABLE "CAIS_LAB_MEMBER"

/* Return the daemon's variable as NAME=VALUE. The caller frees the result. */
char *force_kill_marker(const char *dir);

/* Count the lab's processes, excluding the caller. The directory may no longer exist. */
size_t force_kill_count(const char *dir);

/* Kill the lab's processes, and wait up to 15 seconds for them to exit. */
void force_kill_lab(const char *dir);

/* If the directory is a copy of a running lab, the processes and tasks that it names belong to that
 * lab. Return that lab's directory, which the caller frees, or NULL if `dir` is not such a copy. */
char *force_kill_find_original(const char *dir, const struct record *record);

/* Kill the holder of the lab's lock (lab_dir.h): its daemon, or a hung `up` or `down`. */
void force_kill_lock_holders(const char *dir);
