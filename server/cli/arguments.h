/*
 * Parses the command line of `cais` commands: flags and words. Each command describes both in a
 * table; argp prints help and errors, in one form everywhere. Every command has --config
 * (settings.h).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* A flag. A switch sets `set`. A value is stored in `text`, where the last one counts, or appended
 * to `texts`. */
struct arguments_flag {
    const char *name;
    char letter;          /* 0: none. */
    const char *argument; /* Name of the value in the help; NULL: a switch. */
    const char *help;
    bool *set;
    const char **text;
    const char **texts;
    size_t *count, most; /* Of texts. */
};

struct arguments {
    const struct arguments_flag *flags;
    size_t flag_count;
    const char *form; /* The words in the help, "FILE DIR"; NULL: none. */
    const char *doc;
    const char **words; /* Receives the words; has room for `most`. */
    size_t least, most;
    const char *const *questions; /* The error for each missing word: "which file?". */
    bool in_order; /* All that follows the second word is a word, even with dashes. */
};

enum { ARGUMENTS_FLAGS = 16 };

/* Parse. Errors are printed, and end the process with EXIT_USAGE. Returns the count of words. Texts
 * point into argv. */
size_t arguments_parse(int argc, char **argv, const struct arguments *arguments);
