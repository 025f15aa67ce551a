/*
 * Parses the command line of an operator command: flags_parse() with a list of positional
 * arguments, and with --config (settings.h). The flags point at their variables.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/system/flags.h"

struct arguments {
    const struct flag *flags;
    size_t flag_count;
    /* The positional arguments as shown in the help, such as "FILE DIR"; NULL if none. */
    const char *usage;
    const char *doc;
    const char **positional; /* Receives up to `max` positional arguments. */
    size_t min, max;
    const char *const *missing_errors; /* The error message for each missing positional argument. */
    /* Everything after the second positional argument is positional, even if it starts with a
     * dash. */
    bool in_order;
    bool stops_at_first; /* With `in_order`: the same after the first. */
};

enum { ARGUMENTS_FLAGS = 40 };

/* Parse the command line and return the number of positional arguments. On error, print it and exit
 * with EXIT_USAGE. The stored strings point into argv. */
size_t arguments_parse(int argc, char **argv, const struct arguments *arguments);

/* Return the value of --config, or NULL if it was not given. */
const char *arguments_config_file(void);
