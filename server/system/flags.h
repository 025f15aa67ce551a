/*
 * Declares a program's flags as one table, terminated by a row of zeroes. A row has a flag's name,
 * help and bounds, and the field of the options struct that it sets:
 *
 *     {"voters", "N", "managers that vote [3]", FLAG_FIELD(struct options, voters), 1, 7},
 *
 * A table inside a function can point at variables instead:
 *
 *     {"json", NULL, "Print JSON", FLAG_AT(&json), .letter = 'j'},
 */
#pragma once

#include <argp.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum flag_type {
    FLAG_IGNORED = 1,
    FLAG_TEXT,     /* const char *; borrowed from the arguments. */
    FLAG_CHARS,    /* A char array; copied. */
    FLAG_BOOL,     /* A switch, or "auto" or "off" if the flag takes a value. */
    FLAG_NUMBER,   /* unsigned. Without bounds, the program checks the range. */
    FLAG_PORT,     /* uint16_t, at least 1. */
    FLAG_DURATION, /* int64_t, in seconds (duration.h). */
    FLAG_TEXTS,    /* An array of const char *, to which each value is appended. */
};

struct flag {
    const char *name;
    /* The value's name in the help; NULL if the flag takes no value. A name with a comma declares a
     * list. Error messages explain a unit such as MIB. */
    const char *value;
    const char *help;
    enum flag_type type;
    size_t offset;
    int64_t min, max; /* Bounds of a number, a duration, or the length of an array. */
    void *address;    /* Used instead of `offset`. */
    size_t *count;    /* The number of FLAG_TEXTS so far. */
    /* Custom setter, used instead of `type` and `offset`. state->input is the options struct. */
    void (*set)(struct argp_state *state, const char *value);
    char letter; /* Short option, or 0. */
    bool is_hidden;
    bool is_value_optional; /* `set` then gets NULL, unless it is given as --NAME=VALUE. */
};

/* clang-format off */
#define FLAG_TYPE(variable)                                                                        \
    _Generic((variable),                                                                           \
             const char *: FLAG_TEXT,                                                              \
             bool: FLAG_BOOL,                                                                      \
             unsigned: FLAG_NUMBER,                                                                \
             uint16_t: FLAG_PORT,                                                                  \
             int64_t: FLAG_DURATION)

/* Where a row stores its value. The flag's type is derived from the C type. */
#define FLAG_AT(pointer) .type = FLAG_TYPE(*(pointer)), .address = (pointer)
#define FLAG_FIELD(options, member)                                                                \
    .type = FLAG_TYPE(((options *)NULL)->member), .offset = offsetof(options, member)

/* The same for a char array, which _Generic cannot tell from a pointer. */
#define FLAG_ARRAY(options, member)                                                                \
    .type = FLAG_CHARS, .offset = offsetof(options, member),                                       \
    .max = sizeof ((options *)NULL)->member - 1

/* A flag that may be given up to `capacity` times. */
#define FLAG_LIST(array, count_pointer, capacity)                                                  \
    .type = FLAG_TEXTS, .address = (array), .count = (count_pointer), .max = (capacity)

/* The row for --config, which settings_arguments() handles. */
#define FLAG_CONFIG                                                                                \
    {"config", "FILE", "read settings from this file only", .type = FLAG_IGNORED}
/* clang-format on */

struct settings_table {
    const struct flag *flags;
    const char *role; /* "manager" or "worker"; NULL for the operator's commands. */
};

/* Make a table's names known as settings, so that other commands accept them in the file and the
 * environment that they share. The linker collects the tables for settings_known.c. */
#define FLAGS_ARE_SETTINGS(table, role)                                                            \
    static const struct settings_table *const table##_entry                                        \
        __attribute__((used, section("settings"))) = &(const struct settings_table)                \
    {                                                                                              \
        table, role                                                                                \
    }

/* A command's flags and help. The callbacks are optional, and state->input is the options struct.
 */
struct syntax {
    const struct flag *flags;
    const char *usage; /* The positional arguments as shown in the help, such as "FILE DIR". */
    const char *doc;
    bool in_order; /* ARGP_IN_ORDER; see options.h. */

    /* Called before a flag is set. Returns true if it has handled the flag itself. */
    bool (*on_flag)(struct argp_state *state, const struct flag *flag, const char *value);
    /* Called for each positional argument. Without it, they are refused. */
    void (*on_argument)(struct argp_state *state, char *text);
    void (*on_end)(struct argp_state *state);
};

/* Parse a command line into `options`. On error, print it and exit with status 2. Rows with bounds,
 * ports and auto|off use settings_error(), and so need arguments from settings.h. */
void flags_parse(const struct syntax *syntax, int argc, char **argv, void *options);

/* Like flags_parse(), after the settings from `file` and the environment. Return the array that the
 * parsed strings point into; free it with settings_free(). */
char **flags_parse_settings(const struct syntax *syntax, const char *file, int argc, char **argv,
                            void *options);

/* Return the row with this name, or NULL. */
const struct flag *flags_find(const struct flag *flags, const char *name);

/* Return whether each use of the flag adds a value, as its help says. */
bool flags_may_repeat(const struct flag *flag);

/* Return the index in state->argv of the argument that gave this flag its current value, or 0 if
 * there is no single one. */
int flags_position(const struct argp_state *state, const char *name);

/* Set the field of the flag with this name outside of argp. It must be a string, which is borrowed
 * and may be NULL, a switch, a number with bounds or a duration. Return NULL, or an error message
 * that the caller frees. */
char *flags_assign(const struct flag *flags, const char *name, const char *value, void *options);
