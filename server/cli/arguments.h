/*
 * Parses the command line of `cais` commands: flags and positional arguments. Each command
 * describes both in a table, and argp prints help and errors in a uniform format. Every command has
 * --config (settings.h).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* A flag. A switch sets `set`. A value is stored in `text`, where the last one wins, or appended to
 * `texts`. */
struct arguments_flag {
    const char *name;
    char letter;          /* Short option, or 0. */
    const char *argument; /* The value's name in the help; NULL for a switch. */
    const char *help;
    bool *set;
    const char **text;
    const char **texts;
    size_t *count, max; /* Length and capacity of `texts`. */
};

struct arguments {
    const struct arguments_flag *flags;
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
};

enum { ARGUMENTS_FLAGS = 20 };

/* Parse the command line and return the number of positional arguments. On error, print it and exit
 * with EXIT_USAGE. The stored strings point into argv. */
size_t arguments_parse(int argc, char **argv, const struct arguments *arguments);
