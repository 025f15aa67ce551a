#include "server/system/options.h"

#include <getopt.h>

#include "server/base/mem.h"
#include "server/base/suggest.h"
#include "server/base/text.h"

/* An argp table in the forms that getopt_long() and suggest_nearest() take. */
struct known {
    struct buffer letters;
    struct option *options;
    const char **names;
    size_t count;
};

static void add(struct known *known, const struct argp_option *option)
{
    int has_arg = !option->arg                          ? no_argument
                  : option->flags & OPTION_ARG_OPTIONAL ? optional_argument
                                                        : required_argument;

    if (option->key > ' ' && option->key <= '~')
        buffer_append_format(&known->letters, "%c%.*s", option->key, has_arg, "::");
    if (!option->name)
        return;
    known->options = mem_resize(known->options, known->count + 2, sizeof *known->options);
    known->names = mem_resize(known->names, known->count + 1, sizeof *known->names);
    known->names[known->count] = option->flags & OPTION_HIDDEN ? NULL : option->name;
    known->options[known->count++] = (struct option){.name = option->name, .has_arg = has_arg};
    known->options[known->count] = (struct option){0};
}

/* Return the first invalid argument if it is a long option, or NULL. */
static const char *find_invalid(struct known *known, int argc, char **argv, int positional_max)
{
    int key = 0, at = 1;

    optind = 0;
    while (key != -1 && key != '?' && positional_max > 0) {
        at = optind ? optind : 1;
        key = getopt_long(argc, argv, buffer_text(&known->letters), known->options, NULL);
        positional_max -= key == 1;
    }
    return key == '?' && text_starts_with(argv[at], "--") ? argv[at] : NULL;
}

/* argp explains ambiguous abbreviations and unexpected values itself. */
static const char *correction_of(const struct known *known, const char *invalid)
{
    scope(text_free) char *name = mem_format("%.*s", (int)strcspn(invalid + 2, "="), invalid + 2);

    for (size_t i = 0; i < known->count; i++)
        if (text_starts_with(known->options[i].name, name))
            return NULL;
    return suggest_nearest(name, known->names, known->count);
}

error_t options_parse(const struct argp *argp, int argc, char **argv, unsigned flags, void *input)
{
    const char *invalid, *correction;
    struct known known = {0};

    buffer_append_text(&known.letters, "-:"); /* Keep the order, and print nothing. */
    add(&known, &(struct argp_option){.name = "help"});
    add(&known, &(struct argp_option){.name = "usage"});
    for (const struct argp_option *one = argp->options; one->name || one->key || one->doc; one++)
        add(&known, one);
    invalid = find_invalid(&known, argc, argv, flags & ARGP_IN_ORDER ? 2 : argc);
    correction = invalid ? correction_of(&known, invalid) : NULL;
    buffer_fini(&known.letters);
    free(known.options);
    free(known.names);
    if (!correction)
        return argp_parse(argp, argc, argv, flags, NULL, input);
    fprintf(stderr, "%s: unrecognized option '%.*s'\nDid you mean `--%s`?\n", argv[0],
            (int)strcspn(invalid, "="), invalid, correction);
    exit(argp_err_exit_status);
}
