#include "server/cli/arguments.h"

#include <stdlib.h>

#include "server/base/must.h"
#include "server/cli/cli_command.h"
#include "server/system/settings.h"

struct parsing {
    const struct arguments *arguments;
    size_t count; /* Number of positional arguments. */
};

static void add_positional(struct argp_state *state, const char *text)
{
    struct parsing *parsing = state->input;

    if (parsing->count == parsing->arguments->max)
        argp_error(state, "unexpected argument: %s", text);
    parsing->arguments->positional[parsing->count++] = text;
}

static void on_argument(struct argp_state *state, char *text)
{
    const struct parsing *parsing = state->input;

    add_positional(state, text);
    if (!parsing->arguments->in_order ||
        (parsing->count == 1 && !parsing->arguments->stops_at_first))
        return;
    while (state->next < state->argc)
        add_positional(state, state->argv[state->next++]);
}

static void on_end(struct argp_state *state)
{
    const struct parsing *parsing = state->input;

    if (parsing->count < parsing->arguments->min)
        argp_error(state, "%s", parsing->arguments->missing_errors[parsing->count]);
}

static const char *config_file;

const char *arguments_config_file(void)
{
    return config_file;
}

static void set_config(struct argp_state *state, const char *file)
{
    (void)state;
    if (settings_choose(file) < 0)
        exit(EXIT_USAGE);
    config_file = file;
}

size_t arguments_parse(int argc, char **argv, const struct arguments *arguments)
{
    struct flag flags[ARGUMENTS_FLAGS + 2] = {0};
    const struct syntax syntax = {.flags = flags,
                                  .usage = arguments->usage,
                                  .doc = arguments->doc,
                                  .in_order = arguments->in_order,
                                  .on_argument = on_argument,
                                  .on_end = on_end};
    struct parsing parsing = {.arguments = arguments};

    must(arguments->flag_count <= ARGUMENTS_FLAGS);
    for (size_t i = 0; i < arguments->flag_count; i++)
        flags[i] = arguments->flags[i];
    flags[arguments->flag_count] = (struct flag)FLAG_CONFIG;
    flags[arguments->flag_count].set = set_config;
    flags_parse(&syntax, argc, argv, &parsing);
    return parsing.count;
}
