/*
 * Finds the directory of a manager on this machine, as one step of the lookup described in
 * connection/contact.h.
 */
#pragma once

#include "server/cli/arguments.h"

#define MANAGERS_DIR "/var/lib/cais"

/* The --dir flag of commands that talk to a local manager. */
struct flag find_manager_flag(const char **dir);

/* Return a setting from its variable or else the settings file, or NULL if it is unset or empty.
 * The caller frees the result. Exits the process on an error in the settings. If the file has
 * the setting, `out_source` (may be NULL) gets the line or variable that won, for the caller to
 * free. */
char *find_setting(const char *name, char **out_source);

/* Return a copy of `dir`, or the `dir` setting if that is NULL, or NULL if neither is set. The
 * caller frees the result. */
char *find_manager_setting(const char *dir);

/* Find a process that listens on a socket with this name (server/net/local.h) in `dir` or one of
 * its subdirectories. If `dir` is NULL, try in order: the lab named by CAIS_LAB_DIR, the `dir` in
 * SETTINGS_MANAGER_FILE, MANAGERS_DIR, and the running lab. Return the directory, which the caller
 * frees, or NULL. */
char *find_manager(const char *dir, const char *socket);
