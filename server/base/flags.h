/*
 * Declares a program's flags as one table, terminated by a row of zeroes. A row has a flag's name,
 * help and bounds, and the field of the options struct that it sets:
 *
 *     {"voters", "N", "managers that vote [3]", FLAG_FIELD(struct options, voters), 1, 7},
 */
#pragma once

#include <argp.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum flag_type {
    FLAG_TEXT = 1, /* const char *; borrowed from the arguments. */
    FLAG_CHARS,    /* A char array; copied. */
    FLAG_BOOL,     /* A switch, or "auto" or "off" if the flag takes a value. */
    FLAG_NUMBER,   /* unsigned. Without bounds, the program checks the range. */
    FLAG_PORT,     /* uint16_t, at least 1. */
    FLAG_DURATION, /* int64_t, in seconds (duration.h). */
    FLAG_IGNORED,
};

struct flag {
    const char *name;
    const char *value; /* The value's name in the help; NULL if the flag takes no value. */
    const char *help;
    enum flag_type type;
    size_t offset;
    int64_t min, max; /* Bounds of a number, a duration, or the length of FLAG_CHARS. */
    /* Custom setter, used instead of `type` and `offset`. state->input is the options struct. */
    void (*set)(struct argp_state *state, const char *value);
    char letter; /* Short option, or 0. */
    bool is_hidden;
};

/* The type and offset of a row. The type is derived from the field's C type. */
/* clang-format off */
#define FLAG_FIELD(options, member)                                                                \
    .type = _Generic(((options *)NULL)->member,                                                    \
                     const char *: FLAG_TEXT,                                                      \
                     bool: FLAG_BOOL,                                                              \
                     unsigned: FLAG_NUMBER,                                                        \
                     uint16_t: FLAG_PORT,                                                          \
                     int64_t: FLAG_DURATION),                                                      \
    .offset = offsetof(options, member)

/* The same for a char array, which _Generic cannot tell from a pointer. */
#define FLAG_ARRAY(options, member)                                                                \
    .type = FLAG_CHARS, .offset = offsetof(options, member),                                       \
    .max = sizeof ((options *)NULL)->member - 1

/* The row for --config, which settings_arguments() handles. */
#define FLAG_CONFIG                                                                                \
    {"config", "FILE", "read settings from this file only", .type = FLAG_IGNORED}
/* clang-format on */

/* Make a table's names known as settings, so that other commands accept them in the file and the
 * environment that they share. The linker collects the tables for settings_known.c. */
#define FLAGS_ARE_SETTINGS(table)                                                                  \
    static const struct flag *const table##_entry __attribute__((used, section("settings"))) =     \
        (table)

/* Convert the table to argp's format. The caller frees the array. */
struct argp_option *flags_to_argp(const struct flag *flags);

/* Return the row of a key from flags_to_argp(), or NULL. */
const struct flag *flags_find(const struct flag *flags, int key);

/* Handle such a key in an argp parser, or return ARGP_ERR_UNKNOWN. An invalid value exits. Rows
 * with bounds, ports and auto|off use settings_error(), and so need arguments from settings.h. */
error_t flags_set(struct argp_state *state, const struct flag *flags, int key, const char *value);

/* Parse settings and flags into `options`, using an argp that has no options of its own. On error,
 * print it and exit with status 2. Return the array that the parsed strings point into; free it
 * with settings_free(). */
char **flags_parse(const struct flag *flags, struct argp argp, int argc, char **argv,
                   void *options);

/* Set the field of the flag with this name outside of argp. It must be a string, which is borrowed
 * and may be NULL, a switch, a number with bounds or a duration. Return NULL, or an error message
 * that the caller frees. */
char *flags_assign(const struct flag *flags, const char *name, const char *value, void *options);
