#include "server/cli/arguments.h"

#include <argp.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/must.h"
#include "server/base/options.h"
#include "server/base/settings.h"
#include "server/cli/cli_command.h"

struct parsing {
    const struct arguments *arguments;
    size_t count; /* Number of positional arguments. */
};

static error_t handle_flag(const struct arguments_flag *flag, char *text, struct argp_state *state)
{
    if (!flag->argument) {
        *flag->set = true;
    } else if (flag->text) {
        *flag->text = text;
    } else {
        if (*flag->count == flag->max)
            argp_error(state, "--%s can be given at most %zu times", flag->name, flag->max);
        flag->texts[(*flag->count)++] = text;
    }
    return 0;
}

static error_t add_positional(struct parsing *parsing, char *text, struct argp_state *state)
{
    if (parsing->count == parsing->arguments->max)
        argp_error(state, "unexpected argument: %s", text);
    parsing->arguments->positional[parsing->count++] = text;
    return 0;
}

/* Treat all remaining arguments as positional. */
static error_t add_remaining_positional(struct parsing *parsing, struct argp_state *state)
{
    while (state->next < state->argc)
        add_positional(parsing, state->argv[state->next++], state);
    return 0;
}

/* Return a flag's argp key: its letter, or a number outside the range of letters. */
static int key_of(const struct arguments *arguments, size_t flag)
{
    return arguments->flags[flag].letter ? arguments->flags[flag].letter : 256 + (int)flag;
}

static error_t parse(int key, char *text, struct argp_state *state)
{
    struct parsing *parsing = state->input;
    const struct arguments *arguments = parsing->arguments;

    if (key == ARGP_KEY_ARG) {
        add_positional(parsing, text, state);
        return arguments->in_order && parsing->count > 1 ? add_remaining_positional(parsing, state)
                                                         : 0;
    }
    if (key == SETTINGS_KEY) {
        if (settings_choose(text) < 0)
            exit(EXIT_USAGE);
        return 0;
    }
    if (key == ARGP_KEY_END && parsing->count < arguments->min)
        argp_error(state, "%s", arguments->missing_errors[parsing->count]);
    for (size_t i = 0; i < arguments->flag_count; i++)
        if (key_of(arguments, i) == key)
            return handle_flag(&arguments->flags[i], text, state);
    return key == ARGP_KEY_END ? 0 : ARGP_ERR_UNKNOWN;
}

size_t arguments_parse(int argc, char **argv, const struct arguments *arguments)
{
    struct argp_option options[ARGUMENTS_FLAGS + 2] = {0};
    const struct argp argp = {
        .options = options, .parser = parse, .args_doc = arguments->usage, .doc = arguments->doc};
    struct parsing parsing = {.arguments = arguments};

    must(arguments->flag_count <= ARGUMENTS_FLAGS);
    for (size_t i = 0; i < arguments->flag_count; i++)
        options[i] = (struct argp_option){.name = arguments->flags[i].name,
                                          .key = key_of(arguments, i),
                                          .arg = arguments->flags[i].argument,
                                          .doc = arguments->flags[i].help};
    options[arguments->flag_count] = (struct argp_option)SETTINGS_OPTION;
    options_parse(&argp, argc, argv, arguments->in_order ? ARGP_IN_ORDER : 0, &parsing);
    return parsing.count;
}
