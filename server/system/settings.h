/*
 * Reads settings from a file, CAIS_* variables and flags, in increasing precedence. The file is
 * /etc/cais/cais.conf, unless --config or CAIS_CONFIG names another.
 *
 * All three use the same names: flag --api-port, variable CAIS_API_PORT, line `api-port = 4510`.
 * Settings from the file and variables are inserted as arguments before the flags, so that one
 * parser checks them all and reports errors in one format.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/system/flags.h"

/* Build the arguments for flags_parse(): the program's settings, then argv. Settings are matched
 * against the names in `flags`; those of other programs are ignored. A flag without a
 * value is a switch, whose setting is on or off. *out_argv has *out_argc strings and a final
 * NULL. argp returns pointers into it, so free it only when the parsed options are no longer used.
 *
 * `file` is read if it exists and no other file is chosen. The parser must accept FLAG_CONFIG.
 *
 * Return -EINVAL if a line of the file is not `name = value`, a line or variable has an unknown
 * name, a switch or a path has an invalid value, a list is on two lines, or one role's file has a
 * setting of the other role. Other errors mean that the file exists but cannot be read. Each error
 * is printed to standard error, with its line. */
int settings_arguments(const struct flag *flags, const char *file, int argc, char **argv,
                       int *out_argc, char ***out_argv);
void settings_free(char **argv); /* Accepts NULL. */

/* Return "FILE:LINE" or the variable for one of those arguments that is a setting. */
const char *settings_source(char *const *argv, int argc, int index);

/* If argv[*at] is --config, return its file and advance *at to the flag's last argument. Otherwise
 * return NULL. */
const char *settings_config_at(int argc, char **argv, int *at);

/* Return the file named by --config or CAIS_CONFIG, or NULL if neither is set. */
const char *settings_chosen_file(int argc, char **argv);

/* Return whether this node has a file of `cais setup`, and was started by it or by systemd. A
 * container may have a file of that name too, but its /etc does not last. */
bool settings_are_of_setup(int argc, char **argv);

/* Use this file in all later calls to settings_arguments(), including in child processes. Prints an
 * error if it cannot be read. */
int settings_choose(const char *file);

/* Split a line of a settings file in place. Both outputs are NULL for an empty line or a comment.
 * Return NULL, or a static error message. */
const char *settings_split(char *line, char **out_name, char **out_value);

/* Return the last value of a setting in a file, or NULL if it is not set or the file cannot be
 * read. The caller frees the result. */
char *settings_value(const char *file, const char *name);

/* Return whether any program has a setting with this name, or knows this CAIS_* variable
 * (settings_known.c). With a `role`, the other role's settings do not count. */
bool settings_is_known(const char *name, const char *role);
bool settings_is_known_variable(const char *variable);
/* Return the setting that an unknown name probably means, or NULL. */
const char *settings_nearest(const char *name);
/* Return "CAIS_API_PORT" for "api-port". The caller frees the result. */
char *settings_variable(const char *name);

/* argp_error() for arguments from settings_arguments(). The message must start with the flag. If
 * the value came from a file or a variable, that source is printed too. */
void settings_error(const struct argp_state *state, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Call settings_error() with `error`, unless that is NULL. Takes ownership of it. */
void settings_refuse(const struct argp_state *state, char *error);

/* Parse on, off, true, false, yes, no, 1 or 0, in any case. */
bool settings_parse_switch(const char *text, bool *out);

/* These two return NULL, or an error message about the flag that the caller frees. */
char *settings_parse_number(const char *flag, const char *text, unsigned min, unsigned max,
                            unsigned *out);
char *settings_parse_duration(const char *flag, const char *text, int64_t min_s, int64_t max_s,
                              int64_t *out);

/* For argp parsers: parse a flag's argument as a number, or call settings_error() with the flag's
 * name. */
unsigned settings_number(const struct argp_state *state, const char *flag, const char *text,
                         unsigned min, unsigned max);

/* Like settings_number(), but for a duration in seconds (duration.h). */
int64_t settings_duration(const struct argp_state *state, const char *flag, const char *text,
                          int64_t min_s, int64_t max_s);

#ifdef __clang_analyzer__ /* These exit, because no Cais program uses ARGP_NO_EXIT. */
void argp_error(const struct argp_state *restrict state, const char *restrict format, ...)
    __attribute__((analyzer_noreturn));
void settings_error(const struct argp_state *state, const char *format, ...)
    __attribute__((analyzer_noreturn));
#endif

#define SETTINGS_DIR          "/etc/cais"
#define SETTINGS_FILE         SETTINGS_DIR "/cais.conf"
/* Used by the systemd units and `cais setup`. */
#define SETTINGS_MANAGER_FILE SETTINGS_DIR "/manager.conf"
#define SETTINGS_WORKER_FILE  SETTINGS_DIR "/worker.conf"
#define SETTINGS_BY_SETUP     "CAIS_BY_SETUP" /* Set for a node that it starts without systemd. */
#define SETTINGS_VARIABLE     "CAIS_CONFIG"
