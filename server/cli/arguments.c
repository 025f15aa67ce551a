#include "server/cli/arguments.h"

#include <argp.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/must.h"
#include "server/base/settings.h"
#include "server/cli/verb.h"

struct parsing {
    const struct arguments *arguments;
    size_t count; /* Of words. */
};

static error_t take_flag(const struct arguments_flag *flag, char *text, struct argp_state *state)
{
    if (!flag->argument) {
        *flag->set = true;
    } else if (flag->text) {
        *flag->text = text;
    } else {
        if (*flag->count == flag->most)
            argp_error(state, "--%s: %zu at most", flag->name, flag->most);
        flag->texts[(*flag->count)++] = text;
    }
    return 0;
}

static error_t take_word(struct parsing *parsing, char *text, struct argp_state *state)
{
    if (parsing->count == parsing->arguments->most)
        argp_error(state, "unexpected argument: %s", text);
    parsing->arguments->words[parsing->count++] = text;
    return 0;
}

/* Take all remaining arguments as words. */
static error_t take_words(struct parsing *parsing, struct argp_state *state)
{
    while (state->next < state->argc)
        take_word(parsing, state->argv[state->next++], state);
    return 0;
}

/* What argp calls a flag: its letter, or a number that is none. */
static int key_of(const struct arguments *arguments, size_t flag)
{
    return arguments->flags[flag].letter ? arguments->flags[flag].letter : 256 + (int)flag;
}

static error_t parse(int key, char *text, struct argp_state *state)
{
    struct parsing *parsing = state->input;
    const struct arguments *arguments = parsing->arguments;

    if (key == ARGP_KEY_ARG) {
        take_word(parsing, text, state);
        return arguments->in_order && parsing->count > 1 ? take_words(parsing, state) : 0;
    }
    if (key == SETTINGS_KEY) {
        if (settings_choose(text) < 0)
            exit(EXIT_USAGE);
        return 0;
    }
    if (key == ARGP_KEY_END && parsing->count < arguments->least)
        argp_error(state, "%s", arguments->questions[parsing->count]);
    for (size_t i = 0; i < arguments->flag_count; i++)
        if (key_of(arguments, i) == key)
            return take_flag(&arguments->flags[i], text, state);
    return key == ARGP_KEY_END ? 0 : ARGP_ERR_UNKNOWN;
}

size_t arguments_parse(int argc, char **argv, const struct arguments *arguments)
{
    struct argp_option options[ARGUMENTS_FLAGS + 2] = {0};
    const struct argp argp = {
        .options = options, .parser = parse, .args_doc = arguments->form, .doc = arguments->doc};
    struct parsing parsing = {.arguments = arguments};

    must(arguments->flag_count <= ARGUMENTS_FLAGS);
    for (size_t i = 0; i < arguments->flag_count; i++)
        options[i] = (struct argp_option){.name = arguments->flags[i].name,
                                          .key = key_of(arguments, i),
                                          .arg = arguments->flags[i].argument,
                                          .doc = arguments->flags[i].help};
    options[arguments->flag_count] = (struct argp_option)SETTINGS_OPTION;
    argp_parse(&argp, argc, argv, arguments->in_order ? ARGP_IN_ORDER : 0, NULL, &parsing);
    return parsing.count;
}
