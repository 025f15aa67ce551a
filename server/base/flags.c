#include "server/base/flags.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/base/number.h"
#include "server/base/options.h"
#include "server/base/settings.h"

enum { FIRST_KEY = 256 }; /* argp treats lower keys as short options. */

static int key_of(const struct flag *flags, const struct flag *flag)
{
    return flag->letter ? flag->letter : FIRST_KEY + (int)(flag - flags);
}

struct argp_option *flags_to_argp(const struct flag *flags)
{
    struct argp_option *options;
    size_t count = 0;

    while (flags[count].name)
        count++;
    options = mem_new_array(struct argp_option, count + 1);
    for (size_t i = 0; i < count; i++)
        options[i] = (struct argp_option){.name = flags[i].name,
                                          .key = key_of(flags, &flags[i]),
                                          .arg = flags[i].value,
                                          .flags = flags[i].is_hidden ? OPTION_HIDDEN : 0,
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

static error_t set_field(const struct argp_state *state, const struct flag *flag, const char *value)
{
    void *field = (char *)state->input + flag->offset;

    switch (flag->type) {
    case FLAG_TEXT:
        *(const char **)field = value;
        return 0;
    case FLAG_CHARS:
        if (strlen(value) > (size_t)flag->max)
            argp_error(state, "--%s %s: too long", flag->name, value);
        snprintf(field, (size_t)flag->max + 1, "%s", value);
        return 0;
    case FLAG_BOOL:
        *(bool *)field = !flag->value || is_auto(state, flag->name, value);
        return 0;
    case FLAG_NUMBER:
        if (flag->max > 0)
            *(unsigned *)field =
                settings_number(state, flag->name, value, (unsigned)flag->min, (unsigned)flag->max);
        else if (!number_parse_u32(value, 0, UINT_MAX, field))
            argp_error(state, "--%s %s: expected a number", flag->name, value);
        return 0;
    case FLAG_PORT:
        *(uint16_t *)field = (uint16_t)settings_number(state, flag->name, value, 1, UINT16_MAX);
        return 0;
    case FLAG_DURATION:
        *(int64_t *)field = settings_duration(state, flag->name, value, flag->min, flag->max);
        return 0;
    case FLAG_IGNORED:
        return 0;
    }
    return ARGP_ERR_UNKNOWN;
}

const struct flag *flags_find(const struct flag *flags, int key)
{
    for (const struct flag *flag = flags; flag->name; flag++)
        if (key_of(flags, flag) == key)
            return flag;
    return NULL;
}

error_t flags_set(struct argp_state *state, const struct flag *flags, int key, const char *value)
{
    const struct flag *flag = flags_find(flags, key);

    if (!flag)
        return ARGP_ERR_UNKNOWN;
    if (!flag->set)
        return set_field(state, flag, value);
    flag->set(state, value);
    return 0;
}

char **flags_parse(const struct flag *flags, struct argp argp, int argc, char **argv, void *options)
{
    struct argp_option *table = flags_to_argp(flags);
    char **arguments;

    argp.options = table;
    argp_err_exit_status = 2;
    if (settings_arguments(table, SETTINGS_FILE, argc, argv, &argc, &arguments) < 0)
        exit(2);
    if (options_parse(&argp, argc, arguments, 0, options) != 0) {
        fprintf(stderr, "%s: out of memory\n", argv[0]); /* argp reports all other errors itself. */
        exit(EXIT_FAILURE);
    }
    free(table);
    return arguments;
}

char *flags_assign(const struct flag *flags, const char *name, const char *value, void *options)
{
    const struct flag *flag = flags;
    void *field;

    while (flag->name && strcmp(flag->name, name) != 0)
        flag++;
    field = (char *)options + flag->offset;
    if (flag->type == FLAG_BOOL)
        return settings_parse_switch(value, field)
                   ? NULL
                   : mem_format("--%s: \"%s\" must be on or off", name, value);
    if (flag->type == FLAG_NUMBER)
        return settings_parse_number(name, value, (unsigned)flag->min, (unsigned)flag->max, field);
    if (flag->type == FLAG_DURATION)
        return settings_parse_duration(name, value, flag->min, flag->max, field);
    must(flag->type == FLAG_TEXT);
    *(const char **)field = value;
    return NULL;
}
