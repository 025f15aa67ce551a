#include "server/system/flags.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/system/options.h"
#include "server/system/settings.h"

enum { FIRST_KEY = 256 }; /* argp treats lower keys as short options. */

static int key_of(const struct flag *flags, const struct flag *flag)
{
    return flag->letter ? flag->letter : FIRST_KEY + (int)(flag - flags);
}

static size_t count_flags(const struct flag *flags)
{
    size_t count = 0;

    while (flags[count].name)
        count++;
    return count;
}

static struct argp_option *to_argp(const struct flag *flags)
{
    size_t count = count_flags(flags);
    struct argp_option *options = mem_new_array(struct argp_option, count + 1);

    for (size_t i = 0; i < count; i++)
        options[i] =
            (struct argp_option){.name = flags[i].name,
                                 .key = key_of(flags, &flags[i]),
                                 .arg = flags[i].value,
                                 .flags = (flags[i].is_hidden ? OPTION_HIDDEN : 0) |
                                          (flags[i].is_value_optional ? OPTION_ARG_OPTIONAL : 0),
                                 .doc = flags[i].help};
    return options;
}

static bool is_auto(const struct argp_state *state, const char *name, const char *value)
{
    bool found = strcmp(value, "auto") == 0;

    if (!found && strcmp(value, "off") != 0)
        settings_error(state, "--%s: \"%s\" must be auto or off", name, value);
    return found;
}

/* Return NULL, or an error message that the caller frees. */
static char *parse_number(const struct flag *flag, const char *text, unsigned *out)
{
    static const char *const units[][2] = {
        {"UNITS", "CPU units, such as 4096 for 4 cores"},
        {"MIB", "MiB without a unit, such as 4096 for 4 GiB"},
        {"GIB", "GiB without a unit"},
        {"MS", "milliseconds without a unit, such as 3000 for 3 s"},
        {"PERCENT", "percent without the sign"},
    };
    scope(text_free) char *error =
        settings_parse_number(flag->name, text, (unsigned)flag->min, (unsigned)flag->max, out);

    for (size_t i = 0; error && i < sizeof units / sizeof *units; i++)
        if (strcmp(flag->value, units[i][0]) == 0)
            return mem_format("%s: write it in %s", error, units[i][1]);
    return steal(error);
}

static void set_field(const struct argp_state *state, const struct flag *flag, const char *value)
{
    void *field = flag->address ? flag->address : (char *)state->input + flag->offset;

    switch (flag->type) {
    case FLAG_TEXT:
        *(const char **)field = value;
        break;
    case FLAG_CHARS:
        if (strlen(value) > (size_t)flag->max)
            argp_error(state, "--%s %s: too long", flag->name, value);
        snprintf(field, (size_t)flag->max + 1, "%s", value);
        break;
    case FLAG_BOOL:
        *(bool *)field = !flag->value || is_auto(state, flag->name, value);
        break;
    case FLAG_NUMBER:
        if (flag->max > 0)
            settings_refuse(state, parse_number(flag, value, field));
        else if (!number_parse_u32(value, 0, UINT_MAX, field))
            argp_error(state, "--%s %s: expected a number", flag->name, value);
        break;
    case FLAG_PORT:
        *(uint16_t *)field = (uint16_t)settings_number(state, flag->name, value, 1, UINT16_MAX);
        break;
    case FLAG_DURATION:
        *(int64_t *)field = settings_duration(state, flag->name, value, flag->min, flag->max);
        break;
    case FLAG_TEXTS:
        if (*flag->count == (size_t)flag->max)
            argp_error(state, "--%s can be given at most %zu times", flag->name, *flag->count);
        ((const char **)field)[(*flag->count)++] = value;
        break;
    case FLAG_IGNORED:
        break;
    }
}

struct parsing {
    const struct syntax *syntax;
    void *options;
    int *positions; /* For each flag; see flags_position(). */
};

static error_t handle_flag(const struct parsing *parsing, int key, const char *value,
                           struct argp_state *state)
{
    const struct syntax *syntax = parsing->syntax;
    const struct flag *flag = syntax->flags;

    while (flag->name && key_of(syntax->flags, flag) != key)
        flag++;
    if (!flag->name)
        return ARGP_ERR_UNKNOWN;
    parsing->positions[flag - syntax->flags] = state->next - 1;
    if (syntax->on_flag && syntax->on_flag(state, flag, value))
        return 0;
    if (flag->set)
        flag->set(state, value);
    else
        set_field(state, flag, value);
    if (flags_may_repeat(flag))
        parsing->positions[flag - syntax->flags] = 0;
    return 0;
}

static error_t parse(int key, char *text, struct argp_state *state)
{
    struct parsing *parsing = state->input;
    const struct syntax *syntax = parsing->syntax;
    error_t error = 0;

    state->hook = parsing;
    state->input = parsing->options;
    if (key == ARGP_KEY_ARG && syntax->on_argument)
        syntax->on_argument(state, text);
    else if (key == ARGP_KEY_ARG)
        argp_error(state, "unexpected argument: %s", text);
    else if (key == ARGP_KEY_END && syntax->on_end)
        syntax->on_end(state);
    else
        error = handle_flag(parsing, key, text, state);
    state->input = parsing;
    return error;
}

void flags_parse(const struct syntax *syntax, int argc, char **argv, void *options)
{
    struct argp_option *table = to_argp(syntax->flags);
    const struct argp argp = {
        .options = table, .parser = parse, .args_doc = syntax->usage, .doc = syntax->doc};
    struct parsing parsing = {syntax, options, mem_new_array(int, count_flags(syntax->flags) + 1)};

    argp_err_exit_status = 2;
    if (options_parse(&argp, argc, argv, syntax->in_order ? ARGP_IN_ORDER : 0, &parsing) != 0) {
        fprintf(stderr, "%s: out of memory\n", argv[0]); /* argp reports all other errors itself. */
        exit(EXIT_FAILURE);
    }
    free(parsing.positions);
    free(table);
}

char **flags_parse_settings(const struct syntax *syntax, const char *file, int argc, char **argv,
                            void *options)
{
    char **arguments;

    if (settings_arguments(syntax->flags, file, argc, argv, &argc, &arguments) < 0)
        exit(2);
    flags_parse(syntax, argc, arguments, options);
    return arguments;
}

const struct flag *flags_find(const struct flag *flags, const char *name)
{
    for (const struct flag *flag = flags; flag->name; flag++)
        if (strcmp(flag->name, name) == 0)
            return flag;
    return NULL;
}

bool flags_may_repeat(const struct flag *flag)
{
    return flag->help && strstr(flag->help, "may be repeated");
}

int flags_position(const struct argp_state *state, const char *name)
{
    const struct parsing *parsing = state->hook;
    const struct flag *flag = flags_find(parsing->syntax->flags, name);

    return flag ? parsing->positions[flag - parsing->syntax->flags] : 0;
}

char *flags_assign(const struct flag *flags, const char *name, const char *value, void *options)
{
    const struct flag *flag = flags_find(flags, name);
    void *field;

    must(flag);
    field = (char *)options + flag->offset;
    if (flag->type == FLAG_BOOL)
        return settings_parse_switch(value, field)
                   ? NULL
                   : mem_format("--%s: \"%s\" must be on or off", name, value);
    if (flag->type == FLAG_NUMBER)
        return parse_number(flag, value, field);
    if (flag->type == FLAG_DURATION)
        return settings_parse_duration(name, value, flag->min, flag->max, field);
    must(flag->type == FLAG_TEXT);
    *(const char **)field = value;
    return NULL;
}
